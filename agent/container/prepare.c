/* SPDX-License-Identifier: Apache-2.0
 * prepare.c - the prepare operation up to the creation of the sandbox: looking up file servers,
 * fetching the image, mounting the volumes of plugins, and getting the owner's in-memory files. */
#include <linux/oom.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/layout.h"
#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec.h"
#include "agent/container/volume_hold.h"
#include "agent/volume/need.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* ---- the sandbox ----------------------------------------------------------------------------- */

/* Anonymous volumes are directories in the bundle. */
int ctr_make_volumes(const struct ctr *ctr, const Swarm__V1__ContainerSpec *c, const struct spec *s,
                     const struct volume_claims *task, struct sw_err *err)
{
    const char *const *dirs;
    size_t n = spec_volumes(s, &dirs);
    int r = 0;

    if (ctr->table->o.volumes != NULL)
        r = volumes_provide(ctr->table->o.volumes, c, task, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = sw_dir_make(dirs[i], 0755, err);
    return r;
}

/* The record is written before the sandbox is created, because the next swarmd removes a sandbox
 * that has none. */
static int save_record(struct ctr *ctr, const char *image_id, struct sw_err *err)
{
    if (ctr->reused)
        return 0;
    pb_set_string(&ctr->record->image, image_id);
    if (ctr_save(ctr) < 0)
        return sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written");
    return ctr->ops->creating != NULL ? ctr->ops->creating(ctr->arg, ctr->id, image_id, err) : 0;
}

/* The OOM killer chooses build steps first and the HTTPS proxy last. The proxy keeps the score of swarmd,
 * which unlike lowering it needs no privilege, and so cannot keep it from starting. */
static void set_default_oom_score(const Swarm__V1__ContainerConfig *config,
                                  struct container_spec *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf own = SW_BUF_INIT;
    struct sw_err ignored;

    if (strcmp(config->owner, "build") == 0) {
        c->oom_score_adj = OOM_SCORE_ADJ_MAX;
        c->oom_score_adj_set = true;
    } else if (config->https_proxy &&
               sw_file_read("/proc/self/oom_score_adj", 16, &own, &ignored) == 0 &&
               sw_buf_str(&own)[0] == '-') {
        c->oom_score_adj = -(int)sw_uint_or(sw_buf_str(&own) + 1, 0);
        c->oom_score_adj_set = true;
    }
}

static int create_sandbox(struct ctr *ctr, const struct spec *spec,
                          const struct image_config *image, const char *bundle, struct sw_err *err)
{
    struct container_events events = ctr_sandbox_events(ctr);
    struct container_spec c = *spec_container(spec);
    const struct log_source source = { .ctr = ctr_spec(ctr),
                                       .image = image,
                                       .env = c.env,
                                       .argv = c.argv,
                                       .container_id = ctr->id,
                                       .hostname = ctr->table->hostname };
    SW_CLEANUP(sw_free_ptr) char *log_attrs = c.log_json ? log_attributes_json(&source) : NULL;
    int r;

    c.log_attrs = log_attrs;
    if (!c.oom_score_adj_set)
        set_default_oom_score(ctr_spec(ctr), &c);
    if (ctr_join_namespaces(ctr, &c, err) < 0)
        return err->code;
    if (ctr->holds_files)
        c.files = ctr->ops->files(ctr->arg, &c.files_len);
    r = container_create(&ctr->container, ctr->table->o.host, &c, &events, err);
    ctr_go(ctr, r < 0 ? CTR_DEAD : CTR_CREATING);
    if (r == 0) {
        ctr->created_ns = ctr_created_at(bundle);
        ctr_plugins_watch_create(ctr);
    }
    return r;
}

static int resolve_devices(const struct ctr *ctr, struct cdi_edits *out, struct sw_err *err)
{
    const Swarm__V1__StandaloneOptions *o = ctr_spec(ctr)->options;
    const Swarm__V1__HostOptions *h = ctr_spec(ctr)->container->host_options;
    char *const *names = o != NULL ? o->cdi_devices : h != NULL ? h->cdi_devices : NULL;
    size_t n = o != NULL ? o->n_cdi_devices : h != NULL ? h->n_cdi_devices : 0;
    struct cdi_registry *cdi = NULL;
    int r;

    if (n == 0)
        return 0;
    r = cdi_load(&cdi, &ctr->table->o.defaults.cdi_dirs, err);
    if (r == 0)
        r = cdi_resolve(cdi, names, n, out, err);
    cdi_free(cdi);
    return r;
}

/* Also gives the container its ID. */
static struct spec_input input_of(struct ctr *ctr, const struct image_config *image,
                                  const char *volumes)
{
    if (ctr->id[0] == '\0')
        ctr_set_id(ctr, ctr_reserve_id(ctr));
    return (struct spec_input){ .ctr = ctr_spec(ctr),
                                .image = image,
                                .node_hostname = ctr->table->hostname,
                                .container_id = ctr->id,
                                .state_dir = ctr->table->data_dir,
                                .volumes_dir = volumes,
                                .servers = ctr->servers,
                                .volumes = ctr->table->o.volumes,
                                .images = ctr->table->o.images,
                                .defaults = &ctr->table->o.defaults };
}

static int provide_volumes(struct ctr *ctr, const struct spec *spec, const char *bundle,
                           struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;
    const bool is_task = ctr->ops->check_volumes != NULL;
    struct volume_claims claims = { 0 };
    const char *name = ctr_spec(ctr)->name; /* of a task's container: "SERVICE.SLOT.ID" */
    SW_CLEANUP(sw_free_ptr) char *service = sw_strndup(name, strcspn(name, "."));
    int r = 0;

    if (ctr_check_compose(ctr, err) < 0 || sw_dir_make(bundle, 0700, err) < 0)
        return err->code;
    if (is_task)
        r = ctr->ops->check_volumes(ctr->arg, &claims, err);
    if (r == 0)
        r = ctr_make_volumes(ctr, c, spec, is_task ? &claims : NULL, err);
    if (r == 0 && ctr->table->o.volumes != NULL && strcmp(ctr_spec(ctr)->owner, "task") == 0)
        volumes_note_task(ctr->table->o.volumes, c, service);
    return r;
}

static int create(struct ctr *ctr, const struct image_config *image, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = NULL;
    SW_CLEANUP(sw_free_ptr) char *volumes = sw_asprintf("%s/volumes", ctr->table->data_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs link_env = { 0 };
    SW_CLEANUP(cdi_edits_fini) struct cdi_edits cdi = { 0 };
    struct spec_input in = input_of(ctr, image, volumes);
    struct spec *spec = NULL;
    int r;

    bundle = ctr_bundle(ctr);
    ctr_links_env(ctr, &link_env);
    in.bundle = bundle;
    in.link_env = link_env.v;
    in.cdi = &cdi;
    in.plugins_unmounted = ctr->plugins.unmounted;
    in.provisional = !ctr->reused && in.ctr->options != NULL; /* see ctr_depends_on_others() */
    r = resolve_devices(ctr, &cdi, err);
    if (r == 0)
        r = spec_build(&spec, &in, err);
    if (r == 0)
        r = provide_volumes(ctr, spec, bundle, err);
    if (r == 0)
        r = save_record(ctr, image->id, err);
    if (r == 0)
        r = ctr_log_forward_prepare(ctr, spec, image, err);
    if (r == 0)
        r = create_sandbox(ctr, spec, image, bundle, err);
    spec_free(spec);
    return r;
}

/* ---- the owner's files ----------------------------------------------------------------------- */

static void with_image(struct ctr *ctr, bool may_fetch);

void ctr_resume_prepare(struct ctr *ctr, const struct sw_err *err)
{
    const bool may_fetch = ctr->stage != CTR_FETCHING;
    const struct sw_err local = *err; /* ctr_drop_files() may free the original */

    ctr_go(ctr, CTR_IDLE);
    if (local.code != 0)
        ctr_fail(ctr, &local);
    else
        with_image(ctr, may_fetch);
}

void ctr_drop_files(struct ctr *ctr)
{
    if (ctr->holds_files)
        ctr->ops->drop_files(ctr->arg);
    ctr->holds_files = false;
}

void ctr_files_ready(struct ctr *ctr, const struct sw_err *err)
{
    ctr_resume_prepare(ctr, err);
}

/* Return: 0 if ctr_files_ready() will continue the operation; CTR_NO_FILES; < 0. */
static int ask_files(struct ctr *ctr, struct sw_err *err)
{
    int r = CTR_NO_FILES;

    if (!ctr->holds_files && ctr->ops->ask_files != NULL)
        r = ctr->ops->ask_files(ctr->arg, err);
    if (r == 0) {
        ctr->holds_files = true;
        ctr_go(ctr, CTR_AWAITING_FILES);
    }
    return r;
}

/* ---- held volumes ---------------------------------------------------------------------------- */

static bool has_held_volume(const struct ctr *ctr)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_strs_has(&ctr->table->held_volumes, c->mounts[i]->source))
            return true;
    }
    return false;
}

void ctr_table_hold_volume(struct ctr_table *table, const char *name)
{
    sw_strs_add(&table->held_volumes, name);
}

void ctr_table_release_volume(struct ctr_table *table, const char *name)
{
    static const struct sw_err no_error = { 0 };

    sw_strs_remove(&table->held_volumes, sw_strs_index(&table->held_volumes, name));
    sw_list_each_safe(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (!ctr->awaits_volume || has_held_volume(ctr))
            continue;
        ctr->awaits_volume = false;
        ctr_resume_prepare(ctr, &no_error);
    }
}

/* ---- image ----------------------------------------------------------------------------------- */

struct ctr_fetch {   /* also the wait for volumes_admit_writer() */
    struct ctr *ctr; /* NULL if the fetch was cancelled */
};

void ctr_drop_fetch(struct ctr *ctr)
{
    if (ctr->fetch != NULL)
        ctr->fetch->ctr = NULL;
    ctr->fetch = NULL;
}

static void on_fetched(void *arg, const struct sw_err *err)
{
    struct ctr_fetch *f = arg;
    struct ctr *ctr = f->ctr;

    sw_free(f);
    if (ctr == NULL)
        return;
    ctr->fetch = NULL;
    ctr_resume_prepare(ctr, err);
}

/* Return: the argument for on_fetched(). */
static struct ctr_fetch *pause_in(struct ctr *ctr, enum ctr_stage stage)
{
    ctr->fetch = sw_calloc(1, sizeof(*ctr->fetch));
    ctr->fetch->ctr = ctr;
    ctr_go(ctr, stage);
    return ctr->fetch;
}

static void fetch(struct ctr *ctr, const char *image)
{
    struct ctr_fetch *f = pause_in(ctr, CTR_FETCHING);

    if (ctr->ops->pull_task != NULL && ctr->table->o.pull_image != NULL)
        ctr->table->o.pull_image(ctr->table->o.arg, image, ctr->ops->pull_task(ctr->arg),
                                 on_fetched, f);
    else
        ctr->table->o.fetch_image(ctr->table->o.arg, image, on_fetched, f);
}

/* The image reference, with its digest if that is known. A reused container keeps the image id that
 * its writable layer is based on, even if the tag has moved. */
static char *image_wanted(const struct ctr *ctr)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    if (ctr_spec(ctr)->https_proxy)
        return sw_strdup(IMAGE_EMPTY_ID);
    if (ctr->reused)
        return sw_strdup(ctr->record->image);
    return c->image_digest[0] != '\0' ? sw_asprintf("%s@%s", c->image, c->image_digest)
                                      : sw_strdup(c->image);
}

struct image_config *ctr_image(const struct ctr *ctr)
{
    struct image_config *image = NULL;
    struct sw_err ignored;

    if (ctr->record->image[0] != '\0')
        (void)image_resolve(ctr->table->o.images, ctr->record->image, &image, &ignored);
    return image;
}

int ctr_with_layout(struct ctr *ctr,
                    int (*visit)(void *arg, const struct container_spec *spec, struct sw_err *err),
                    void *arg, struct sw_err *err)
{
    const bool preparing = ctr->stage == CTR_AWAITING_FILES;
    SW_CLEANUP(sw_free_ptr) char *wanted = image_wanted(ctr);
    SW_CLEANUP(sw_free_ptr) char *volumes = sw_asprintf("%s/volumes", ctr->table->data_dir);
    SW_CLEANUP(sw_free_ptr) char *bundle = NULL;
    struct image_config *image = NULL;
    struct spec *spec = NULL;
    struct spec_input in;
    int r;

    if (image_resolve(ctr->table->o.images, preparing ? wanted : ctr->record->image, &image, err) <
        0)
        return err->code;
    in = input_of(ctr, image, volumes);
    in.bundle = bundle = ctr_bundle(ctr);
    r = spec_build(&spec, &in, err);
    if (r == 0 && preparing)
        r = provide_volumes(ctr, spec, bundle, err);
    if (r == 0)
        r = visit(arg, spec_container(spec), err);
    spec_free(spec);
    image_config_free(image);
    return r;
}

static void on_volumes_saved(void *arg)
{
    on_fetched(arg, &(struct sw_err){ 0 });
}

static int with_volumes(struct ctr *ctr, const struct image_config *image, struct sw_err *err)
{
    struct volumes *volumes = ctr->table->o.volumes;
    int r = ask_files(ctr, err);

    if (r != CTR_NO_FILES)
        return r;
    r = volumes != NULL ? volumes_admit_writer(volumes, ctr_spec(ctr)->container, err) : 0;
    if (r == VOLUME_PENDING) {
        volumes_wait_saved(volumes, on_volumes_saved, pause_in(ctr, CTR_RESOLVING));
        return 0;
    }
    if (r == 0)
        r = create(ctr, image, err);
    ctr_drop_files(ctr);
    return r;
}

static void with_image(struct ctr *ctr, bool may_fetch)
{
    SW_CLEANUP(sw_free_ptr) char *image = image_wanted(ctr);
    struct image_config *config = NULL;
    struct sw_err err;
    int r = image_resolve(ctr->table->o.images, image, &config, &err);

    if (r == SW_E_NOT_FOUND && may_fetch && !ctr->reused) {
        fetch(ctr, image);
        return;
    }
    if (r == 0) {
        image_touch(ctr->table->o.images, config->id);
        if (ctr->ops->image_found != NULL)
            ctr->ops->image_found(ctr->arg, config);
        r = ctr_plugins_prepare(ctr, config, &err);
    }
    ctr->awaits_volume = r == 0 && has_held_volume(ctr);
    if (ctr->awaits_volume) /* a restore replaces what the owner has put into the volume */
        ctr_drop_files(ctr);
    if (r == CTR_PLUGINS_PENDING || ctr->awaits_volume)
        ctr_go(ctr, CTR_RESOLVING);
    else if (r == 0)
        r = with_volumes(ctr, config, &err);
    image_config_free(config);
    if (r < 0)
        ctr_fail(ctr, &err);
}

/* ---- file servers ---------------------------------------------------------------------------- */

static void on_servers(void *arg, const struct sw_err *err)
{
    ctr_resume_prepare(arg, err);
}

static void with_servers(struct ctr *ctr)
{
    struct volumes *volumes = ctr->table->o.volumes;
    struct sw_err err;

    volume_servers_free(sw_steal(ctr->servers));
    if (volumes != NULL)
        volumes_settle(volumes, ctr->record->spec->container);
    if (volume_servers_find(&ctr->servers, ctr->table->o.loop, ctr_spec(ctr)->container, on_servers,
                            ctr, &err) < 0)
        ctr_fail(ctr, &err);
    else if (ctr->servers != NULL)
        ctr_go(ctr, CTR_RESOLVING);
    else
        with_image(ctr, true);
}

/* These steps can take long, so a stop does not wait for them. An image fetch continues on its own. */
bool ctr_cancel_inputs(struct ctr *ctr)
{
    if (ctr->stage != CTR_RESOLVING && ctr->stage != CTR_FETCHING &&
        ctr->stage != CTR_AWAITING_FILES)
        return false;
    volume_servers_free(sw_steal(ctr->servers));
    ctr->awaits_volume = false;
    ctr_plugins_cancel(ctr);
    ctr_drop_fetch(ctr);
    ctr_drop_files(ctr);
    ctr_go(ctr, CTR_IDLE);
    return true;
}

void ctr_prepare(struct ctr *ctr)
{
    struct sw_err err;

    if (ctr->stage == CTR_PREPARED) { /* idempotent */
        ctr_answer(ctr, CTR_PREPARE, NULL);
        return;
    }
    if (ctr->stage != CTR_IDLE) {
        err = ctr->err; /* a failed sandbox is not retried; its owner replaces it */
        if (err.code == 0)
            (void)sw_err_set(&err, SW_E_INTERNAL, "the container could not be prepared");
        err.code = SW_E_INTERNAL;
        ctr_answer(ctr, CTR_PREPARE, &err);
        return;
    }
    ctr_begin(ctr, CTR_WORK_PREPARE);
    ctr->plugins.next = CTR_PLUGINS_LIST;
    with_servers(ctr);
}

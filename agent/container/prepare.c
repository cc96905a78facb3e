/* SPDX-License-Identifier: Apache-2.0
 * prepare.c - file servers, image, files, container: everything before the network. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/spec/spec.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

void ctr_give_up(struct ctr *b, const struct sw_err *err)
{
    struct sw_err canceled;
    enum ctr_op order = b->starting ? CTR_START : CTR_PREPARE;

    if (b->stage == CTR_CREATING || b->stage == CTR_ATTACHING)
        b->stage = b->container != NULL ? CTR_BROKEN : CTR_NOTHING;
    if (b->starting && b->container != NULL) { /* may be tried again */
        b->stage = CTR_PREPARED;
        b->unattached = true;
    }
    b->starting = false;
    ctr_not_started(b);
    (void)sw_err_set(&canceled, SW_E_CANCELED, "stopped before it was prepared");
    ctr_answer(b, order, b->stopping ? &canceled : err);
}

/* ---- container ------------------------------------------------------------------------------- */

static void on_created(struct container *c, pid_t pid, void *data)
{
    struct ctr *b = data;

    (void)c;
    b->pid = pid;
    if (b->finding || b->stage != CTR_CREATING)
        return; /* adoption looks at it when it has settled */
    if (!b->again)
        ctr_happened(b, "create");
    if (b->stopping) {
        ctr_give_up(b, NULL);
    } else if (ctr_spec(b)->ports_at_start) {
        b->unattached = true;
        b->stage = CTR_PREPARED;
        ctr_answer(b, CTR_PREPARE, NULL);
    } else {
        ctr_attach(b);
    }
}

static void on_started(struct container *c, pid_t pid, int64_t started_ns, void *data)
{
    struct ctr *b = data;

    (void)c;
    b->pid = pid;
    b->started_ns = started_ns;
    if (b->finding || b->stage != CTR_STARTING)
        return;
    b->stage = CTR_RUNNING;
    if (!b->stopping)
        ctr_keep_on(b);
    ctr_happened(b, "start");
    ctr_health_start(b);
    ctr_log_forward_start(b);
    ctr_answer(b, CTR_START, NULL);
}

static void on_failed(struct container *c, int exit_code, const struct sw_err *err, void *data)
{
    struct ctr *b = data;
    enum ctr_stage was = b->stage;
    struct sw_err local = *err;

    (void)c;
    b->stage = CTR_DEAD; /* nothing of it runs; its files are still there */
    b->exit.code = exit_code;
    if (b->finding)
        ctr_settled(b);
    else if (was == CTR_CREATING)
        ctr_give_up(b, &local);
    else if (was == CTR_STARTING)
        ctr_launch_failed(b, &local);
    else
        ctr_ended(b, &b->exit);
}

static void on_exited(struct container *c, const struct container_exit *exit, void *data)
{
    struct ctr *b = data;

    (void)c;
    if (!b->finding) {
        ctr_ended(b, exit);
        return;
    }
    b->stage = CTR_DEAD;
    b->exit = *exit;
    b->started_ns = exit->started_ns;
    b->finished_ns = exit->finished_ns;
    ctr_settled(b);
}

const struct container_events ctr_container_events = { on_created, on_started, on_failed, on_exited,
                                                       NULL };

/* Those without a name are in the bundle. */
int ctr_make_volumes(const struct ctr *b, const struct spec *s, struct sw_err *err)
{
    const char *const *dirs;
    size_t n = spec_volumes(s, &dirs);
    int r = 0;

    if (b->all->o.volumes != NULL)
        r = volumes_provide(b->all->o.volumes, ctr_spec(b)->container, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = sw_dir_make(dirs[i], 0755, err);
    return r;
}

/* What is not kept would be swept at the next start of the node agent. */
static int keep(struct ctr *b, const char *image_id, struct sw_err *err)
{
    if (b->again)
        return 0;
    if (pb_set_string(&b->record->image, image_id) < 0)
        return sw_err_set(err, -ENOMEM, "create a container");
    if (ctr_save(b) < 0)
        return sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written");
    return b->ops->named != NULL ? b->ops->named(b->arg, b->id, image_id, err) : 0;
}

static int hand_over(struct ctr *b, const struct spec *spec, const char *bundle, struct sw_err *err)
{
    struct container_events events = ctr_container_events;
    struct container_spec c = *spec_container(spec);
    int r;

    events.data = b;
    if (ctr_join_others(b, &c, err) < 0)
        return err->code;
    if (b->has_files)
        c.files = b->ops->files(b->arg, &c.files_len);
    b->stage = CTR_CREATING;
    r = container_create(&b->container, b->all->o.host, &c, &events, err);
    if (r < 0)
        b->stage = CTR_DEAD;
    else
        b->created_ns = ctr_created_at(bundle);
    return r;
}

static int create(struct ctr *b, const struct image_config *image, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = NULL;
    SW_CLEANUP(sw_free_ptr) char *volumes = sw_asprintf("%s/volumes", b->all->data_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs link_env = { 0 };
    struct spec_input in = { .ctr = ctr_spec(b),
                             .image = image,
                             .node_hostname = b->all->hostname,
                             .container_id = b->id,
                             .volumes_dir = volumes,
                             .servers = b->servers,
                             .images = b->all->o.images,
                             .defaults = &b->all->o.defaults };
    struct spec *spec = NULL;
    char id[CONTAINER_ID_CHARS + 1];
    uint8_t dice[CONTAINER_ID_CHARS / 2];
    int r;

    if (b->id[0] == '\0') {
        sw_random(dice, sizeof(dice));
        sw_hex(dice, sizeof(dice), id);
        if (ctr_identify(b, id) < 0)
            return sw_err_set(err, -ENOMEM, "create a container");
    }
    bundle = ctr_bundle(b);
    ctr_links_env(b, &link_env);
    if (bundle == NULL || volumes == NULL || sw_strs_failed(&link_env))
        return sw_err_set(err, -ENOMEM, "create a container");
    in.bundle = bundle;
    in.link_env = link_env.v;
    r = spec_build(&spec, &in, err);
    if (r == 0)
        r = sw_dir_make(bundle, 0700, err);
    if (r == 0)
        r = ctr_make_volumes(b, spec, err);
    if (r == 0)
        r = keep(b, image->id, err);
    if (r == 0)
        r = ctr_log_forward_prepare(b, spec, image, err);
    if (r == 0)
        r = hand_over(b, spec, bundle, err);
    spec_free(spec);
    return r;
}

/* ---- files of the owner ---------------------------------------------------------------------- */

static void with_image(struct ctr *b);

void ctr_drop_files(struct ctr *b)
{
    if (b->has_files)
        b->ops->drop_files(b->arg);
    b->has_files = false;
}

void ctr_files_ready(struct ctr *b, const struct sw_err *err)
{
    struct sw_err local = *err;

    b->stage = CTR_NOTHING;
    if (err->code == 0) {
        with_image(b);
        return;
    }
    ctr_drop_files(b);
    ctr_give_up(b, &local);
}

/* Return: 0, ctr_files_ready() goes on; CTR_NO_FILES; < 0. */
static int ask_files(struct ctr *b, struct sw_err *err)
{
    int r = CTR_NO_FILES;

    if (!b->has_files && b->ops->ask_files != NULL)
        r = b->ops->ask_files(b->arg, err);
    if (r == 0) {
        b->has_files = true;
        b->stage = CTR_IMAGE;
    }
    return r;
}

/* ---- image ----------------------------------------------------------------------------------- */

struct ctr_fetch {
    struct ctr *b; /* NULL: nobody waits any more */
};

void ctr_drop_fetch(struct ctr *b)
{
    if (b->fetch != NULL)
        b->fetch->b = NULL;
    b->fetch = NULL;
}

static void on_fetched(void *arg, const struct sw_err *err)
{
    struct ctr_fetch *f = arg;
    struct ctr *b = f->b;
    struct sw_err local = *err;

    sw_free(f);
    if (b == NULL)
        return;
    b->fetch = NULL;
    b->stage = CTR_NOTHING;
    if (err->code != 0)
        ctr_give_up(b, &local);
    else
        with_image(b);
}

static void fetch(struct ctr *b, const char *image, const struct sw_err *why)
{
    struct ctr_fetch *f = sw_calloc(1, sizeof(*f));

    if (f == NULL || b->fetched) {
        sw_free(f);
        ctr_give_up(b, why);
        return;
    }
    f->b = b;
    b->fetch = f;
    b->fetched = true;
    b->stage = CTR_IMAGE;
    if (b->ops->pulls_for != NULL && b->all->o.pull_image != NULL)
        b->all->o.pull_image(b->all->o.arg, image, b->ops->pulls_for(b->arg), on_fetched, f);
    else
        b->all->o.fetch_image(b->all->o.arg, image, on_fetched, f);
}

/* What to run: the image by its digest where that is known, its name otherwise. What the container
 * has changed belongs to the image it was made of, whatever its name is now. */
static char *image_wanted(const struct ctr *b)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(b)->container;

    if (b->again)
        return sw_strdup(b->record->image);
    return c->image_digest[0] != '\0' ? sw_asprintf("%s@%s", c->image, c->image_digest)
                                      : sw_strdup(c->image);
}

static void with_image(struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *image = image_wanted(b);
    struct image_config *config = NULL;
    struct sw_err err;
    int r = image != NULL ? image_resolve(b->all->o.images, image, &config, &err)
                          : sw_err_set(&err, -ENOMEM, "out of memory");

    if (r == SW_E_NOT_FOUND && !b->again) {
        fetch(b, image, &err);
        return;
    }
    if (r == 0)
        r = ask_files(b, &err);
    if (r != 0) { /* nothing is waited for */
        if (r == CTR_NO_FILES)
            r = create(b, config, &err);
        ctr_drop_files(b);
    }
    image_config_free(config);
    if (r < 0)
        ctr_give_up(b, &err);
}

/* ---- file servers ---------------------------------------------------------------------------- */

static void on_servers(void *arg, const struct sw_err *err)
{
    struct ctr *b = arg;
    struct sw_err local = *err;

    if (b->stage != CTR_SERVERS)
        return;
    b->stage = CTR_NOTHING;
    if (err->code != 0)
        ctr_give_up(b, &local);
    else
        with_image(b);
}

static void with_servers(struct ctr *b)
{
    struct volumes *volumes = b->all->o.volumes;
    struct sw_err err;

    volume_servers_free(b->servers);
    b->servers = NULL;
    if ((volumes != NULL && volumes_settle(volumes, b->record->spec->container, &err) < 0) ||
        volume_servers_find(&b->servers, b->all->o.loop, ctr_spec(b)->container, on_servers, b,
                            &err) < 0)
        ctr_give_up(b, &err);
    else if (b->servers != NULL)
        b->stage = CTR_SERVERS;
    else
        with_image(b);
}

void ctr_prepare(struct ctr *b)
{
    struct sw_err err;

    if (b->stage == CTR_PREPARED) { /* idempotent */
        ctr_answer(b, CTR_PREPARE, NULL);
        return;
    }
    if (b->stage == CTR_BROKEN || b->stage == CTR_DEAD) {
        err = b->err; /* a half-made container is not tried again: its owner makes another */
        if (err.code == 0)
            (void)sw_err_set(&err, SW_E_INTERNAL, "the container could not be prepared");
        err.code = SW_E_INTERNAL;
        ctr_answer(b, CTR_PREPARE, &err);
        return;
    }
    b->fetched = false;
    with_servers(b);
}

/* SPDX-License-Identifier: Apache-2.0
 * ctr.c - one container: its answers, its row, its end. */
#include "agent/container/ctr_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/container/log/log_driver.h"
#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"

static const struct ctr_ops nobody = { 0 };

/* ---- answers --------------------------------------------------------------------------------- */

static void on_answer(void *arg)
{
    struct ctr *b = arg;
    enum ctr_op order = b->order;
    const struct ctr_ops *ops = b->ops;
    void *owner = b->arg;
    struct sw_err err = b->err;
    bool failed = b->result < 0;
    bool untold = b->untold;

    b->pending = false;
    if (b->stopping && (order == CTR_PREPARE || order == CTR_START))
        ctr_stop_now(b);
    if (untold) {
        ctr_restart_answered(b, order, failed ? &err : NULL);
        return;
    }
    if (order == CTR_REMOVE) {
        ctr_wake(b, true, b->exit.code);
        if (b->id[0] != '\0')
            (void)records_erase(&b->all->records, b->id);
        ctr_free(b);
    }
    if (ops->done != NULL)
        ops->done(owner, order, failed ? &err : NULL);
}

void ctr_answer(struct ctr *b, enum ctr_op order, const struct sw_err *err)
{
    b->pending = true;
    b->order = order;
    b->untold = (order == CTR_PREPARE || order == CTR_START) && ctr_restart_is_under_way(b);
    b->result = err != NULL ? err->code : 0;
    if (err != NULL)
        b->err = *err;
    sw_timer_start(&b->answer, 0);
}

static void on_drained(void *arg)
{
    struct ctr *b = arg;
    struct sw_err err;

    if (b->container == NULL)
        return;
    if (container_stop(b->container, 0, b->grace_ms, &err) == 0)
        ctr_signaled(b);
    else if (err.code != SW_E_NOT_MODIFIED)
        log_warn("can't stop container=%.12s: %s", b->id, err.msg);
}

/* ---- life ------------------------------------------------------------------------------------ */

static struct ctr *make(struct ctr_table *all, Swarm__V1__ContainerRecord *record)
{
    struct ctr *b = record != NULL ? sw_calloc(1, sizeof(*b)) : NULL;
    struct sw_err err;

    if (b == NULL) {
        pb_free(record);
        return NULL;
    }
    b->all = all;
    b->record = record;
    b->ops = &nobody;
    sw_list_init(&b->link);
    sw_list_init(&b->clients);
    sw_list_init(&b->waiting);
    sw_list_init(&b->joins);
    if (sw_timer_init(&b->answer, all->o.loop, on_answer, b, &err) < 0 ||
        sw_timer_init(&b->drain, all->o.loop, on_drained, b, &err) < 0) {
        ctr_free(b);
        return NULL;
    }
    sw_list_push_back(&all->list, &b->link);
    return b;
}

struct ctr *ctr_new(struct ctr_table *all, Swarm__V1__ContainerConfig *spec,
                    const struct ctr_ops *ops, void *arg)
{
    Swarm__V1__ContainerRecord *record = pb_new(&swarm__v1__container_record__descriptor);
    struct ctr *b;

    if (record != NULL)
        record->spec = spec;
    else
        pb_free(spec);
    if (record != NULL && log_driver_settle(&spec->log_driver, all->log_driver) < 0) {
        pb_free(record);
        return NULL;
    }
    b = make(all, record);
    if (b != NULL)
        ctr_claim(b, ops, arg);
    return b;
}

int ctr_identify(struct ctr *b, const char *id)
{
    (void)snprintf(b->id, sizeof(b->id), "%s", id);
    if (sw_strmap_put(&b->all->by_id, b->id, b) == 0)
        return 0;
    b->id[0] = '\0';
    return -ENOMEM;
}

struct ctr *ctr_known(struct ctr_table *all, const char *id, Swarm__V1__ContainerRecord *r)
{
    struct ctr *b = make(all, r);

    if (b == NULL)
        return NULL;
    if (ctr_identify(b, id) < 0) {
        ctr_free(b);
        return NULL;
    }
    b->finding = true;
    return b;
}

struct ctr *ctr_import(struct ctr_table *all, const char *id, Swarm__V1__ContainerRecord *r)
{
    struct ctr *b = ctr_known(all, id, r);

    if (b != NULL)
        (void)ctr_save(b); /* else it is imported again next time */
    return b;
}

void ctr_claim(struct ctr *b, const struct ctr_ops *ops, void *arg)
{
    ctr_drop_files(b); /* they are the former owner's */
    b->ops = ops != NULL ? ops : &nobody;
    b->arg = arg;
    b->claimed = ops != NULL;
}

void ctr_free(struct ctr *b)
{
    if (!b->freed) {
        b->freed = true;
        ctr_clients_join(b, NULL);
        ctr_wake(b, true, -1);
        ctr_joins_end(b);
        ctr_health_free(b);
        ctr_drop_files(b);
        ctr_drop_fetch(b);
        ctr_rejoin_stop(b);
        ctr_restart_free(b);
        ctr_log_forward_free(b);
        sw_timer_fini(&b->answer);
        sw_timer_fini(&b->drain);
        if (b->container != NULL)
            container_free(b->container);
        b->container = NULL;
        sw_list_del(&b->link);
        if (sw_strmap_get(&b->all->by_id, b->id) == b)
            (void)sw_strmap_del(&b->all->by_id, b->id);
        volume_servers_free(b->servers);
        b->servers = NULL;
        pb_free(b->record);
        b->record = NULL;
    }
    if (b->attach_open || b->remove_open || b->joining)
        return; /* the callback frees the rest */
    sw_free(b);
}

int ctr_save(struct ctr *b)
{
    return records_put(&b->all->records, b->id, b->record);
}

int ctr_change(struct ctr *b, Swarm__V1__ContainerConfig *spec)
{
    Swarm__V1__ContainerConfig *was = b->record->spec;

    b->record->spec = spec;
    if (b->id[0] != '\0' && ctr_save(b) < 0) {
        b->record->spec = was;
        pb_free(spec);
        return -1;
    }
    if (strcmp(was->name, spec->name) != 0)
        net_rename(b->all->o.net, b->id, spec->name);
    pb_free(was);
    return 0;
}

/* ---- what there is to know ------------------------------------------------------------------- */

char *ctr_bundle(const struct ctr *b)
{
    return sw_asprintf("%s/containers/%s", b->all->data_dir, b->id);
}

int64_t ctr_created_at(const char *bundle)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/spec.pb", bundle);
    struct stat st;

    if (path == NULL || stat(path, &st) < 0)
        return 0;
    return (int64_t)st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
}

void ctr_get_info(const struct ctr *b, struct ctr_info *out)
{
    *out = (struct ctr_info){
        .spec = ctr_spec(b),
        .id = b->id,
        .image_id = b->record->image,
        .stage = b->stage,
        .container = b->container,
        .pid = b->pid,
        .created_ns = b->created_ns,
        .started_ns = b->started_ns,
        .finished_ns = b->finished_ns,
        .exit = &b->exit,
        .ports = b->record->ports,
        .n_ports = b->record->n_ports,
    };
    ctr_health_get_info(b, out);
    ctr_restart_get_info(b, out);
}

const char *ctr_exit_reason(const struct container_exit *exit)
{
    if (exit->lost)
        return "its parent swarm-shim was killed";
    return exit->oom_killed ? "out of memory" : NULL;
}

int ctr_log_open(const struct ctr *b, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(b);

    if (bundle == NULL)
        return sw_err_set(err, -ENOMEM, "open a log");
    return container_log_open(out, b->all->o.host, bundle, o, err);
}

int ctr_log_readable(const struct ctr *b, struct sw_err *err)
{
    return log_driver_readable(ctr_spec(b)->log_driver, err);
}

/* Its environment is that which it was started with. */
char *ctr_log_attributes(const struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(b);
    const Swarm__V1__LogDriver *log = ctr_spec(b)->log_driver;
    struct log_source source = { .ctr = ctr_spec(b), .container_id = b->id };
    struct image_config *image = NULL;
    struct spec *spec = NULL;
    struct sw_err ignored;
    char *text;

    if (log != NULL && log->n_options > 0 && bundle != NULL &&
        image_resolve(b->all->o.images, b->record->image, &image, &ignored) == 0) {
        struct spec_input in = { .ctr = ctr_spec(b),
                                 .image = image,
                                 .node_hostname = b->all->hostname,
                                 .container_id = b->id,
                                 .bundle = bundle,
                                 .volumes_dir = b->all->data_dir,
                                 .images = b->all->o.images };

        source.image = image;
        if (spec_build(&spec, &in, &ignored) == 0)
            source.env = spec_container(spec)->env;
    }
    text = log_attributes(&source);
    spec_free(spec);
    image_config_free(image);
    return text;
}

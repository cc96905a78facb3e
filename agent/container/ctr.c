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

static const struct box_ops nobody = { 0 };

/* ---- answers --------------------------------------------------------------------------------- */

static void on_answer(void *arg)
{
    struct box *b = arg;
    enum box_order order = b->order;
    const struct box_ops *ops = b->ops;
    void *owner = b->arg;
    struct sw_err err = b->err;
    bool failed = b->result < 0;
    bool untold = b->untold;

    b->pending = false;
    if (b->stopping && (order == BOX_PREPARE || order == BOX_START))
        box_stop_now(b);
    if (untold) {
        box_restart_answered(b, order, failed ? &err : NULL);
        return;
    }
    if (order == BOX_REMOVE) {
        box_wake(b, true, b->exit.code);
        if (b->id[0] != '\0')
            (void)records_erase(&b->all->records, b->id);
        box_free(b);
    }
    if (ops->done != NULL)
        ops->done(owner, order, failed ? &err : NULL);
}

void box_answer(struct box *b, enum box_order order, const struct sw_err *err)
{
    b->pending = true;
    b->order = order;
    b->untold = (order == BOX_PREPARE || order == BOX_START) && box_restart_is_under_way(b);
    b->result = err != NULL ? err->code : 0;
    if (err != NULL)
        b->err = *err;
    sw_timer_start(&b->answer, 0);
}

static void on_drained(void *arg)
{
    struct box *b = arg;
    struct sw_err err;

    if (b->container == NULL)
        return;
    if (container_stop(b->container, 0, b->grace_ms, &err) == 0)
        box_signaled(b);
    else if (err.code != SW_E_NOT_MODIFIED)
        log_warn("can't stop container=%.12s: %s", b->id, err.msg);
}

/* ---- life ------------------------------------------------------------------------------------ */

static struct box *make(struct boxes *all, Swarm__V1__BoxRecord *record)
{
    struct box *b = record != NULL ? sw_calloc(1, sizeof(*b)) : NULL;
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
        box_free(b);
        return NULL;
    }
    sw_list_push_back(&all->list, &b->link);
    return b;
}

struct box *box_new(struct boxes *all, Swarm__V1__BoxSpec *spec, const struct box_ops *ops,
                    void *arg)
{
    Swarm__V1__BoxRecord *record = pb_new(&swarm__v1__box_record__descriptor);
    struct box *b;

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
        box_claim(b, ops, arg);
    return b;
}

int box_identify(struct box *b, const char *id)
{
    (void)snprintf(b->id, sizeof(b->id), "%s", id);
    if (sw_strmap_put(&b->all->by_id, b->id, b) == 0)
        return 0;
    b->id[0] = '\0';
    return -ENOMEM;
}

struct box *box_known(struct boxes *all, const char *id, Swarm__V1__BoxRecord *r)
{
    struct box *b = make(all, r);

    if (b == NULL)
        return NULL;
    if (box_identify(b, id) < 0) {
        box_free(b);
        return NULL;
    }
    b->finding = true;
    return b;
}

struct box *box_import(struct boxes *all, const char *id, Swarm__V1__BoxRecord *r)
{
    struct box *b = box_known(all, id, r);

    if (b != NULL)
        (void)box_save(b); /* else it is imported again next time */
    return b;
}

void box_claim(struct box *b, const struct box_ops *ops, void *arg)
{
    box_drop_files(b); /* they are the former owner's */
    b->ops = ops != NULL ? ops : &nobody;
    b->arg = arg;
    b->claimed = ops != NULL;
}

void box_free(struct box *b)
{
    if (!b->freed) {
        b->freed = true;
        box_clients_join(b, NULL);
        box_wake(b, true, -1);
        box_joins_end(b);
        box_health_free(b);
        box_drop_files(b);
        box_drop_fetch(b);
        box_rejoin_stop(b);
        box_restart_free(b);
        box_send_free(b);
        sw_timer_fini(&b->answer);
        sw_timer_fini(&b->drain);
        if (b->container != NULL)
            container_free(b->container);
        b->container = NULL;
        sw_list_del(&b->link);
        if (sw_strmap_get(&b->all->by_id, b->id) == b)
            (void)sw_strmap_del(&b->all->by_id, b->id);
        servers_free(b->servers);
        b->servers = NULL;
        pb_free(b->record);
        b->record = NULL;
    }
    if (b->attach_open || b->remove_open || b->joining)
        return; /* the callback frees the rest */
    sw_free(b);
}

int box_save(struct box *b)
{
    return records_put(&b->all->records, b->id, b->record);
}

int box_change(struct box *b, Swarm__V1__BoxSpec *spec)
{
    Swarm__V1__BoxSpec *was = b->record->spec;

    b->record->spec = spec;
    if (b->id[0] != '\0' && box_save(b) < 0) {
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

char *box_bundle(const struct box *b)
{
    return sw_asprintf("%s/containers/%s", b->all->data_dir, b->id);
}

int64_t box_created_at(const char *bundle)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/spec.pb", bundle);
    struct stat st;

    if (path == NULL || stat(path, &st) < 0)
        return 0;
    return (int64_t)st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
}

void box_tell(const struct box *b, struct box_info *out)
{
    *out = (struct box_info){
        .spec = box_spec(b),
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
    box_health_tell(b, out);
    box_restart_tell(b, out);
}

const char *box_exit_reason(const struct container_exit *exit)
{
    if (exit->lost)
        return "its parent swarm-shim was killed";
    return exit->oom_killed ? "out of memory" : NULL;
}

int box_log_open(const struct box *b, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = box_bundle(b);

    if (bundle == NULL)
        return sw_err_set(err, -ENOMEM, "open a log");
    return container_log_open(out, b->all->o.host, bundle, o, err);
}

int box_log_readable(const struct box *b, struct sw_err *err)
{
    return log_driver_readable(box_spec(b)->log_driver, err);
}

/* Its environment is that which it was started with. */
char *box_log_attributes(const struct box *b)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = box_bundle(b);
    const Swarm__V1__LogDriver *log = box_spec(b)->log_driver;
    struct log_source source = { .box = box_spec(b), .container_id = b->id };
    struct image_config *image = NULL;
    struct spec *spec = NULL;
    struct sw_err ignored;
    char *text;

    if (log != NULL && log->n_options > 0 && bundle != NULL &&
        image_resolve(b->all->o.images, b->record->image, &image, &ignored) == 0) {
        struct spec_input in = { .box = box_spec(b),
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

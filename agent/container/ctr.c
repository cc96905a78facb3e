/* SPDX-License-Identifier: Apache-2.0
 * ctr.c - allocation of a container, its database record and its getters. */
#include "agent/container/ctr_priv.h"
#include "agent/container/monitor/listening.h"
#include "agent/container/monitor/unsent.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/container/log/log_driver.h"
#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "proto/pb.h"

static const struct ctr_ops no_owner = { 0 };

/* ---- life ------------------------------------------------------------------------------------ */

static struct ctr *ctr_alloc(struct ctr_table *table, Swarm__V1__ContainerRecord *record)
{
    struct ctr *ctr = sw_calloc(1, sizeof(*ctr));

    ctr->table = table;
    ctr->record = record;
    ctr->ops = &no_owner;
    ctr->refs = 1;
    sw_list_init(&ctr->link);
    sw_list_init(&ctr->clients);
    sw_list_init(&ctr->waiting);
    sw_list_init(&ctr->connects);
    sw_timer_init(&ctr->answer, table->o.loop, ctr_on_answer, ctr);
    sw_timer_init(&ctr->stop_delay, table->o.loop, ctr_on_stop_delay, ctr);
    sw_timer_init(&ctr->plugins.progress, table->o.loop, ctr_plugins_check_progress, ctr);
    sw_list_push_back(&table->list, &ctr->link);
    return ctr;
}

static void drop_blank(char **list, size_t *n)
{
    size_t kept = 0;

    for (size_t i = 0; i < *n; i++) {
        if (list[i][strspn(list[i], " ")] == '\0')
            sw_free(list[i]);
        else
            list[kept++] = list[i];
    }
    *n = kept;
}

/* An unset variable in a client's file gives "", which must not replace the node's settings. */
static void drop_blank_dns(Swarm__V1__DnsConfig *dns)
{
    drop_blank(dns->nameservers, &dns->n_nameservers);
    drop_blank(dns->search, &dns->n_search);
    drop_blank(dns->options, &dns->n_options);
}

struct ctr *ctr_new(struct ctr_table *table, Swarm__V1__ContainerConfig *spec,
                    const struct ctr_ops *ops, void *arg)
{
    Swarm__V1__ContainerRecord *record = pb_new(&swarm__v1__container_record__descriptor);
    struct ctr *ctr;

    record->spec = spec;
    if (spec->container != NULL && spec->container->dns != NULL)
        drop_blank_dns(spec->container->dns);
    log_driver_apply_default(&spec->log_driver, table->log_driver);
    if (spec->owner[0] == '\0')
        record->created_ns = sw_now_ns();
    ctr = ctr_alloc(table, record);
    ctr_claim(ctr, ops, arg);
    return ctr;
}

void ctr_set_id(struct ctr *ctr, const char *id)
{
    (void)snprintf(ctr->id, sizeof(ctr->id), "%s", id);
    sw_strmap_set(&ctr->table->by_id, ctr->id, ctr);
}

const char *ctr_reserve_id(struct ctr *ctr)
{
    uint8_t random[CONTAINER_ID_CHARS / 2];

    if (ctr->id[0] != '\0')
        return ctr->id;
    if (ctr->reserved_id == NULL) {
        ctr->reserved_id = sw_malloc(CONTAINER_ID_CHARS + 1);
        sw_random(random, sizeof(random));
        sw_hex(random, sizeof(random), ctr->reserved_id);
    }
    return ctr->reserved_id;
}

struct ctr *ctr_from_record(struct ctr_table *table, const char *id, Swarm__V1__ContainerRecord *r)
{
    struct ctr *ctr = ctr_alloc(table, r);

    ctr_set_id(ctr, id);
    ctr->work = CTR_WORK_ADOPT;
    ctr_go(ctr, CTR_ADOPTING);
    return ctr;
}

void *ctr_owner_arg(const struct ctr *ctr, const struct ctr_ops *ops)
{
    return ctr->ops == ops ? ctr->arg : NULL;
}

void ctr_claim(struct ctr *ctr, const struct ctr_ops *ops, void *arg)
{
    ctr_drop_files(ctr); /* they belong to the previous owner */
    ctr->ops = ops != NULL ? ops : &no_owner;
    ctr->arg = arg;
}

bool ctr_is_claimed(const struct ctr *ctr)
{
    return ctr->ops != &no_owner;
}

void ctr_free(struct ctr *ctr)
{
    ctr_go(ctr, CTR_FREED);
    ctr_clients_notify(ctr, NULL);
    ctr_wake(ctr, CTR_REMOVED, -1);
    ctr_connects_cancel(ctr);
    ctr_health_free(ctr);
    ctr_drop_files(ctr);
    ctr_drop_fetch(ctr);
    ctr_plugins_cancel(ctr);
    ctr_rejoin_stop(ctr);
    ctr_restart_free(ctr);
    ctr_log_forward_free(ctr);
    sw_timer_fini(&ctr->answer);
    sw_timer_fini(&ctr->stop_delay);
    ctr_listening_cancel(sw_steal(ctr->requests));
    ctr_unsent_free(sw_steal(ctr->unsent));
    sw_timer_fini(&ctr->plugins.progress);
    if (ctr->container != NULL)
        container_free(sw_steal(ctr->container));
    sw_list_del(&ctr->link);
    if (sw_strmap_get(&ctr->table->by_id, ctr->id) == ctr)
        (void)sw_strmap_del(&ctr->table->by_id, ctr->id);
    volume_servers_free(sw_steal(ctr->servers));
    sw_free(sw_steal(ctr->reserved_id));
    pb_free(sw_steal(ctr->record));
    ctr_unref(ctr);
}

int ctr_update_config(struct ctr *ctr, Swarm__V1__ContainerConfig *spec)
{
    Swarm__V1__ContainerConfig *was = ctr->record->spec;

    ctr->record->spec = spec;
    if (ctr->id[0] != '\0' && ctr_save(ctr) < 0) {
        ctr->record->spec = was;
        pb_free(spec);
        return -1;
    }
    if (strcmp(was->name, spec->name) != 0)
        net_rename(ctr->table->o.net, ctr->id, spec->name);
    pb_free(was);
    return 0;
}

/* ---- getters --------------------------------------------------------------------------------- */

void ctr_bundle_path(const struct ctr *ctr, char *out, size_t size_bytes)
{
    (void)snprintf(out, size_bytes, "%s/containers/%s", ctr->table->data_dir, ctr->id);
}

char *ctr_bundle(const struct ctr *ctr)
{
    char path[PATH_MAX];

    ctr_bundle_path(ctr, path, sizeof(path));
    return sw_strdup(path);
}

int64_t ctr_created_at(const char *bundle)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/spec.pb", bundle);
    struct stat st;

    if (stat(path, &st) < 0)
        return 0;
    return (int64_t)st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
}

void ctr_get_info(const struct ctr *ctr, struct ctr_info *out)
{
    *out = (struct ctr_info){
        .spec = ctr_spec(ctr),
        .id = ctr->id,
        .image_id = ctr->record->image,
        .stage = ctr->stage,
        .container = ctr->container,
        .pid = ctr->pid,
        .created_ns = ctr->record->created_ns != 0 ? ctr->record->created_ns : ctr->created_ns,
        .started_ns = ctr->started_ns,
        .finished_ns = ctr->finished_ns,
        .exit = &ctr->exit,
        .ports = ctr->record->ports,
        .n_ports = ctr->record->n_ports,
    };
    ctr_health_get_info(ctr, out);
    ctr_restart_get_info(ctr, out);
}

const char *ctr_exit_reason(const struct container_exit *exit)
{
    if (exit->lost)
        return "its parent swarm-shim was killed";
    if (exit->code == CONTAINER_EXIT_LOST && exit->finished_ns == 0 && !exit->started)
        return "its real exit status was lost, as after a power failure";
    return exit->oom_killed ? "out of memory" : NULL;
}

int ctr_log_open(const struct ctr *ctr, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);

    return container_log_open(out, ctr->table->o.host, bundle, o, err);
}

int ctr_log_readable(const struct ctr *ctr, struct sw_err *err)
{
    return log_driver_readable(ctr_spec(ctr)->log_driver, err);
}

/* The options env and env-regex refer to the process's environment, so the sandbox's specification
 * is built again. */
char *ctr_log_attributes(const struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    const Swarm__V1__LogDriver *log = ctr_spec(ctr)->log_driver;
    struct log_source source = { .ctr = ctr_spec(ctr), .container_id = ctr->id };
    struct image_config *image = log != NULL && log->n_options > 0 ? ctr_image(ctr) : NULL;
    struct spec *spec = NULL;
    struct sw_err ignored;
    char *text;

    if (image != NULL) {
        struct spec_input in = { .ctr = ctr_spec(ctr),
                                 .image = image,
                                 .node_hostname = ctr->table->hostname,
                                 .container_id = ctr->id,
                                 .bundle = bundle,
                                 .volumes_dir = ctr->table->data_dir,
                                 .images = ctr->table->o.images };

        source.image = image;
        if (spec_build(&spec, &in, &ignored) == 0)
            source.env = spec_container(spec)->env;
    }
    text = log_attributes(&source);
    spec_free(spec);
    image_config_free(image);
    return text;
}

/* SPDX-License-Identifier: Apache-2.0
 * ctr_table.c - the table of all containers of a node: state directories, loading and lookups. */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/log/log_driver.h"
#include "agent/container/wal.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* What containers write there, set-user-id programs and device nodes too, is for nobody else on
 * this machine. */
static int make_private(const char *data_dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", data_dir, name);

    return sw_dir_make(path, 0700, err);
}

static void load_record(void *arg, const char *id, Swarm__V1__ContainerRecord *record)
{
    (void)ctr_from_record(arg, id, record);
}

static int open_db(struct ctr_table *table, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/worker.db", table->data_dir);
    int r = node_db_open(&table->file, path, err);

    if (r == 0)
        r = records_open(&table->records, table->file, err);
    if (r == 0 && table->o.syncer != NULL)
        table->wal = wal_new(table->file, table->o.loop, table->o.syncer);
    return r;
}

int ctr_table_new(struct ctr_table **out, const struct ctr_table_options *o, struct sw_err *err)
{
    struct ctr_table *table = sw_calloc(1, sizeof(*table));
    struct sw_err unread;
    int r;

    table->o = *o;
    sw_list_init(&table->list);
    sw_map_init(&table->by_id);
    table->data_dir = sw_strdup(o->data_dir);
    table->hostname = sw_strdup(o->hostname);
    table->log_driver = o->log_driver != NULL ? pb_clone(o->log_driver) : NULL;
    table->logger = sw_strdup(o->logger_path);
    r = make_private(o->data_dir, "containers", err);
    if (r == 0)
        r = make_private(o->data_dir, "volumes", err);
    if (r == 0)
        r = open_db(table, err);
    if (r < 0) {
        ctr_table_free(table);
        return r;
    }
    if (records_each(&table->records, load_record, table, &unread) < 0) {
        log_error("%s; unknown containers are left alone", unread.msg);
        table->incomplete = true;
    }
    *out = table;
    return 0;
}

void ctr_table_free(struct ctr_table *table)
{
    if (table == NULL)
        return;
    adoption_free(table);
    sw_list_each_safe(l, &table->list) ctr_free(sw_list_entry(l, struct ctr, link));
    sw_map_fini(&table->by_id);
    sw_strs_fini(&table->unerased);
    sw_strs_fini(&table->held_volumes);
    records_close(&table->records);
    wal_free(table->wal);
    node_db_close(table->file);
    sw_free(table->data_dir);
    sw_free(table->hostname);
    sw_free(table->logger);
    pb_free(table->log_driver);
    sw_free(table);
}

struct sqlite3 *ctr_table_db(const struct ctr_table *table)
{
    return table->file;
}

const char *ctr_table_log_driver(const struct ctr_table *table)
{
    return table->log_driver != NULL ? table->log_driver->name : "json-file";
}

int ctr_table_check_log(const struct ctr_table *table, Swarm__V1__ContainerConfig *spec,
                        struct sw_err *err)
{
    log_driver_apply_default(&spec->log_driver, table->log_driver);
    return log_driver_check(spec->log_driver, err);
}

struct ctr *ctr_table_find(const struct ctr_table *table, const char *id)
{
    return sw_strmap_get(&table->by_id, id);
}

struct ctr *ctr_table_find_by_name(const struct ctr_table *table, const char *name)
{
    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (strcmp(ctr_spec(ctr)->name, name) == 0)
            return ctr;
    }
    return NULL;
}

void ctr_table_each(const struct ctr_table *table, const char *owner,
                    void (*visit)(void *arg, struct ctr *ctr), void *arg)
{
    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (owner == NULL || strcmp(ctr_spec(ctr)->owner, owner) == 0)
            visit(arg, ctr);
    }
}

/* True also for a container that is being adopted or restarted. */
static bool is_or_may_be_running(const struct ctr *ctr)
{
    return ctr->work == CTR_WORK_ADOPT || ctr->stage == CTR_RUNNING ||
           (ctr->reused && ctr->stage < CTR_RUNNING);
}

static bool uses_image(const struct ctr *ctr, const char *id)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    for (size_t i = 0; i < c->n_mounts; i++)
        if (strcmp(c->mounts[i]->image_id, id) == 0)
            return true;
    return strcmp(ctr->record->image, id) == 0;
}

const char *ctr_table_image_user(const struct ctr_table *table, const char *id, bool *running)
{
    const char *user = NULL;

    *running = false;
    sw_list_each(l, &table->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->id[0] == '\0' || !uses_image(ctr, id))
            continue;
        user = ctr->id;
        *running |= is_or_may_be_running(ctr);
    }
    return user;
}

static bool has_volume(const Swarm__V1__ContainerSpec *c, const char *name)
{
    for (size_t i = 0; i < c->n_mounts; i++)
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__VOLUME &&
            strcmp(c->mounts[i]->source, name) == 0)
            return true;
    return false;
}

struct volumes *ctr_table_volumes(const struct ctr_table *table)
{
    return table->o.volumes;
}

bool ctr_table_volume_users(const struct ctr_table *table, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg)
{
    sw_list_each(l, &table->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->id[0] != '\0' && has_volume(ctr_spec(ctr)->container, name))
            seen(seen_arg, ctr->id);
    }
    return !table->incomplete;
}

/* A removal kills the container, so its processes may exist until that is complete. */
static bool may_have_mounts(const struct ctr *ctr)
{
    return ctr->work == CTR_WORK_ADOPT || ctr->stage == CTR_REMOVING ||
           (ctr->container != NULL && ctr->stage != CTR_DEAD);
}

bool ctr_table_volume_holders(const struct ctr_table *table, const char *name,
                              const char **standalone, const char **active)
{
    *standalone = *active = NULL;
    sw_list_each(l, &table->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->id[0] == '\0' || !has_volume(ctr_spec(ctr)->container, name))
            continue;
        if (ctr_spec(ctr)->owner[0] == '\0')
            *standalone = ctr->id;
        if (may_have_mounts(ctr))
            *active = ctr->id;
    }
    return !table->incomplete;
}

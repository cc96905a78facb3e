/* SPDX-License-Identifier: Apache-2.0
 * ctr_table.c - the table of all containers of a node: state directories, loading and lookups. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/log/log_driver.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* What containers write there, set-user-id programs and device nodes too, is for nobody else on
 * this machine. An earlier version left them open. */
static int make_private(const char *data_dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", data_dir, name);
    int r = path != NULL ? sw_dir_make(path, 0700, err) : sw_err_set(err, -ENOMEM, "make %s", name);

    if (r == 0 && chmod(path, 0700) < 0)
        r = sw_err_errno(err, errno, "protect '%s'", path);
    return r;
}

static void remember(void *arg, const char *id, Swarm__V1__ContainerRecord *record)
{
    struct ctr_table *all = arg;

    if (ctr_from_record(all, id, record) == NULL)
        all->incomplete = true;
}

static int open_file(struct ctr_table *all, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/worker.db", all->data_dir);
    int r = path != NULL ? node_db_open(&all->file, path, err)
                         : sw_err_set(err, -ENOMEM, "open the worker database");

    return r == 0 ? records_open(&all->records, all->file, err) : r;
}

int ctr_table_new(struct ctr_table **out, const struct ctr_table_options *o, struct sw_err *err)
{
    struct ctr_table *all = sw_calloc(1, sizeof(*all));
    struct sw_err unread;
    int r = 0;

    if (all == NULL)
        return sw_err_set(err, -ENOMEM, "load the containers");
    all->o = *o;
    sw_list_init(&all->list);
    sw_map_init(&all->by_id);
    all->data_dir = sw_strdup(o->data_dir);
    all->hostname = sw_strdup(o->hostname);
    all->log_driver = o->log_driver != NULL ? pb_clone(o->log_driver) : NULL;
    all->logger = o->logger_path != NULL ? sw_strdup(o->logger_path) : NULL;
    if (all->data_dir == NULL || all->hostname == NULL ||
        (o->logger_path != NULL && all->logger == NULL) ||
        (o->log_driver != NULL && all->log_driver == NULL))
        r = sw_err_set(err, -ENOMEM, "load the containers");
    if (r == 0)
        r = make_private(o->data_dir, "containers", err);
    if (r == 0)
        r = make_private(o->data_dir, "volumes", err);
    if (r == 0)
        r = open_file(all, err);
    if (r < 0) {
        ctr_table_free(all);
        return r;
    }
    if (records_each(&all->records, remember, all, &unread) < 0) {
        log_error("%s; unknown containers are left alone", unread.msg);
        all->incomplete = true;
    }
    *out = all;
    return 0;
}

void ctr_table_free(struct ctr_table *all)
{
    if (all == NULL)
        return;
    adoption_free(all);
    sw_list_each_safe(l, &all->list) ctr_free(sw_list_entry(l, struct ctr, link));
    sw_map_fini(&all->by_id);
    records_close(&all->records);
    node_db_close(all->file);
    sw_free(all->data_dir);
    sw_free(all->hostname);
    sw_free(all->logger);
    pb_free(all->log_driver);
    sw_free(all);
}

struct sqlite3 *ctr_table_db(const struct ctr_table *all)
{
    return all->file;
}

const char *ctr_table_log_driver(const struct ctr_table *all)
{
    return all->log_driver != NULL ? all->log_driver->name : "json-file";
}

int ctr_table_check_log(const struct ctr_table *all, Swarm__V1__ContainerConfig *spec,
                        struct sw_err *err)
{
    if (log_driver_settle(&spec->log_driver, all->log_driver) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    return log_driver_check(spec->log_driver, err);
}

struct ctr *ctr_table_find(const struct ctr_table *all, const char *id)
{
    return sw_strmap_get(&all->by_id, id);
}

struct ctr *ctr_table_find_by_name(const struct ctr_table *all, const char *name)
{
    sw_list_each(l, &all->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (strcmp(ctr_spec(ctr)->name, name) == 0)
            return ctr;
    }
    return NULL;
}

void ctr_table_each(const struct ctr_table *all, const char *owner,
                    void (*visit)(void *arg, struct ctr *ctr), void *arg)
{
    sw_list_each(l, &all->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (strcmp(ctr_spec(ctr)->owner, owner) == 0)
            visit(arg, ctr);
    }
}

/* True also for a container that is being adopted or restarted. */
static bool runs(const struct ctr *ctr)
{
    return ctr->work == CTR_WORK_ADOPT || ctr->stage == CTR_RUNNING ||
           (ctr->reused && ctr->stage < CTR_RUNNING);
}

const char *ctr_table_image_user(const struct ctr_table *all, const char *id, bool *running)
{
    const char *user = NULL;

    *running = false;
    sw_list_each(l, &all->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->id[0] == '\0' || strcmp(ctr->record->image, id) != 0)
            continue;
        user = ctr->id;
        *running |= runs(ctr);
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

bool ctr_table_volume_users(const struct ctr_table *all, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg)
{
    sw_list_each(l, &all->list)
    {
        const struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (ctr->id[0] != '\0' && has_volume(ctr_spec(ctr)->container, name))
            seen(seen_arg, ctr->id);
    }
    return !all->incomplete;
}

/* SPDX-License-Identifier: Apache-2.0
 * migrate.c - convert what earlier releases have stored on this node. README.md has the list.
 *
 * Nothing records that a conversion is done. Each one finds its work on the disk at every start, and
 * each of its writes leaves a state that this release and the previous one can read. */
#include <errno.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/cluster/worker/db.h"
#include "agent/cluster/worker/translate.h"
#include "agent/container/record.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/io/remove.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* ---- files ---- */

/* Containers write set-user-ID programs and device nodes to the directories. The database has
 * environment variables, and therefore passwords. */
static int make_private(const char *state_dir, struct sw_err *err)
{
    static const struct {
        const char *name;
        mode_t mode;
    } files[] = { { "containers", 0700 },
                  { "volumes", 0700 },
                  { "worker.db", 0600 },
                  { "worker.db-wal", 0600 },
                  { "worker.db-shm", 0600 } };

    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", state_dir, files[i].name);

        if (chmod(path, files[i].mode) < 0 && errno != ENOENT)
            return sw_err_errno(err, errno, "protect '%s'", path);
    }
    return 0;
}

/* They contain the hooks of all nodes. swarm-snapshot cannot remove them, because it may never run
 * again on a former manager. */
static void remove_cached_manifests(const char *state_dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/snapshot/manifests", state_dir);
    struct sw_err err;

    if (sw_remove_tree(path, &err) < 0)
        log_warn("former cache of manifests not removed: %s", err.msg);
}

/* ---- the records of the tasks' containers ---- */

struct import {
    struct template_node node;
    sqlite3 *sql;
    struct db tasks;
    struct records records;
    struct sw_strs recorded; /* IDs of the readable records */
    bool failed;
};

static void import_fini(struct import *m)
{
    sw_strs_fini(&m->recorded);
    records_close(&m->records);
    db_close(&m->tasks);
    node_db_close(m->sql);
}

static void note_record(void *arg, const char *id, Swarm__V1__ContainerRecord *record)
{
    struct import *m = arg;

    sw_strs_add(&m->recorded, id);
    pb_free(record);
}

static void add_record(struct import *m, const Swarm__V1__AssignedTask *t,
                       const Swarm__V1__TaskStatus *s, const char *id, const char *image_id)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ContainerRecord *r = pb_new(&swarm__v1__container_record__descriptor);
    struct sw_err err;

    /* A template may refer to a service label that has since been removed. It is then left
     * unexpanded. */
    if (translate_task(&r->spec, t, &m->node, &err) < 0 &&
        translate_task(&r->spec, t, NULL, &err) < 0) {
        m->failed = true;
        return;
    }
    pb_set_string(&r->image, image_id);
    for (size_t i = 0; s != NULL && i < s->n_host_ports; i++)
        pb_add(&r->n_ports, &r->ports, pb_clone(s->host_ports[i]));
    m->failed = records_put(&m->records, id, r) < 0;
}

static void visit_task(void *arg, Swarm__V1__AssignedTask *t, Swarm__V1__TaskStatus *s,
                       const char *id, const char *image_id)
{
    struct import *m = arg;

    if (!m->failed && id[0] != '\0' && !sw_strs_has(&m->recorded, id))
        add_record(m, t, s, id, image_id);
    pb_free(t);
    pb_free(s);
}

static bool execute(const struct import *m, const char *statement)
{
    return sqlite3_exec(m->sql, statement, NULL, NULL, NULL) == SQLITE_OK;
}

/* Adoption removes a container without a record, so the table of records comes into being together with
 * its rows. Once it exists, a missing record is that of an interrupted removal or an unreadable one.
 * Adoption can handle both, so a full disk does not prevent the start. */
static int add_missing_records(const struct upgrade_node *node, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/worker.db", node->state_dir);
    struct utsname machine = { 0 };
    SW_CLEANUP(import_fini)
    struct import m = { .node = { node->hostname, "linux", machine.machine } };
    struct sw_err unreadable; /* the modules report such rows when they read them */
    bool had_table;

    if (access(path, F_OK) < 0)
        return 0;
    if (node_db_open(&m.sql, path, err) < 0 || db_open(&m.tasks, m.sql, err) < 0)
        return err->code;
    /* A checkpoint would delay the start by two syncs. If a power failure loses the commit, it also
     * loses all later ones, and the next start repeats it. */
    (void)sqlite3_db_config(m.sql, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    (void)uname(&machine);
    had_table = execute(&m, "SELECT 1 FROM containers LIMIT 0");
    if (!execute(&m, "BEGIN") || records_open(&m.records, m.sql, err) < 0)
        return node_db_failed(m.sql, err, path);
    (void)records_each(&m.records, note_record, &m, &unreadable);
    /* After a read error, intact records would be taken for missing ones. */
    m.failed = sqlite3_errcode(m.sql) != SQLITE_OK;
    (void)db_each(&m.tasks, visit_task, &m, &unreadable);
    if (!m.failed && sqlite3_errcode(m.sql) == SQLITE_OK && execute(&m, "COMMIT"))
        return 0;
    return had_table ? 0 : node_db_failed(m.sql, err, "cannot convert the records of containers");
}

int upgrade_migrate(const struct upgrade_node *node, struct sw_err *err)
{
    if (make_private(node->state_dir, err) < 0)
        return err->code;
    remove_cached_manifests(node->state_dir);
    return add_missing_records(node, err);
}

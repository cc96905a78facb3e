/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/prune.h"

#include <errno.h>
#include <sys/file.h>

#include "agent/storage/backup/helper/catalog.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/json/member.h"

/* A snapshot that no manifest has ever named may belong to a run in progress on another machine. */
#define ORPHAN_AGE_NS (SW_NS_PER_S * 48 * 3600)
#define FORGET_BATCH  1000
#define CHECK_PARTS   50

/* "unlock" removes only stale locks: those of dead processes on this host, and others after 30 minutes. */
static int run_exclusive(struct operation *op, const char *const *args, struct sw_err *err)
{
    int r = restic_run(op, args, NULL, err);

    if (r != -EBUSY)
        return r;
    return restic_run(op, RESTIC_ARGS("unlock"), NULL, err) < 0 ? err->code
                                                                : restic_run(op, args, NULL, err);
}

static int forget(struct operation *op, const struct sw_strs *ids, struct sw_err *err)
{
    for (size_t done = 0; done < ids->n;) {
        const char *args[FORGET_BATCH + 3] = { "forget", "--quiet" };

        for (size_t i = 0; i < FORGET_BATCH && done < ids->n; i++)
            args[2 + i] = ids->v[done++];
        if (run_exclusive(op, args, err) < 0)
            return err->code;
    }
    return 0;
}

static void add_snapshots(json_t *set, const struct catalog_backup *b)
{
    const Swarm__V1__ManifestEntry *entry;

    (void)json_object_set(set, b->snapshot, json_true());
    for (size_t i = 0; (entry = manifest_entry_at(b->manifest, i)) != NULL; i++)
        (void)json_object_set(set, entry->snapshot, json_true());
}

/* If a user has tagged or copied a snapshot twice, a manifest may name it by an ID that restic no
 * longer records. */
static bool is_abandoned(const json_t *snapshot)
{
    return json_object_get(snapshot, "original") == NULL &&
           sw_now_ns() - manifest_time_ns(sw_json_text(snapshot, "time")) > ORPHAN_AGE_NS;
}

/* @released: the snapshots of the backups that were just removed. */
static int remove_unused(struct operation *op, struct catalog *c, const json_t *released,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs unused = { 0 };
    json_auto_t *used = json_object();
    const json_t *snapshot;
    const char *id;

    for (size_t i = 0; i < c->n; i++) {
        /* Some versions of restic exit with 0 when the server refuses a deletion. */
        if (json_object_get(released, c->backups[i].snapshot) != NULL)
            return sw_err_set(err, -EIO, "the server did not delete backup %.*s", MANIFEST_ID_CHARS,
                              c->backups[i].snapshot);
        if (catalog_read(&c->backups[i], op, err) < 0)
            return sw_err_wrap(err, "no data is removed while a manifest cannot be read");
        add_snapshots(used, &c->backups[i]);
    }
    json_object_foreach(c->snapshots, id, snapshot)
    {
        if (json_object_get(used, id) == NULL &&
            (json_object_get(released, id) != NULL || is_abandoned(snapshot)))
            sw_strs_add(&unused, id);
    }
    catalog_trim_cache(c, op);
    if (unused.n == 0)
        return 0;
    return forget(op, &unused, err) < 0 ? err->code
                                        : run_exclusive(op, RESTIC_ARGS("prune", "--quiet"), err);
}

static int remove_expired(struct operation *op, struct catalog *c,
                          const struct retention_entry *judged, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int lock = operation_lock(op, LOCK_PRUNE, LOCK_EX | LOCK_NB, err);
    SW_CLEANUP(sw_strs_fini) struct sw_strs manifests = { 0 };
    json_auto_t *released = json_object();

    if (lock < 0)
        return lock;
    for (size_t i = 0; i < c->n; i++) {
        if (judged[i].expired) {
            sw_strs_add(&manifests, c->backups[i].snapshot);
            add_snapshots(released, &c->backups[i]);
        }
    }
    if (manifests.n > 0) {
        operation_status(op, "repository", "removing backups");
        if (forget(op, &manifests, err) < 0 || catalog_load(c, op, err) < 0)
            return err->code;
    }
    return remove_unused(op, c, released, err);
}

/* The check comes first: if new data is corrupt, the old backups are needed. */
int prune_and_check(struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *subset = sw_asprintf("--read-data-subset=%u/%u",
                               (unsigned)op->request->check_part % CHECK_PARTS + 1, CHECK_PARTS);
    SW_CLEANUP(sw_free_ptr) struct retention_entry *judged = NULL;
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };

    op->strict = true;
    operation_status(op, "repository", "checking");
    if (run_exclusive(op, RESTIC_ARGS("check", "--quiet", subset), err) < 0 ||
        catalog_load(&c, op, err) < 0 || catalog_judge(&c, op, &judged, err) < 0 ||
        remove_expired(op, &c, judged, err) < 0)
        return err->code;
    operation_status(op, "repository", "done");
    return 0;
}

int prune_remove(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct retention_entry *judged = NULL;
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    int at;

    (void)result;
    op->strict = true;
    at = catalog_load(&c, op, err) < 0 ? err->code : catalog_find(&c, op->request->id, err);
    if (at < 0 || catalog_judge(&c, op, &judged, err) < 0)
        return err->code;
    retention_decide(judged, c.n,
                     judged[at].manifest != NULL ? judged[at].manifest->cluster_id : "", SIZE_MAX);
    if (judged[at].last_copy != NULL && !op->request->force) {
        SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(judged[at].last_copy);

        return sw_err_set(err, SW_E_CONFLICT,
                          "backup %s has the last copy of %s: use --force to remove it",
                          op->request->id, name);
    }
    judged[at].expired = true;
    return remove_expired(op, &c, judged, err);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/prune.h"

#include <errno.h>
#include <string.h>
#include <sys/file.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/damage.h"
#include "agent/storage/backup/helper/repository/extract.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

/* A snapshot that no manifest has ever named may belong to a run in progress on another machine. */
#define ORPHAN_AGE_NS   (SW_NS_PER_S * 48 * 3600)
#define FORGET_BATCH    1000
#define LAST_COPIES_MAX 200 /* in a report */
#define NAMES_MAX_BYTES 100 /* in an error message */

/* The removal of the backups that @judged calls expired. */
struct removal {
    struct operation *op;
    struct catalog *catalog;
    struct retention_entry *judged; /* owned */
    json_t *released;               /* snapshots that no other run needs, by ID; owned */
    bool must_prune;                /* even if no snapshot is removed */
    bool changed;                   /* backups were removed or reduced */
};

static void removal_fini(struct removal *r)
{
    sw_free(r->judged);
    json_decref(r->released);
}

static int judge(struct removal *r, struct sw_err *err)
{
    sw_free(sw_steal(r->judged));
    return catalog_judge(r->catalog, r->op, &r->judged, err);
}

/* ---- restic's commands ---- */

/* Some versions exit with 0 when a deletion has failed. */
static int run_removing(struct operation *op, const char *const *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf messages = SW_BUF_INIT;
    int r;

    op->messages = &messages;
    r = restic_run_unlocking(op, args, NULL, err);
    op->messages = NULL;
    if (r == 0 && strstr(sw_buf_str(&messages), "unable to remove") != NULL)
        return sw_err_set(err, -EIO, "restic %s could not delete a file", args[0]);
    return r;
}

/* @then_prune: saves a start of restic. */
static int forget(struct operation *op, const struct sw_strs *ids, bool then_prune,
                  struct sw_err *err)
{
    for (size_t done = 0; done < ids->n;) {
        const char *args[FORGET_BATCH + 4] = { "forget", "--quiet" };
        size_t n = 2;

        while (n < 2 + FORGET_BATCH && done < ids->n)
            args[n++] = ids->v[done++];
        args[n] = then_prune && done == ids->n ? "--prune" : NULL;
        if (run_removing(op, args, err) < 0)
            return err->code;
    }
    return 0;
}

/* Repacking needs room before it frees any, so each step uses what the one before has freed. The first one
 * also deletes what a failed step has written. */
static int prune_in_steps(struct operation *op, struct sw_err *err)
{
    static const char *const limits[] = { "--max-repack-size=0",    "--max-repack-size=64k",
                                          "--max-repack-size=1m",   "--max-repack-size=16m",
                                          "--max-repack-size=256m", NULL };
    size_t i = 0;
    int r;

    do
        r = run_removing(op, RESTIC_ARGS("prune", "--quiet", limits[i]), err);
    while (r == 0 && ++i < SW_ARRAY_LEN(limits));
    if (r != -ENOSPC || i == 0)
        return r;
    operation_status(op, "warning", "the repository is too full to free all unused space");
    return run_removing(op, RESTIC_ARGS("prune", "--quiet", limits[0]), err);
}

/* restic does not prune while a snapshot lacks data, which the problem of the damage already says. */
static int free_space(struct operation *op, const struct sw_strs *unused, struct sw_err *err)
{
    int r = unused->n > 0 ? forget(op, unused, true, err)
                          : run_removing(op, RESTIC_ARGS("prune", "--quiet"), err);

    if (r == -ENOSPC)
        r = prune_in_steps(op, err);
    return r == SW_E_CORRUPT && damage_is_known(op) ? 0 : r;
}

/* ---- manifests ---- */

static bool is_removed(const struct retention_entry *judged)
{
    return judged->expired && judged->n_last_copies == 0;
}

/* Return: the value of TAG_KEPT that the backup @i should get; NULL if it is right as it is. */
static char *new_reduction(const struct removal *r, size_t i)
{
    const char *old = r->catalog->backups[i].kept;
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    if (!r->judged[i].expired || is_removed(&r->judged[i]))
        return NULL;
    kept = retention_kept_volumes(r->judged[i].manifest);
    return old == NULL || strcmp(old, kept) != 0 ? sw_steal(kept) : NULL;
}

static int reduce(struct operation *op, const struct catalog_backup *b, const char *kept,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *add = sw_asprintf("--add=" TAG_ID "%s," TAG_KEPT "%s", b->id, kept);
    SW_CLEANUP(sw_free_ptr)
    char *old = b->kept != NULL ? sw_asprintf("--remove=" TAG_KEPT "%s", b->kept) : NULL;

    return run_removing(op, RESTIC_ARGS("tag", "--quiet", b->snapshot, add, old), err);
}

static void add_snapshots(json_t *set, const Swarm__V1__Manifest *m)
{
    const Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(m, i)) != NULL; i++)
        (void)json_object_set(set, entry->snapshot, json_true());
}

/* The backups that were to be removed are gone by now. */
static int reload(struct removal *r, struct sw_err *err)
{
    if (catalog_load(r->catalog, r->op, err) < 0 || judge(r, err) < 0)
        return err->code;
    for (size_t i = 0; i < r->catalog->n; i++)
        r->judged[i].expired = false;
    return 0;
}

/* Afterwards, the catalog and is_removed() together say what the repository has. */
static int change_manifests(struct removal *r, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    struct catalog *c = r->catalog;
    bool reduced = false;

    for (size_t i = 0; i < c->duplicates.n; i++)
        sw_strs_add(&ids, c->duplicates.v[i]);
    for (size_t i = 0; i < c->n; i++) {
        if (is_removed(&r->judged[i]))
            sw_strs_add(&ids, c->backups[i].snapshot);
        if (r->judged[i].expired)
            add_snapshots(r->released, c->backups[i].manifest);
    }
    if (forget(r->op, &ids, false, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *kept = new_reduction(r, i);

        if (kept != NULL && reduce(r->op, &c->backups[i], kept, err) < 0)
            return err->code;
        reduced |= kept != NULL;
    }
    r->changed = reduced || ids.n > 0;
    return reduced ? reload(r, err) : 0;
}

/* ---- data ---- */

/* @skipped: the snapshots that whole backups need anyway. A failure only leaves the shared snapshot.
 * Return: true if the repository has changed. */
static bool extract_from(struct removal *r, const Swarm__V1__Manifest *m, json_t *skipped)
{
    json_auto_t *done = json_copy(skipped);
    bool changed = false;

    for (size_t i = 0; i < m->n_volumes; i++) {
        const char *snapshot = m->volumes[i]->snapshot;
        struct sw_err failure;
        int status;

        if (!catalog_has(r->catalog, m->volumes[i]) || json_object_get(done, snapshot) != NULL)
            continue;
        (void)json_object_set(done, snapshot, json_true());
        status = extract_volumes(r->op, r->catalog, m, snapshot, &failure);
        if (status < 0) {
            (void)sw_err_wrap(&failure, "backup %s still shares a snapshot", m->id);
            operation_status(r->op, "retention", failure.msg);
        } else if (status == 0) {
            (void)json_object_set(r->released, snapshot, json_true());
            changed = true;
        }
    }
    return changed;
}

static int extract_last_copies(struct removal *r, struct sw_err *err)
{
    const struct catalog *c = r->catalog;
    json_auto_t *of_whole = json_object();
    bool changed = false;

    for (size_t i = 0; i < c->n; i++) {
        if (c->backups[i].kept == NULL && !is_removed(&r->judged[i]))
            add_snapshots(of_whole, c->backups[i].manifest);
    }
    for (size_t i = 0; i < c->n; i++) {
        const struct catalog_backup *b = &c->backups[i];

        if (b->own && b->kept != NULL && b->manifest != NULL && !is_removed(&r->judged[i]))
            changed |= extract_from(r, b->manifest, of_whole);
    }
    return changed ? reload(r, err) : 0;
}

/* If a user has tagged or copied a snapshot twice, a manifest may name it by an ID that restic no
 * longer records. */
static bool is_abandoned(const json_t *snapshot)
{
    return json_object_get(snapshot, "original") == NULL &&
           sw_now_ns() - manifest_time_ns(sw_json_text(snapshot, "time")) > ORPHAN_AGE_NS;
}

/* A damaged key blocks the prune. It stays while a backup may need it, because its pack may come back. */
static bool may_remove_damaged_keys(const struct removal *r)
{
    for (size_t i = 0; i < r->catalog->n; i++) {
        const Swarm__V1__Manifest *m = r->catalog->backups[i].manifest;

        if (!is_removed(&r->judged[i]) && m->state != NULL && m->state->damaged)
            return false;
    }
    return !r->op->damage->needs_repair && !r->op->damage->truncated;
}

static int find_unused(struct removal *r, struct sw_strs *unused, struct sw_err *err)
{
    struct catalog *c = r->catalog;
    json_auto_t *used = json_object();
    const json_t *value;
    const char *id;

    for (size_t i = 0; i < c->n; i++) {
        (void)json_object_set(used, c->backups[i].snapshot, json_true());
        if (is_removed(&r->judged[i]))
            continue;
        if (c->backups[i].manifest == NULL && catalog_read(&c->backups[i], r->op, err) < 0)
            return sw_err_wrap(err, "no data is removed while a manifest cannot be read");
        add_snapshots(used, c->backups[i].manifest);
    }
    if (c->incomplete)
        return sw_err_set(err, -EIO, "no data is removed while restic cannot load a snapshot");
    for (size_t i = 0; i < c->duplicates.n; i++)
        (void)json_object_set(used, c->duplicates.v[i], json_true());
    json_object_foreach(c->keys, id, value)
    {
        const char *key = json_string_value(value);
        const bool remove = damage_is_in_snapshot(r->op, key) && may_remove_damaged_keys(r);

        (void)json_object_set(remove ? r->released : used, key, json_true());
    }
    json_object_foreach(c->snapshots, id, value)
    {
        if (json_object_get(used, id) == NULL &&
            (json_object_get(r->released, id) != NULL || is_abandoned(value)))
            sw_strs_add(unused, id);
    }
    return 0;
}

static int carry_out(struct removal *r, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int lock = operation_lock(r->op, LOCK_PRUNE, LOCK_EX | LOCK_NB, err);
    SW_CLEANUP(sw_strs_fini) struct sw_strs unused = { 0 };

    if (lock < 0)
        return lock;
    operation_status(r->op, "repository", "removing backups");
    if (change_manifests(r, err) < 0 || extract_last_copies(r, err) < 0 ||
        find_unused(r, &unused, err) < 0)
        return err->code;
    catalog_trim_cache(r->catalog, r->op);
    if ((unused.n > 0 || r->must_prune) && free_space(r->op, &unused, err) < 0)
        return err->code;
    if (!damage_is_known(r->op) || r->op->damage->needs_repair)
        return 0;
    /* The damaged backups may be gone now. */
    if (catalog_load(r->catalog, r->op, err) < 0 || damage_check(r->op, r->catalog, err) < 0)
        return err->code;
    return judge(r, err);
}

/* ---- the report ---- */

static void add_last_copies(Swarm__V1__SnapshotRetention *into, const Swarm__V1__Manifest *m)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        Swarm__V1__SnapshotLastCopy *copy;

        if (!m->volumes[i]->last_copy)
            continue;
        if (into->n_last_copies == LAST_COPIES_MAX) {
            into->more_last_copies++;
            continue;
        }
        copy = pb_new(&swarm__v1__snapshot_last_copy__descriptor);
        copy->name = sw_asprintf("%s/%s", m->volumes[i]->hostname, m->volumes[i]->name);
        copy->created_ns = manifest_time_ns(m->created_at);
        pb_set_string(&copy->backup_id, m->id);
        pb_add(&into->n_last_copies, &into->last_copies, copy);
    }
}

static void report_retention(struct removal *r, bool append_only)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupReport *report = pb_new(&swarm__v1__backup_report__descriptor);
    size_t newest = 0;

    while (newest < r->catalog->n && !r->catalog->backups[newest].own)
        newest++;
    report->retention = pb_new(&swarm__v1__snapshot_retention__descriptor);
    report->retention->append_only = append_only;
    for (size_t i = r->catalog->n; r->judged != NULL && i-- > newest + 1;) {
        if (r->judged[i].n_last_copies > 0)
            add_last_copies(report->retention, r->judged[i].manifest);
    }
    operation_report(r->op, report);
}

/* ---- the operations ---- */

/* Return: 1 if anything is to be removed; 0 if not; as find_unused(). */
static int has_work(struct removal *r, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs unused = { 0 };

    for (size_t i = 0; i < r->catalog->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *kept = new_reduction(r, i);

        if (is_removed(&r->judged[i]) || kept != NULL)
            return 1;
    }
    if (find_unused(r, &unused, err) < 0)
        return err->code;
    return unused.n > 0 || r->must_prune || r->catalog->duplicates.n > 0;
}

/* The check comes first: if new data is missing, the old backups are needed. */
static int expire(struct removal *r, struct sw_err *err)
{
    const bool was_damaged = damage_is_known(r->op);
    int status;

    if ((was_damaged && damage_check(r->op, r->catalog, err) < 0) || judge(r, err) < 0 ||
        (status = has_work(r, err)) < 0)
        return err->code;
    if (status > 0 && !was_damaged &&
        (damage_check(r->op, r->catalog, err) < 0 || judge(r, err) < 0))
        return err->code;
    status = status > 0 && !r->op->damage->needs_repair ? carry_out(r, err) : 0;
    if (status < 0 && status != SW_E_FORBIDDEN)
        return status;
    report_retention(r, status == SW_E_FORBIDDEN);
    operation_status(r->op, "repository",
                     status == 0 ? "done" : "the server is append-only; no backup was removed");
    return 0;
}

int prune_expired(struct operation *op, struct catalog *c, struct sw_err *err)
{
    SW_CLEANUP(removal_fini)
    struct removal r = {
        .op = op, .catalog = c, .released = json_object(), .must_prune = op->request->prune
    };

    return expire(&r, err);
}

int prune_when_full(struct operation *op, const Swarm__V1__Manifest *failed, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(removal_fini)
    struct removal r = { .op = op, .catalog = &c, .released = json_object(), .must_prune = true };
    Swarm__V1__ManifestEntry *entry;

    if (catalog_load(&c, op, err) < 0)
        return err->code;
    for (size_t i = 0; (entry = manifest_entry_at(failed, i)) != NULL; i++) {
        if (entry->snapshot[0] != '\0')
            (void)catalog_resolve(&c, entry, err);
    }
    add_snapshots(r.released, failed);
    return expire(&r, err) < 0 ? err->code : r.changed ? PRUNE_REMOVED : 0;
}

int prune_remove(struct operation *op, json_t **result, struct sw_err *err)
{
    const struct retention_policy keep_all = { .keep = SIZE_MAX };
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(removal_fini)
    struct removal r = { .op = op, .catalog = &c, .released = json_object() };
    SW_CLEANUP(sw_free_ptr) char *names = NULL;
    struct sw_err ignored;
    int at;

    (void)result;
    at = catalog_load(&c, op, err) < 0 ? err->code : catalog_find(&c, op->request->id, err);
    if (at < 0 || judge(&r, err) < 0)
        return err->code;
    retention_decide(r.judged, c.n,
                     r.judged[at].manifest != NULL ? r.judged[at].manifest->cluster_id : "",
                     &keep_all);
    names = retention_last_copy_names(&r.judged[at], NAMES_MAX_BYTES);
    if (*names != '\0' && !op->request->force)
        return sw_err_set(err, SW_E_CONFLICT,
                          "backup %s has the last copy of %s: use --force to remove it",
                          op->request->id, names);
    for (size_t i = 0; i < c.n; i++)
        r.judged[i] = (struct retention_entry){ r.judged[i].manifest, .expired = i == (size_t)at };
    if (carry_out(&r, err) < 0)
        return err->code == SW_E_FORBIDDEN ? sw_err_wrap(err, "the server is append-only")
                                           : err->code;
    if (catalog_load(&c, op, &ignored) == 0 && judge(&r, &ignored) == 0)
        report_retention(&r, false);
    return 0;
}

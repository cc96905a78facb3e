/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/damage.h"

#include <errno.h>
#include <string.h>
#include <sys/file.h>

#include "agent/storage/backup/helper/repository/findings.h"
#include "agent/storage/backup/helper/repository/packs.h"
#include "agent/storage/backup/helper/repository/recheck.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/id.h"
#include "common/base/macro.h"

#define BUCKETS     256  /* restic selects packs by the first byte of their IDs */
#define RECHECK_MAX 8    /* with more damaged packs, all data is read */
#define FIND_BATCH  5000 /* IDs in the arguments of restic, about 360 KiB */
#define ROUNDS_MAX  3
#define NAMED_MAX   4 /* backups in a message */

bool damage_is_known(const struct operation *op)
{
    return op->damage->text[0] != '\0';
}

static void report(struct operation *op)
{
    Swarm__V1__BackupReport r = SWARM__V1__BACKUP_REPORT__INIT;

    r.damage = op->damage;
    operation_report(op, &r);
}

void damage_suspect(struct operation *op, const char *text)
{
    if (damage_is_known(op))
        return;
    operation_set_text(&op->damage->text, text);
    op->damage->needs_repair = true;
    report(op);
}

/* @keep: add to the strings that are there, instead of replacing them. */
static void set_strings(size_t *n, char ***v, const struct sw_strs *from, bool keep)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs all = { 0 };

    for (; *n > 0; sw_free((*v)[--*n])) {
        if (keep)
            sw_strs_insert(&all, (*v)[*n - 1]);
    }
    for (size_t i = 0; i < from->n; i++)
        sw_strs_insert(&all, from->v[i]);
    for (size_t i = 0; i < all.n; i++)
        pb_add(n, v, sw_strdup(all.v[i]));
}

/* ---- finding it ---- */

/* @option: of "restic check"; may be NULL. After a failure, @f has what was found until then. */
static int examine(struct operation *op, const char *option, struct findings *f, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf messages = SW_BUF_INIT;
    SW_CLEANUP(findings_fini) struct findings own = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    int r;

    op->messages = &messages;
    r = restic_run_unlocking(op, RESTIC_ARGS("check", option), &output, err);
    op->messages = NULL;
    if (r == 0 || r == SW_E_CANCELED)
        return r;
    findings_parse(&own, sw_buf_str(&messages));
    findings_parse(f, sw_buf_str(&messages));
    findings_parse(f, sw_buf_str(&output));
    return findings_any(&own) && own.finished && !own.failed_request ? 0 : r;
}

/* Adds the items that lack data to @items. */
static int locate(struct operation *op, const struct findings *f, struct sw_strs *items,
                  struct sw_err *err)
{
    json_auto_t *seen = json_object();
    size_t done = 0;

    if (f->unreadable_index || (f->blobs.n == 0 && !f->missing_trees && !f->other_damage))
        return 0;
    do {
        /* "find" needs an ID. It names the snapshots with unreadable trees in any case. */
        const char *args[FIND_BATCH + 5] = { "find", "--no-lock", "--json", "--blob", "00000000" };
        SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

        for (size_t n = 0; n < FIND_BATCH && done < f->blobs.n; done++) {
            if (json_object_get(seen, f->blobs.v[done]) == NULL)
                args[4 + n++] = f->blobs.v[done];
            (void)json_object_set(seen, f->blobs.v[done], json_true());
        }
        if (restic_run(op, args, &output, err) < 0)
            return err->code;
        findings_parse_items(f, sw_buf_str(&output), items);
    } while (done < f->blobs.n);
    return 0;
}

/* Return: true if @items has @item, or its whole snapshot. */
static bool covers(const struct sw_strs *items, const char *item)
{
    SW_CLEANUP(sw_free_ptr) char *snapshot = sw_strndup(item, strcspn(item, "/"));

    return sw_strs_has(items, item) || sw_strs_has(items, snapshot);
}

/* Adds what a check cannot see to @items, which it has found. @read: as for recheck_item(). */
static int add_unseen(struct operation *op, struct catalog *c, bool read, struct sw_strs *items,
                      struct sw_err *err)
{
    Swarm__V1__SnapshotDamage *d = op->damage;
    SW_CLEANUP(sw_strs_fini) struct sw_strs unseen = { 0 };

    if (items->n + d->n_verify_items > 0 && c->snapshots == NULL && catalog_load(c, op, err) < 0)
        return err->code;
    for (size_t i = 0; i < d->n_verify_items; i++) {
        const char *item = d->verify_items[i];
        const int r = covers(items, item) ? 0 : recheck_item(op, c, item, read, err);

        if (r < 0)
            return r;
        if (r > 0) {
            sw_strs_add(&unseen, item);
            sw_strs_insert(items, item);
        }
    }
    if (recheck_states(op, c, items, err) < 0)
        return err->code;
    set_strings(&d->n_verify_items, &d->verify_items, &unseen, false);
    return 0;
}

/* Return: the first item of @m that is damaged; or NULL. */
static const Swarm__V1__ManifestEntry *first_damaged(const Swarm__V1__Manifest *m)
{
    const Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(m, i)) != NULL; i++) {
        if (entry->damaged)
            break;
    }
    return entry;
}

bool damage_is_in_snapshot(const struct operation *op, const char *snapshot)
{
    for (size_t i = 0; *snapshot != '\0' && i < op->damage->n_items; i++) {
        if (strncmp(op->damage->items[i], snapshot, strlen(snapshot)) == 0)
            return true;
    }
    return false;
}

static bool uses_damaged_snapshot(const struct operation *op, const Swarm__V1__Manifest *m)
{
    const Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(m, i)) != NULL; i++) {
        if (damage_is_in_snapshot(op, entry->snapshot))
            return true;
    }
    return false;
}

/* @blocks_prune: restic has found the damage too. */
static void describe_loss(struct operation *op, struct catalog *c, bool blocks_prune,
                          struct sw_buf *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ids = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    size_t n = 0;

    for (size_t i = 0; i < c->n; i++) {
        struct catalog_backup *b = &c->backups[i];
        struct sw_err err;
        const int r = catalog_read(b, op, &err);
        const Swarm__V1__ManifestEntry *entry = first_damaged(b->manifest);

        if (entry != NULL && name == NULL)
            name = manifest_entry_name(entry);
        else if (r == SW_E_CORRUPT && name == NULL)
            name = sw_strdup("the manifest");
        if ((entry != NULL || r == SW_E_CORRUPT || uses_damaged_snapshot(op, b->manifest)) &&
            n++ < NAMED_MAX)
            sw_buf_printf(&ids, " %s", b->id);
    }
    if (n > NAMED_MAX)
        sw_buf_printf(&ids, " and %zu more", n - NAMED_MAX);
    if (!blocks_prune)
        sw_buf_printf(
            text,
            "%.80s is damaged beyond repair in backup%s%s; remove %s with \"swarm snapshot rm\"",
            name != NULL ? name : "an item", n > 1 ? "s" : "",
            n > 0 ? sw_buf_str(&ids) : "s that cannot be read now", n > 1 ? "them" : "it");
    else if (n == 0)
        sw_buf_puts(text, "the repository has damage outside the backups, and no space is freed: "
                          "see \"restic check\"");
    else
        sw_buf_printf(text,
                      "%.80s is damaged beyond repair in backup%s%s; no space is freed until %s "
                      "expired or been removed with \"swarm snapshot rm\"",
                      name != NULL ? name : "an expired volume in a shared snapshot",
                      n > 1 ? "s" : "", sw_buf_str(&ids), n > 1 ? "they have" : "it has");
}

/* @keep: add to the packs that are known. If a repair is due and none is, it reads all data. */
static void request_repair(Swarm__V1__SnapshotDamage *d, const struct findings *f, bool keep)
{
    if (!keep)
        operation_set_text(&d->text, "the repository has damaged or missing data");
    if (!keep || d->n_packs > 0)
        set_strings(&d->n_packs, &d->packs, &f->packs, keep);
    d->needs_repair = true;
}

/* While a repair is due, a check that reads only a part of the data cannot show that the damage is gone.
 * An interrupted check can only add to what is known. */
static int check(struct operation *op, struct catalog *c, const char *option, bool is_daily,
                 struct sw_err *err)
{
    Swarm__V1__SnapshotDamage *d = op->damage;
    const bool was_known = damage_is_known(op), was_due = d->needs_repair;
    SW_CLEANUP(findings_fini) struct findings f = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs items = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    operation_status(op, "repository", "checking");
    r = examine(op, option, &f, err) < 0 ? err->code : locate(op, &f, &items, err);
    if (f.packs.n > 0 || f.wrong_index ||
        (!was_known && (f.other_damage || (r < 0 && findings_any(&f)))))
        request_repair(d, &f, was_due);
    if (r < 0 && d->needs_repair && findings_any(&f))
        report(op);
    if (r < 0 || (!findings_any(&f) && (was_due || !was_known)))
        return r;
    if (!d->needs_repair && add_unseen(op, c, is_daily, &items, err) < 0)
        return err->code;
    set_strings(&d->n_items, &d->items, &items, d->needs_repair);
    d->truncated &= d->needs_repair;
    if (!d->needs_repair) {
        if (findings_any(&f) && c->snapshots == NULL && catalog_load(c, op, err) < 0)
            return err->code;
        if (findings_any(&f) || items.n > 0)
            describe_loss(op, c, findings_any(&f), &text);
        operation_set_text(&d->text, sw_buf_str(&text));
    }
    report(op);
    return 0;
}

int damage_check(struct operation *op, struct catalog *c, struct sw_err *err)
{
    return check(op, c, damage_is_known(op) ? NULL : "--with-cache", false, err);
}

int damage_check_part(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *subset =
        sw_asprintf("--read-data-subset=%u/%u",
                    (unsigned)op->request->check_part % BACKUP_CHECK_PARTS + 1, BACKUP_CHECK_PARTS);

    (void)result;
    return check(op, &c, subset, true, err);
}

/* ---- repairing it ---- */

/* Nothing is deleted on the word of an earlier check: somebody may have put an intact file back. */
static int find_packs(struct operation *op, struct findings *f, struct sw_err *err)
{
    const Swarm__V1__SnapshotDamage *d = op->damage;

    if (d->n_packs == 0 || d->n_packs > RECHECK_MAX)
        return examine(op, "--read-data", f, err);
    for (size_t i = 0; i < d->n_packs; i++) {
        SW_CLEANUP(sw_free_ptr) char *subset = NULL;
        uint8_t first_byte = 0;

        (void)sw_hex_parse(d->packs[i], &first_byte, 1);
        subset = sw_asprintf("--read-data-subset=%d/%d", first_byte + 1, BUCKETS);
        if (examine(op, subset, f, err) < 0)
            return err->code;
    }
    return 0;
}

/* "check" stops at a damaged index, and may time out on a missing pack, so the next round may find more. */
static int remove_damaged(struct operation *op, struct sw_err *err)
{
    for (int round = 1; round <= ROUNDS_MAX; round++) {
        SW_CLEANUP(findings_fini) struct findings f = { 0 };
        int r;

        operation_status(op, "repository", "looking for damaged data");
        r = find_packs(op, &f, err);
        if (r == SW_E_CANCELED || (f.packs.n == 0 && !f.wrong_index))
            return r;
        if (r == 0)
            set_strings(&op->damage->n_packs, &op->damage->packs, &f.packs, false);
        operation_status(op, "repository", "repairing");
        if (packs_remove(op, &f.packs, err) < 0)
            return err->code;
        if (r == 0 && !f.unreadable_index)
            return 0;
    }
    return sw_err_set(err, -EIO, "restic check was interrupted %d times", ROUNDS_MAX);
}

/* The items that "verify" has found stay listed, so that this backup saves them again in any case. */
static int repair(struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int lock = operation_lock(op, LOCK_PRUNE, LOCK_EX | LOCK_NB, err);
    SW_CLEANUP(findings_fini) struct findings f = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs items = { 0 };
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    Swarm__V1__SnapshotDamage *d = op->damage;

    if (lock < 0 || remove_damaged(op, err) < 0 || examine(op, NULL, &f, err) < 0 ||
        locate(op, &f, &items, err) < 0)
        return err->code;
    if (f.packs.n > 0 || f.wrong_index)
        return sw_err_set(err, SW_E_CORRUPT, "the index still lists damaged data");
    if (add_unseen(op, &c, true, &items, err) < 0)
        return err->code;
    set_strings(&d->n_packs, &d->packs, &f.packs, false);
    set_strings(&d->n_items, &d->items, &items, true);
    d->truncated = false;
    return 0;
}

/* A pack that was missing during a repair may be back. It may also be a damaged one that somebody has put
 * back, so a repair follows if it has any of the lost data. An interrupted backup leaves such packs too. */
static int index_returned_packs(struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int lock = operation_lock(op, LOCK_PRUNE, LOCK_EX | LOCK_NB, err);
    SW_CLEANUP(findings_fini) struct findings before = { 0 };
    SW_CLEANUP(findings_fini) struct findings after = { 0 };
    const struct sw_strs none = { 0 };

    if (lock < 0 || examine(op, NULL, &before, err) < 0)
        return err->code;
    if (before.n_missing == 0 || !before.unindexed_packs)
        return 0;
    operation_status(op, "repository", "rebuilding the index");
    if (packs_remove(op, &none, err) == 0 && examine(op, NULL, &after, err) == 0 &&
        after.n_missing == before.n_missing)
        return 0;
    request_repair(op->damage, &(struct findings){ 0 }, false);
    report(op);
    return 0;
}

int damage_repair(struct operation *op, struct sw_err *err)
{
    int r;

    if (!op->damage->needs_repair && op->damage->n_items > op->damage->n_verify_items &&
        index_returned_packs(op, err) == SW_E_CANCELED)
        return err->code;
    if (!op->damage->needs_repair)
        return 0;
    r = repair(op, err);
    if (r == SW_E_CANCELED)
        return r;
    if (r == SW_E_FORBIDDEN)
        (void)sw_err_set(err, r, "the server refuses to delete the damaged files");
    op->damage->needs_repair = r < 0;
    operation_set_text(&op->damage->repair_error, r < 0 ? err->msg : "");
    report(op);
    return 0;
}

/* ---- avoiding it ---- */

/* An intact volume would keep a shared snapshot, and restic frees no space while that lacks data. */
void damage_prevent_reuse(const struct operation *op, Swarm__V1__Manifest *previous)
{
    Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(previous, i)) != NULL; i++)
        entry->damaged |= op->damage->truncated || damage_is_in_snapshot(op, entry->snapshot);
}

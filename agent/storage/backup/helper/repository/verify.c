/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/verify.h"

#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/state.h"

struct verification {
    struct operation *op;
    struct catalog catalog;
    const Swarm__V1__Manifest *manifest; /* borrowed from @catalog */
    Swarm__V1__SnapshotVerification *outcome;
    size_t n_items;
    size_t n_damaged;
    char *first_damaged;      /* its name */
    int64_t bytes;            /* of the intact items */
    struct sw_err unreadable; /* why an item cannot be read now; or the code 0 */
};

static void verification_fini(struct verification *v)
{
    catalog_fini(&v->catalog);
    pb_free(v->outcome);
    sw_free(v->first_damaged);
}

static void add_damaged(struct verification *v, const char *snapshot, const char *file,
                        const char *name)
{
    Swarm__V1__SnapshotDamage *d = v->outcome->damage;

    if (v->n_damaged++ == 0) {
        v->first_damaged = sw_strdup(name);
        d = v->outcome->damage = pb_new(&swarm__v1__snapshot_damage__descriptor);
    }
    /* A missing snapshot leaves nothing that a new backup could reuse. */
    d->needs_repair |= json_object_get(v->catalog.snapshots, snapshot) != NULL;
    pb_add(&d->n_items, &d->items, sw_asprintf("%s%s", snapshot, file));
    pb_add(&d->n_verify_items, &d->verify_items, sw_strdup(d->items[d->n_items - 1]));
}

static int read_item(struct verification *v, const Swarm__V1__ManifestEntry *entry,
                     struct sw_err *err)
{
    if (json_object_get(v->catalog.snapshots, entry->snapshot) == NULL)
        return sw_err_set(err, v->catalog.incomplete ? SW_E_UNAVAILABLE : SW_E_CORRUPT,
                          "snapshot %.*s %s", MANIFEST_ID_CHARS, entry->snapshot,
                          v->catalog.incomplete ? "cannot be loaded" : "is missing");
    return entry == v->manifest->state ? state_open(v->op, entry, err)
                                       : item_verify(v->op, entry, err);
}

/* Return: false if the following items would wait for the repository as well. */
static bool verify_entry(struct verification *v, const Swarm__V1__ManifestEntry *entry)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    struct sw_err err;
    int r;

    if (!manifest_has_item(entry)) {
        if (!entry->expired)
            operation_status(v->op, name, "the backup has no copy of it");
        return true;
    }
    v->n_items++;
    r = read_item(v, entry, &err);
    if (r == 0) {
        operation_status(v->op, name,
                         *entry->error != '\0' ? "intact, but from an earlier backup" : "intact");
        v->bytes += entry->size;
        if (entry->damaged)
            pb_add(&v->outcome->n_intact, &v->outcome->intact,
                   sw_asprintf("%s%s", entry->snapshot, entry->file));
        return true;
    }
    operation_status(v->op, name, err.msg);
    if (r == SW_E_CORRUPT) {
        add_damaged(v, entry->snapshot, entry->file, name);
    } else if (v->unreadable.code == 0) {
        v->unreadable = err;
        (void)sw_err_wrap(&v->unreadable, "%s", name);
    }
    return r != SW_E_CANCELED && r != SW_E_DEADLINE;
}

static void verify_all(struct verification *v, struct catalog_backup *b)
{
    const Swarm__V1__ManifestEntry *entry;
    struct sw_err err;
    int r = catalog_read(b, v->op, &err);

    pb_set_string(&v->outcome->backup_id, b->id);
    v->manifest = b->manifest;
    if (r == SW_E_CORRUPT) {
        v->n_items++;
        add_damaged(v, b->snapshot, "/" MANIFEST_FILE, "the manifest");
    } else if (r < 0) {
        v->unreadable = err;
    }
    for (size_t i = 0; (entry = manifest_entry_at(v->manifest, i)) != NULL; i++) {
        if (!verify_entry(v, entry))
            break;
    }
}

static int conclude(struct verification *v, struct sw_err *err)
{
    Swarm__V1__SnapshotVerification *o = v->outcome;

    if (v->n_damaged > 0) {
        pb_set_string(&o->result, "damaged");
        (void)sw_err_set(err, SW_E_CORRUPT, "backup %s is damaged: %zu of %zu items, %s %.80s",
                         o->backup_id, v->n_damaged, v->n_items,
                         v->n_damaged > 1 ? "such as" : "namely", v->first_damaged);
        operation_set_text(&o->damage->text, err->msg);
        return err->code;
    }
    if (v->unreadable.code != 0) {
        pb_set_string(&o->result, "unreadable");
        *err = v->unreadable;
        return sw_err_wrap(err, "backup %s cannot be read now", o->backup_id);
    }
    pb_set_string(&o->result, v->manifest->complete || v->manifest->reduced ? "intact" : "partial");
    if (strcmp(o->result, "partial") == 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "backup %s is partial; what it contains is intact", o->backup_id);
    return 0;
}

int verify_backup(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(verification_fini)
    struct verification v = { .op = op,
                              .outcome = pb_new(&swarm__v1__snapshot_verification__descriptor) };
    Swarm__V1__BackupReport report = SWARM__V1__BACKUP_REPORT__INIT;
    int r;

    op->bypass_cache = true;
    r = catalog_load(&v.catalog, op, err) < 0
            ? err->code
            : catalog_find_or_newest(&v.catalog, op->request->id, err);
    if (r < 0)
        return r;
    verify_all(&v, &v.catalog.backups[r]);
    r = conclude(&v, err);
    report.verification = v.outcome;
    operation_report(op, &report);
    if (r == 0)
        *result = json_pack("{s:s,s:I,s:b}", "ID", v.outcome->backup_id, "Size",
                            (json_int_t)v.bytes, "Reduced", v.manifest->reduced);
    return r;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/policy/record.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/parse.h"
#include "common/base/strs.h"
#include "common/rules/service/backup.h"
#include "common/rules/settings/settings.h"
#include "common/rules/shown_text.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/each.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

#define DAMAGE_LIST_MAX 2000 /* entries of about 100 bytes */
#define LONG_PAUSE_MS   3000

/* Workers and the repository's server supply parts of these texts. */
static void set_text(char **field, const char *text)
{
    char shown[SW_ERR_MSG_MAX];

    (void)snprintf(shown, sizeof(shown), "%s", text);
    sw_shown_text(shown, sizeof(shown));
    pb_set_string(field, shown);
}

/* @nodes: node ID -> SnapshotNode, owned. */
static void collect_volumes(struct sw_map *nodes, size_t n,
                            Swarm__V1__ManifestEntry *const *entries)
{
    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__ManifestEntry *entry = entries[i];
        Swarm__V1__SnapshotNode *node = sw_strmap_get(nodes, entry->node_id);
        Swarm__V1__SnapshotVolume *volume;

        if (node == NULL) {
            node = pb_new(&swarm__v1__snapshot_node__descriptor);
            sw_strmap_set(nodes, entry->node_id, node);
        }
        volume = backup_node_add(node, "");
        volume->saved_ns = manifest_time_ns(entry->captured_at);
        volume->copy_id = sw_uint_or(entry->copy_id, 0);
        volume->by_label = strcmp(entry->cause, "label") == 0;
        set_text(&volume->name, entry->name);
        set_text(&volume->error, entry->error);
        set_text(&volume->excluded, entry->reason);
    }
}

/* @manifest: NULL deletes all records. */
static void replace_volumes(const struct view *v, const Swarm__V1__Manifest *manifest,
                            struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map nodes = { 0 };
    Swarm__V1__SnapshotNode *node;

    if (manifest != NULL) {
        collect_volumes(&nodes, manifest->n_volumes, manifest->volumes);
        collect_volumes(&nodes, manifest->n_excluded, manifest->excluded);
    }
    resource_each(r, v, RESOURCE_BACKUP_VOLUME)
    {
        if (sw_strmap_get(&nodes, r->name) == NULL)
            resource_delete(x, r);
        txn_mark(x);
    }
    view_each(o, v, VIEW_NODE)
    {
        node = sw_strmap_get(&nodes, o->id);
        if (node != NULL)
            resource_put(x, v, RESOURCE_BACKUP_VOLUME, o->id, node);
        txn_mark(x);
    }
    for (size_t it = 0; (node = sw_map_next(&nodes, &it)) != NULL;)
        pb_free(node);
}

static void set_missing(Swarm__V1__SnapshotStatus *s, const Swarm__V1__Manifest *manifest)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const Swarm__V1__ManifestEntry *entry, *first = NULL;
    size_t n = 0;

    for (size_t i = 0; (entry = manifest_entry_at(manifest, i)) != NULL; i++) {
        if (entry->error[0] != '\0' && n++ == 0)
            first = entry;
    }
    name = first != NULL ? manifest_entry_name(first) : NULL;
    if (n == 1)
        sw_buf_printf(&text, "%s was not saved: %s", name, first->error);
    else if (n > 1)
        sw_buf_printf(&text, "%s and %zu more were not saved: %s", name, n - 1, first->error);
    set_text(&s->missing, sw_buf_str(&text));
}

/* Raising the limit accepts a longer pause. With a low limit, the warning still precedes the failure. */
static bool is_long_pause(int64_t pause_ms, int64_t limit_ms)
{
    return pause_ms >= SW_MIN(limit_ms / 2, SW_MAX(LONG_PAUSE_MS, limit_ms / 20));
}

static void set_pauses(Swarm__V1__SnapshotStatus *s, const Swarm__V1__Manifest *m, int64_t now_ns)
{
    const int64_t default_ms = sw_setting_value(SW_LABEL_BACKUP_MAX_PAUSE, NULL) / SW_NS_PER_MS;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    s->pause_ms = 0;
    set_text(&s->pause_volume, "");
    for (size_t i = 0; m != NULL && i < m->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *e = m->volumes[i];
        const int64_t limit_ms = e->pause_limit_ms > 0 ? e->pause_limit_ms : default_ms;
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s/%s", e->hostname, e->name);

        /* These have the pause of an earlier backup, or of another volume of their group. */
        if (e->pause_ms <= 0 || e->error[0] != '\0' || e->live || strcmp(e->way, "archive") == 0)
            continue;
        if (e->pause_ms > s->pause_ms) {
            s->pause_ms = e->pause_ms;
            set_text(&s->pause_volume, name);
        }
        if (is_long_pause(e->pause_ms, limit_ms))
            sw_buf_printf(&text, "%s of %s for %.1f s (limit %g s)",
                          text.len == 0 ? "the last backup paused the containers" : ",", name,
                          (double)e->pause_ms / 1000, (double)limit_ms / 1000);
    }
    if (s->long_pause[0] == '\0')
        s->long_pause_ns = now_ns;
    set_text(&s->long_pause, sw_buf_str(&text));
}

static void set_backup(Swarm__V1__SnapshotStatus *s, const struct backup_outcome *o)
{
    set_text(&s->backup_id, o->result->id);
    s->backup_ns = o->started_ns;
    s->duration_ns = SW_MAX(o->ended_ns - o->started_ns, 0);
    set_missing(s, o->result->manifest);
    set_pauses(s, o->result->manifest, o->ended_ns);
    if (s->warning[0] == '\0')
        s->warning_ns = o->ended_ns;
    set_text(&s->warning, o->result->warning);
    set_text(&s->maintenance_error, o->result->maintenance_error);
    s->locked = o->result->locked;
    if (s->maintenance_error[0] == '\0')
        s->maintenance_ns = 0;
    else if (s->maintenance_ns == 0)
        s->maintenance_ns = o->ended_ns;
    if (s->check_due_ns == 0)
        s->check_due_ns = o->ended_ns + BACKUP_CHECK_PERIOD_NS;
}

void backup_record_run(const struct view *v, const struct backup_outcome *o, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotStatus *s = pb_clone(backup_status(v));

    s->ended_ns = o->ended_ns;
    set_text(&s->error, o->error != NULL ? o->error : "");
    if (o->error == NULL) {
        set_backup(s, o);
        replace_volumes(v, o->result->manifest, x);
    }
    if (o->error == NULL && s->missing[0] == '\0') {
        s->failures = 0;
        s->failing_ns = 0;
        s->complete_ns = o->started_ns;
    } else if (s->failures++ == 0) {
        s->failing_ns = o->ended_ns;
    }
    resource_put(x, v, RESOURCE_BACKUP_STATUS, "", s);
}

static void note_restored(Swarm__V1__SnapshotNode *all, const Swarm__V1__RestoredVolume *restored,
                          uint64_t copy_id)
{
    Swarm__V1__SnapshotVolume *volume = NULL;

    for (size_t i = 0; i < all->n_volumes; i++) {
        if (strcmp(all->volumes[i]->name, restored->name) == 0)
            volume = all->volumes[i];
    }
    if (volume == NULL)
        volume = backup_node_add(all, restored->name);
    /* A volume that was restored in place may have a newer backup. */
    if (volume->saved_ns == 0 || (volume->copy_id != 0 && volume->copy_id != copy_id)) {
        volume->saved_ns = restored->saved_ns;
        volume->copy_id = copy_id;
    }
}

void backup_record_restore(const struct view *v, const Swarm__V1__VolumeRestore *r, struct txn *x)
{
    const struct view_node *node = view_node(v, r->node);
    const Swarm__V1__SnapshotNode *stored =
        resource_get(v, RESOURCE_BACKUP_VOLUME, node->o->id, &swarm__v1__snapshot_node__descriptor);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotNode *all =
        stored != NULL ? pb_clone(stored) : pb_new(&swarm__v1__snapshot_node__descriptor);

    /* No backup has a volume of the new name, and one file says nothing about the others. */
    if (r->new_name[0] != '\0' || r->path[0] != '\0' || backup_schedule(v) == NULL)
        return;
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__NodeVolume *reported = local_volume_on(node, r->volumes[i]->name);

        if (reported != NULL && reported->identity != NULL && r->volumes[i]->saved_ns != 0)
            note_restored(all, r->volumes[i], reported->identity->id);
    }
    resource_put(x, v, RESOURCE_BACKUP_VOLUME, node->o->id, all);
}

/* Missed parts are made up for, but all of the data is read only once. */
void backup_record_check(const struct view *v, const struct sw_err *failed, int64_t now_ns,
                         struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotStatus *s = pb_clone(backup_status(v));
    const int64_t oldest_ns = now_ns - (BACKUP_CHECK_PARTS - 1) * BACKUP_CHECK_PERIOD_NS;

    s->check_ns = now_ns;
    if (failed == NULL) {
        s->check_part++;
        s->check_due_ns =
            SW_MAX(SW_MIN(s->check_due_ns != 0 ? s->check_due_ns : s->backup_ns, now_ns),
                   oldest_ns) +
            BACKUP_CHECK_PERIOD_NS;
        s->check_failing_ns = 0;
    } else if (s->check_failing_ns == 0) {
        s->check_failing_ns = now_ns;
    }
    set_text(&s->check_error, s->check_failing_ns != 0 ? failed->msg : "");
    resource_put(x, v, RESOURCE_BACKUP_STATUS, "", s);
}

/* Return: false if the list had no room for all. */
static bool add_strings(size_t *n, char ***list, size_t n_new, char *const *strings)
{
    for (size_t i = 0; i < n_new; i++) {
        if (sw_strs_has(&(struct sw_strs){ .v = *list, .n = *n }, strings[i]))
            continue;
        if (*n == DAMAGE_LIST_MAX)
            return false;
        pb_add(n, list, sw_strdup(strings[i]));
    }
    return true;
}

static void add_damage(Swarm__V1__SnapshotStatus *s, const Swarm__V1__SnapshotDamage *found,
                       int64_t since_ns)
{
    Swarm__V1__SnapshotDamage *d = s->damage;

    if (found == NULL || found->text[0] == '\0')
        return;
    if (d == NULL) {
        d = s->damage = pb_new(&swarm__v1__snapshot_damage__descriptor);
        d->since_ns = since_ns;
        set_text(&d->repair_error, found->repair_error);
    }
    set_text(&d->text, found->text);
    d->needs_repair |= found->needs_repair;
    /* With that many packs, the repair reads all data anyway. */
    (void)add_strings(&d->n_packs, &d->packs, found->n_packs, found->packs);
    if (!add_strings(&d->n_items, &d->items, found->n_items, found->items) || found->truncated)
        d->truncated = true;
    (void)add_strings(&d->n_verify_items, &d->verify_items, found->n_verify_items,
                      found->verify_items);
}

static void remove_strings(size_t *n, char **list, const struct sw_strs *unwanted)
{
    const size_t before = *n;

    *n = 0;
    for (size_t i = 0; i < before; i++) {
        if (sw_strs_has(unwanted, list[i]))
            sw_free(list[i]);
        else
            list[(*n)++] = list[i];
    }
}

/* Return: true if that was the last. */
static bool remove_items(Swarm__V1__SnapshotDamage *d, const struct sw_strs *intact)
{
    const size_t before = d->n_items;

    remove_strings(&d->n_items, d->items, intact);
    remove_strings(&d->n_verify_items, d->verify_items, intact);
    return before > 0 && d->n_items == 0;
}

/* The items that use those packs are not known before the repair. */
static void forget_packs(Swarm__V1__SnapshotDamage *d)
{
    d->truncated |= d->n_packs > 0;
    while (d->n_packs > 0)
        sw_free(d->packs[--d->n_packs]);
}

/* Items that a repair has given up do not call for another one. */
static void set_verification(Swarm__V1__SnapshotStatus *s, const Swarm__V1__SnapshotVerification *o,
                             int64_t now_ns)
{
    bool is_news = s->damage == NULL;

    for (size_t i = 0; !is_news && o->damage != NULL && i < o->damage->n_items; i++)
        is_news = !sw_strs_has(&(struct sw_strs){ .v = s->damage->items, .n = s->damage->n_items },
                               o->damage->items[i]);
    if (is_news)
        add_damage(s, o->damage, now_ns);
    /* "verify" names no packs, and its damage need not be in those that a check has found. */
    if (s->damage != NULL && o->damage != NULL && o->damage->needs_repair)
        forget_packs(s->damage);
    if (s->damage != NULL &&
        remove_items(s->damage, &(struct sw_strs){ .v = o->intact, .n = o->n_intact }) &&
        s->damage->n_packs == 0 && !s->damage->truncated)
        pb_free(sw_steal(s->damage));
    pb_free(s->verification);
    s->verification = pb_new(&swarm__v1__snapshot_verification__descriptor);
    s->verification->ended_ns = now_ns;
    set_text(&s->verification->backup_id, o->backup_id);
    set_text(&s->verification->result, o->result);
}

/* "verify" runs beside other jobs. What it has found since a job started is missing from that job's report,
 * although it is not repaired. */
static void replace_damage(Swarm__V1__SnapshotStatus *s, const Swarm__V1__SnapshotDamage *reported,
                           const Swarm__V1__SnapshotDamage *known, int64_t now_ns)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotDamage *old = sw_steal(s->damage);
    Swarm__V1__SnapshotDamage since = SWARM__V1__SNAPSHOT_DAMAGE__INIT;

    add_damage(s, reported, old != NULL ? old->since_ns : now_ns);
    if (old != NULL && known != NULL)
        remove_strings(&old->n_verify_items, old->verify_items,
                       &(struct sw_strs){ .v = known->verify_items, .n = known->n_verify_items });
    if (old == NULL || old->n_verify_items == 0)
        return;
    since.text = old->text;
    since.needs_repair = old->needs_repair;
    since.items = since.verify_items = old->verify_items;
    since.n_items = since.n_verify_items = old->n_verify_items;
    add_damage(s, &since, old->since_ns);
    if (s->damage != NULL && since.needs_repair)
        forget_packs(s->damage);
}

bool backup_record_report(const struct view *v, const Swarm__V1__BackupReport *report,
                          const Swarm__V1__SnapshotDamage *known, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotStatus *s = pb_clone(backup_status(v));

    if (report->damage != NULL)
        replace_damage(s, report->damage, known, now_ns);
    if (report->verification != NULL)
        set_verification(s, report->verification, now_ns);
    if (report->retention != NULL) {
        const Swarm__V1__SnapshotRetention *r = report->retention;

        pb_free(s->retention);
        s->retention = r->append_only || r->n_last_copies > 0 ? pb_clone(r) : NULL;
    }
    if (pb_equal(s, backup_status(v)))
        return false;
    resource_put(x, v, RESOURCE_BACKUP_STATUS, "", s);
    return true;
}

static void delete_all(const struct view *v, enum resource_type type, struct txn *x)
{
    resource_each(r, v, type)
    {
        resource_delete(x, r);
    }
}

void backup_record_schedule(const struct view *v, const Swarm__V1__SnapshotSchedule *s,
                            const Swarm__V1__Manifest *survey, struct txn *x)
{
    resource_put(x, v, RESOURCE_BACKUP_SCHEDULE, "", s);
    if (!backup_same_repository(backup_schedule(v), s)) {
        delete_all(v, RESOURCE_BACKUP_STATUS, x);
        replace_volumes(v, survey, x);
    }
}

int backup_check_new_key(const struct view *v, struct sw_err *err)
{
    /* It has been given the old password, and may already have deleted the volume's files. */
    if (volume_restore_next(v) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the key cannot be replaced while a volume is being restored: see "
                          "\"swarm volume restores\"");
    return 0;
}

int backup_record_new_key(const struct view *v, const Swarm__V1__SnapshotSchedule *s, struct txn *x,
                          struct sw_err *err)
{
    if (backup_check_new_key(v, err) < 0)
        return err->code;
    resource_put(x, v, RESOURCE_BACKUP_SCHEDULE, "", s);
    return 0;
}

void backup_record_removal(const struct view *v, struct txn *x)
{
    replace_volumes(v, NULL, x);
    delete_all(v, RESOURCE_BACKUP_STATUS, x);
    delete_all(v, RESOURCE_BACKUP_SCHEDULE, x);
}

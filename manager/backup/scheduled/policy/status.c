/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/policy/status.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/rules/calendar/schedule.h"
#include "common/rules/service/backup.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

#define MINUTE_NS        (60 * SW_NS_PER_S)
#define HOUR_NS          (60 * MINUTE_NS)
#define RETRY_DOUBLINGS  6u /* from one minute to about an hour */
#define RETRY_PARTIAL_NS (15 * MINUTE_NS)

const Swarm__V1__SnapshotStatus *backup_status(const struct view *v)
{
    static const Swarm__V1__SnapshotStatus empty = SWARM__V1__SNAPSHOT_STATUS__INIT;
    const Swarm__V1__SnapshotStatus *s =
        resource_get(v, RESOURCE_BACKUP_STATUS, "", &swarm__v1__snapshot_status__descriptor);

    return s != NULL ? s : &empty;
}

bool backup_changed(const struct view_change *c)
{
    return resource_changed(c, RESOURCE_BACKUP_SCHEDULE) != NULL ||
           resource_changed(c, RESOURCE_BACKUP_STATUS) != NULL || holds_changed(c);
}

static int64_t next_firing_ns(const Swarm__V1__SnapshotSchedule *s, int64_t after_ns)
{
    static const struct sw_zone utc;
    struct sw_schedule cron;
    struct sw_err ignored;

    /* The syntax of a later release must not stop the backups after a downgrade. */
    if (sw_schedule_parse(s->cron, &cron, &ignored) < 0)
        return after_ns + 24 * HOUR_NS;
    return sw_schedule_next(&cron, &utc, after_ns / SW_NS_PER_S) * SW_NS_PER_S;
}

int64_t backup_due_ns(const struct view *v, int64_t now_ns)
{
    const Swarm__V1__SnapshotSchedule *s = backup_schedule(v);
    const Swarm__V1__SnapshotStatus *last = backup_status(v);
    int64_t after_ns, due_ns;

    if (s == NULL || s->suspended || holds_is_held(v, HOLD_BACKUPS))
        return 0;
    /* A time from a clock that was far ahead must not postpone the backups until then. */
    after_ns = SW_MAX(last->ended_ns, s->since_ns <= now_ns + HOUR_NS ? s->since_ns : 0);
    if (after_ns == 0 || after_ns > now_ns + HOUR_NS)
        return now_ns;
    due_ns = next_firing_ns(s, after_ns);
    if (last->error[0] != '\0')
        return SW_MIN(due_ns,
                      after_ns + (MINUTE_NS << SW_MIN(last->failures - 1, RETRY_DOUBLINGS)));
    /* One retry covers a reboot. More would pause every database again while one node stays down. */
    return last->failures == 1 ? SW_MIN(due_ns, after_ns + RETRY_PARTIAL_NS) : due_ns;
}

int64_t backup_late_ns(const struct view *v, int64_t now_ns)
{
    int64_t due_ns = backup_due_ns(v, now_ns);
    int64_t next_ns, period_ns;

    if (due_ns == 0)
        return 0;
    next_ns = next_firing_ns(backup_schedule(v), due_ns);
    period_ns = next_firing_ns(backup_schedule(v), next_ns) - next_ns;
    return due_ns + 2 * backup_status(v)->duration_ns +
           SW_MIN(SW_MAX(period_ns, MINUTE_NS / 2), HOUR_NS);
}

int64_t backup_check_due_ns(const struct view *v, int64_t now_ns)
{
    const Swarm__V1__SnapshotStatus *s = backup_status(v);
    int64_t due_ns = s->check_due_ns != 0 ? s->check_due_ns : s->backup_ns + BACKUP_CHECK_PERIOD_NS;

    if (s->backup_ns == 0 || backup_due_ns(v, now_ns) == 0)
        return 0;
    if (s->check_error[0] != '\0')
        due_ns = s->check_ns + HOUR_NS;
    return due_ns > now_ns + 2 * BACKUP_CHECK_PERIOD_NS ? now_ns : due_ns;
}

int64_t backup_damage(const Swarm__V1__SnapshotStatus *status, struct sw_buf *text)
{
    const Swarm__V1__SnapshotDamage *d = status->damage;

    if (d == NULL)
        return 0;
    sw_buf_puts(text, d->text);
    if (d->truncated)
        sw_buf_puts(text, "; \"swarm snapshot ls\" cannot mark all damaged backups");
    if (d->needs_repair && d->repair_error[0] != '\0')
        sw_buf_printf(text, "; new backups may be damaged too, because the repair failed: %s",
                      d->repair_error);
    else if (d->needs_repair)
        sw_buf_puts(text, "; the next backup repairs the repository");
    return d->since_ns;
}

/* The lock of a failed leader expires after 30 minutes, and needs nobody's attention. Nor does a check
 * that succeeds when it is repeated. */
static int64_t maintenance_failure(const Swarm__V1__SnapshotStatus *status, struct sw_buf *text)
{
    if (status->maintenance_error[0] != '\0' &&
        (!status->locked || status->ended_ns - status->maintenance_ns >= HOUR_NS)) {
        sw_buf_printf(text,
                      "backup %s was written, but checking and pruning the repository failed: %s",
                      status->backup_id, status->maintenance_error);
        return status->maintenance_ns;
    }
    if (status->check_error[0] == '\0' || status->check_ns == status->check_failing_ns)
        return 0;
    sw_buf_printf(text, "the daily check cannot read the repository: %s", status->check_error);
    return status->check_failing_ns;
}

int64_t backup_failure(const Swarm__V1__SnapshotStatus *status, struct sw_buf *text)
{
    int64_t since_ns;

    if (status->error[0] != '\0') {
        sw_buf_printf(text, "the last backup failed: %s", status->error);
        return status->failing_ns;
    }
    if (status->missing[0] != '\0') {
        sw_buf_printf(text, "backup %s is partial: %s", status->backup_id, status->missing);
        return status->failing_ns;
    }
    since_ns =
        status->damage != NULL ? backup_damage(status, text) : maintenance_failure(status, text);
    if (since_ns != 0 || status->warning[0] == '\0')
        return since_ns;
    sw_buf_printf(text, "backup %s was written, but on %s", status->backup_id, status->warning);
    return status->warning_ns;
}

int64_t backup_problem(const struct view *v, int64_t now_ns, struct sw_buf *text)
{
    int64_t late_ns = backup_late_ns(v, now_ns);
    int64_t since_ns = late_ns != 0 ? backup_failure(backup_status(v), text) : 0;
    char due[SW_RFC3339_MAX];

    if (since_ns != 0 || late_ns == 0 || now_ns < late_ns)
        return since_ns;
    sw_rfc3339(backup_due_ns(v, now_ns), due);
    sw_buf_printf(text, "the backup is late: it was due at %s and has not finished", due);
    return late_ns;
}

Swarm__V1__SnapshotVolume *backup_node_add(Swarm__V1__SnapshotNode *node, const char *name)
{
    Swarm__V1__SnapshotVolume *volume = pb_new(&swarm__v1__snapshot_volume__descriptor);

    pb_set_string(&volume->name, name);
    pb_add(&node->n_volumes, &node->volumes, volume);
    return volume;
}

static const Swarm__V1__SnapshotNode *stored_volumes(const struct view *v, const char *node_id)
{
    return resource_get(v, RESOURCE_BACKUP_VOLUME, node_id, &swarm__v1__snapshot_node__descriptor);
}

/* A move keeps the volume's identity. Return: 0 if no node had it at the last backup. */
static int64_t saved_before_move_ns(const struct view *v, const Swarm__V1__NodeVolume *moved)
{
    int64_t saved_ns = 0;

    resource_each(r, v, RESOURCE_BACKUP_VOLUME)
    {
        const Swarm__V1__SnapshotNode *node = stored_volumes(v, r->name);

        for (size_t i = 0; node != NULL && i < node->n_volumes; i++) {
            if (node->volumes[i]->copy_id == moved->identity->id &&
                strcmp(node->volumes[i]->name, moved->name) == 0)
                saved_ns = SW_MAX(saved_ns, node->volumes[i]->saved_ns);
        }
    }
    return saved_ns;
}

/* Nodes do not report replicated volumes, and one without a copy_id may not have been reported yet.
 * An error stays, because it explains why the last backup is partial. */
static bool may_drop(const struct view *v, const struct view_node *node,
                     const Swarm__V1__SnapshotVolume *volume)
{
    return (volume->copy_id != 0 || sw_backup_is_replaced(volume->name)) &&
           volume->error[0] == '\0' && local_volume_list_is_complete(node) &&
           resource_find(v, RESOURCE_REPLICATED_VOLUME, volume->name) == NULL;
}

static void drop_unreported(const struct view *v, const struct view_node *node,
                            Swarm__V1__SnapshotNode *all)
{
    const Swarm__V1__NodeDescription *d = node->n->description;
    SW_CLEANUP(sw_map_fini) struct sw_map reported = { 0 };
    size_t n = 0;

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++)
        sw_strmap_set(&reported, d->volumes[i]->name, d->volumes[i]);
    for (size_t i = 0; i < all->n_volumes; i++) {
        if (sw_strmap_get(&reported, all->volumes[i]->name) == NULL &&
            may_drop(v, node, all->volumes[i]))
            pb_free(all->volumes[i]);
        else
            all->volumes[n++] = all->volumes[i];
    }
    all->n_volumes = n;
}

Swarm__V1__SnapshotNode *backup_node_volumes(const struct view *v, const struct view_node *node)
{
    const Swarm__V1__SnapshotNode *stored = stored_volumes(v, node->o->id);
    const Swarm__V1__NodeDescription *d = backup_schedule(v) != NULL ? node->n->description : NULL;
    Swarm__V1__SnapshotNode *all =
        stored != NULL ? pb_clone(stored) : pb_new(&swarm__v1__snapshot_node__descriptor);
    SW_CLEANUP(sw_map_fini) struct sw_map by_name = { 0 };

    drop_unreported(v, node, all);
    for (size_t i = 0; i < all->n_volumes; i++)
        sw_strmap_set(&by_name, all->volumes[i]->name, all->volumes[i]);
    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        const Swarm__V1__NodeVolume *reported = d->volumes[i];
        Swarm__V1__SnapshotVolume *volume = sw_strmap_get(&by_name, reported->name);

        if (volume == NULL) {
            volume = backup_node_add(all, reported->name);
            sw_strmap_set(&by_name, volume->name, volume);
            if (reported->driver[0] != '\0')
                pb_set_string(&volume->excluded, "it belongs to a volume plugin");
            else if (reported->mounted)
                pb_set_string(&volume->excluded, "its driver options mount other storage");
            else if (sw_backup_is_replaced(reported->name)) /* nodes do not report labels */
                pb_set_string(&volume->excluded, SW_BACKUP_REPLACED_REASON);
        } else if (volume->copy_id != 0 && reported->identity != NULL &&
                   reported->identity->id != volume->copy_id) {
            volume->saved_ns = 0; /* the backup is of an earlier volume with this name */
        }
        if (volume->saved_ns == 0 && volume->excluded[0] == '\0' && reported->identity != NULL &&
            reported->identity->move != 0)
            volume->saved_ns = saved_before_move_ns(v, reported);
    }
    return all;
}

/* SPDX-License-Identifier: Apache-2.0
 * describe.c - says in the record why a volume is unavailable or has one copy. Reports are only in the
 * leader's memory, but every manager shows problems. */
#include "common/rules/task_status.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define FULL_PERCENT     90
#define NOT_FULL_PERCENT 85

struct side {
    const char *hostname;
    const struct view_node *node;
    const Swarm__V1__ReplicaReport *copy;
    Swarm__V1__ReplicaReport__Status status;
    bool has_reported;
    bool is_diverged;
};

static const char *hostname_of(const struct view *v, const Swarm__V1__ReplicatedVolume *before,
                               uint64_t node)
{
    if (node == 0)
        return "";
    if (view_node(v, node) != NULL)
        return view_node_name(view_node(v, node));
    if (node == before->config->primary)
        return before->primary_hostname;
    return node == before->config->standby ? before->standby_hostname : "an unknown node";
}

void describe_hostnames(const struct view *v, Swarm__V1__ReplicatedVolume *record,
                        const Swarm__V1__ReplicatedVolume *before)
{
    pb_set_string(&record->primary_hostname, hostname_of(v, before, record->config->primary));
    pb_set_string(&record->standby_hostname, hostname_of(v, before, record->config->standby));
}

static struct side side_of(const struct review *w, uint64_t node, const char *hostname)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, w->record->id);

    return (struct side){ hostname,
                          view_node(w->r->view, node),
                          copy,
                          replica_is_rolled_back(w->record->config, copy)
                              ? REPLICA_STATUS(SET_BACK)
                              : replica_status(w->record->config, copy),
                          replicator_reports(w->r, node) != NULL,
                          replica_is_diverged(w->record->config, copy) };
}

static bool has_image(const struct side *s)
{
    return s->copy != nullptr && s->copy->image_bytes != 0;
}

/* Return: true if something is wrong with @s, which is then appended to @out. */
static bool add_fault(const struct side *s, struct sw_buf *out)
{
    const char *separator = out->len > 0 ? "; " : "";

    if (s->hostname[0] == '\0')
        return false;
    if (volume_node_is_down(s->node))
        sw_buf_printf(out, "%s%s %s", separator, s->hostname,
                      s->node != NULL ? "is down" : "was removed");
    else if (s->is_diverged)
        sw_buf_printf(out, "%s%s has a diverged copy", separator, s->hostname);
    else if (s->copy != NULL && s->copy->disk_hangs)
        sw_buf_printf(out, "%sthe disk of %s does not answer", separator, s->hostname);
    else if (s->status == REPLICA_STATUS(SET_BACK))
        sw_buf_printf(out, "%sthe disk of %s has gone back in time", separator, s->hostname);
    else if (s->status == REPLICA_STATUS(UNUSABLE))
        sw_buf_printf(out, "%sthe copy on %s is missing or incomplete", separator, s->hostname);
    else if (s->status == REPLICA_STATUS(DETACHED))
        sw_buf_printf(out, "%s%s was restarted or its disk has failed", separator, s->hostname);
    else if (s->status == REPLICA_STATUS(WORKING) && s->copy != NULL && s->copy->error[0] != '\0')
        sw_buf_printf(out, "%s%s: %s", separator, s->hostname, s->copy->error);
    else
        return false;
    return true;
}

/* Return: the code for the text, if one was appended. */
static enum sw_task_reason explain_unavailable(const struct review *w, const struct side *primary,
                                               const struct side *standby, struct sw_buf *out)
{
    Swarm__V1__ReplicaConfig__State state = w->record->config->state;
    enum sw_task_reason reason = SW_REASON_REPLICA_UNAVAILABLE;
    bool has_fault;

    if (state == REPLICA_STATE(PENDING) && w->why.len > 0) {
        if (!w->record->from_local && choose_none_is_supported(w)) {
            reason = SW_REASON_REPLICA_UNSUPPORTED;
            sw_buf_puts(out, SW_TASK_REPLICA_UNSUPPORTED);
        }
        sw_buf_puts(out, sw_buf_str(&w->why));
    } else if (state <= REPLICA_STATE(CREATING)) {
        reason = SW_REASON_REPLICA_PLANNED;
        sw_buf_puts(out, SW_TASK_REPLICA_CREATING);
    } else if (!replicated_volume_is_confirmed(w->r->view, w->record)) {
        if (has_image(primary) && (state == REPLICA_STATE(SINGLE) || has_image(standby)) &&
            w->why.len > 0)
            sw_buf_puts(out, sw_buf_str(&w->why));
        else
            sw_buf_printf(out, "the swarm was restored, and %s has not reported its copy since",
                          (has_image(primary) ? standby : primary)->hostname);
    } else if (state == REPLICA_STATE(RECOVERING)) {
        const bool compared = primary->status == REPLICA_STATUS(EXAMINED) &&
                              standby->status == REPLICA_STATUS(EXAMINED);

        sw_buf_printf(out, "%s and %s %s", primary->hostname, standby->hostname,
                      compared ? "have compared their copies, and one must be promoted"
                               : "must compare their copies");
    } else if (w->record->damaged) {
        sw_buf_puts(out, w->record->repair != 0
                             ? "its file system is damaged, and is being repaired"
                             : "its file system is damaged");
    } else if (w->record->remounting && !volume_node_is_down(primary->node)) {
        sw_buf_puts(out, "its file system has had an error, and is being checked");
        if (primary->copy != NULL && primary->copy->in_use)
            return reason;
    } else if (state == REPLICA_STATE(SWITCHING)) {
        reason = SW_REASON_REPLICA_PLANNED;
        sw_buf_printf(out, SW_TASK_REPLICA_PLANNED "moved to %s", standby->hostname);
    } else if (w->record->to_local != 0) {
        reason = SW_REASON_REPLICA_PLANNED;
        sw_buf_puts(out, SW_TASK_REPLICA_PLANNED "converted to a local volume");
    } else {
        /* An error does not keep tasks from a file system that is mounted. */
        bool mounted = !volume_node_is_down(primary->node) && primary->copy != NULL &&
                       primary->copy->total_bytes != 0 && !primary->copy->disk_hangs &&
                       primary->status == REPLICA_STATUS(WORKING);

        if (mounted || !add_fault(primary, out))
            return reason;
        if (state != REPLICA_STATE(PROTECTED) || (replica_in_effect(w->record->config).doubted &&
                                                  standby->status != REPLICA_STATUS(SET_BACK)))
            sw_buf_puts(out, ", and no other copy is known to be current");
        else
            (void)add_fault(standby, out);
        return reason;
    }
    has_fault = add_fault(primary, out);
    has_fault |= add_fault(standby, out);
    return reason == SW_REASON_REPLICA_PLANNED && has_fault ? SW_REASON_REPLICA_STALLED : reason;
}

static void explain_degraded(const struct review *w, const struct side *primary,
                             const struct side *standby, struct sw_buf *out)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    if (c->state <= REPLICA_STATE(CREATING))
        return;
    if (c->standby == 0)
        sw_buf_puts(out, "it has no standby");
    if (c->standby == 0 || add_fault(standby, out)) {
        if (w->why.len > 0)
            sw_buf_printf(out, "; %s", sw_buf_str(&w->why));
    } else if (c->state == REPLICA_STATE(SINGLE) || c->state == REPLICA_STATE(SYNCING)) {
        sw_buf_printf(out, "%s is not synchronized yet", standby->hostname);
    } else if (!replicated_volume_is_paired(w->record) || volume_node_is_down(primary->node) ||
               primary->status > REPLICA_STATUS(READY) || standby->status > REPLICA_STATUS(READY)) {
        sw_buf_printf(out, "%s and %s are not connected", primary->hostname, standby->hostname);
    }
}

static void set_since(const struct review *w, uint64_t *since_ns, bool condition)
{
    if (!condition)
        *since_ns = 0;
    else if (*since_ns == 0)
        *since_ns = (uint64_t)w->r->now_ns;
}

/* A new leader keeps what its predecessor knew until the primary has reported. */
static void describe_file_system(struct review *w, const struct side *primary)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaReport *copy = primary->copy;

    if (copy == NULL)
        return;
    record->damaged = copy->damaged && !volume_node_is_down(primary->node);
    record->remounting &= copy->fs_error || (copy->total_bytes == 0 && !copy->damaged);
    if (copy->total_bytes != 0)
        set_since(w, &record->nearly_full_ns,
                  SW_MAX(copy->used_bytes * 100 / copy->total_bytes, copy->inodes_percent) >=
                      (record->nearly_full_ns != 0 ? NOT_FULL_PERCENT : FULL_PERCENT));
}

static bool stays_for_reboot(const struct review *w, const struct view_node *primary)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    const char *name;

    return primary != NULL && node_reboot_is_planned(primary->n) && w->record->move_to == 0 &&
           (c->standby == 0 || !choose_allows(w, c->standby) ||
            choose_local_data(w, &name) == c->primary);
}

void describe_volume(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    const struct side primary = side_of(w, record->config->primary, record->primary_hostname);
    const struct side standby = side_of(w, record->config->standby, record->standby_hostname);
    const Swarm__V1__ReplicaReport *copy = primary.copy;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    enum sw_task_reason reason;

    describe_file_system(w, &primary);
    growth_describe(w);
    reason = explain_unavailable(w, &primary, &standby, &text);
    /* A new leader keeps what its predecessor knew until the primary has reported. */
    if (text.len > 0 || primary.has_reported) {
        pb_set_string(&record->unavailable, sw_buf_str(&text));
        record->unavailable_reason = text.len > 0 ? reason : SW_REASON_NONE;
    }
    sw_buf_clear(&text);
    explain_degraded(w, &primary, &standby, &text);
    pb_set_string(&record->degraded, sw_buf_str(&text));
    record->frozen = copy != NULL && copy->frozen && !volume_node_is_down(primary.node);
    set_since(w, &record->drain_blocked_ns,
              node_is_drained(view_node_msg(primary.node)) && !volume_node_is_down(primary.node) &&
                  record->move_to == 0);
    record->stays_for_reboot = stays_for_reboot(w, primary.node);
    record->diverged_node = divergence_find(w);
    set_since(w, &record->diverged_ns, record->diverged_node != 0);
    set_since(w, &record->degraded_ns, text.len > 0);
    set_since(w, &record->unavailable_ns, record->unavailable[0] != '\0' || record->frozen);
    record->pinned = replicated_volume_is_paired(record) &&
                     (plan_separate_member(w) != NULL ||
                      (record->move_to == 0 && (!choose_allows(w, record->config->standby) ||
                                                choose_pinning_data(w) != NULL)));
    set_since(w, &record->no_failover_ns, replicated_volume_may_not_fail_over(w->r->view, record));
    advice_update(w);
}

/* SPDX-License-Identifier: Apache-2.0
 * upkeep.c - when the copies of a volume are compared, what a comparison has found, and the requests to
 * compare the copies or to repair the file system. */
#include "manager/storage/replication/loop.h"
#include "proto/replica_config.h"

#define INTERVAL_NS (REPLICATED_COMPARE_S * SW_NS_PER_S)
/* A page that has changed while it was written is dirty, and Linux writes it again within 35 s. */
#define SAMPLES_NS    (40 * SW_NS_PER_S)
#define NO_SAMPLES_NS (120 * SW_NS_PER_S)
#define BLOCK_BYTES   4096
#define BUSY_S        3 /* a running comparison is examined every second */

/* ---- starting a comparison ---- */

static uintptr_t now_s(const struct replicator *r)
{
    return (uintptr_t)(r->now_ns / SW_NS_PER_S);
}

static bool is_comparing(const struct replicator *r, uint64_t node)
{
    const uintptr_t last_s = (uintptr_t)sw_map_get(&r->comparing, node);

    return last_s != 0 && now_s(r) < last_s + BUSY_S;
}

static void note_comparing(struct review *w)
{
    void *second = (void *)SW_MAX(now_s(w->r), (uintptr_t)1);

    sw_map_set(&w->r->comparing, w->record->config->primary, second);
    sw_map_set(&w->r->comparing, w->record->config->standby, second);
    w->unsettled = true;
}

static bool was_compared_recently(const struct review *w)
{
    return w->record->verified_ns != 0 &&
           w->r->now_ns < (int64_t)w->record->verified_ns + INTERVAL_NS;
}

/* A node has one scheduled comparison at a time. */
static bool is_due(struct review *w)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    if (was_compared_recently(w))
        return false;
    w->unsettled = true;
    return !is_comparing(w->r, c->primary) && !is_comparing(w->r, c->standby);
}

/* ---- its result ---- */

/* A block that either node has seen change was written to both since.
 * Return: how many of the marked blocks may differ. */
static uint64_t count_differing(const struct replica_input *in, bool *sampled)
{
    const size_t n = in->primary->n_samples;
    uint64_t differing = 0;

    *sampled = n != 0 && n == in->primary->marked_blocks && in->standby != NULL &&
               in->standby->n_samples == n;
    if (!*sampled)
        return SW_MAX(in->primary->marked_blocks, (uint64_t)1);
    for (size_t i = 0; i < n; i++)
        differing += in->primary->samples[i] != 0 && in->standby->samples[i] != 0 &&
                     in->primary->samples[i] != in->standby->samples[i];
    return differing;
}

static void record_difference(struct review *w, uint64_t keep, uint64_t blocks)
{
    if (w->record->kept != keep)
        w->record->differing_blocks += blocks;
    w->record->kept = keep;
    w->record->differing_ns = (uint64_t)w->r->now_ns;
}

static void judge(struct review *w, uint64_t keep, int64_t waited_ns, struct replica_input *in)
{
    const Swarm__V1__ReplicaReports *standby = replicator_reports(w->r, w->record->config->standby);
    bool sampled;
    const uint64_t differing = count_differing(in, &sampled);

    if (w->record->kept != keep) {
        in->only_written = in->may_repair = differing == 0;
        if (in->only_written || (differing <= REPLICA_SAMPLES_MAX &&
                                 waited_ns < (sampled ? SAMPLES_NS : NO_SAMPLES_NS)))
            return;
        record_difference(w, keep, differing);
    }
    in->may_repair =
        standby != NULL && standby->free_bytes / BLOCK_BYTES >= in->primary->marked_blocks;
}

void upkeep_plan(struct review *w, struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(w->record->config);
    const bool has_marks =
        c.keep != 0 && in->primary != NULL && replica_is_compared(&c, in->primary);
    const int64_t waited_ns = plan_duration(w, &w->volume->sampled_ns, has_marks);

    if (in->primary_down || (in->primary != NULL && (in->primary->repaired == w->record->repair ||
                                                     !in->primary->mount_fails)))
        w->record->repair = 0;
    /* The marks of a comparison that has ended were already judged. */
    if (c.state == REPLICA_STATE(SINGLE) && in->standby != NULL &&
        in->standby->marked_blocks != 0) {
        in->wants_verify = w->record->verify_requested || !c.proven || !was_compared_recently(w);
        w->volume->marked_blocks = in->standby->marked_blocks;
    }
    if (!replicated_volume_is_paired(w->record))
        return;
    if (in->primary != NULL && in->primary->marked_blocks != 0)
        w->volume->marked_blocks = in->primary->marked_blocks;
    if (c.verify != 0)
        note_comparing(w);
    else if (replica_both_reported(in))
        in->wants_verify = w->record->verify_requested || is_due(w);
    if (has_marks)
        judge(w, c.keep, waited_ns, in);
}

void upkeep_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before)
{
    const Swarm__V1__ReplicaConfig was = replica_in_effect(before);
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    const bool has_ended = c->verify == 0 && c->state == REPLICA_STATE(PROTECTED) &&
                           replica_is_compared(before, review_reports(w).primary);

    if (c->verify != 0)
        note_comparing(w);
    /* Also if the connection has ended the comparison, the marked blocks are overwritten. */
    if ((was.verify != 0 || was.keep == 0) && c->verify == 0 && c->keep != 0)
        record_difference(w, c->keep, SW_MAX(w->volume->marked_blocks, (uint64_t)1));
    if (has_ended || before->state == REPLICA_STATE(CREATING)) {
        w->record->verified_ns = (uint64_t)w->r->now_ns;
        w->record->verify_requested = false;
    }
}

/* ---- requests ---- */

int upkeep_verify(struct review *w, struct sw_err *err)
{
    Swarm__V1__ReplicatedVolume *record = w->record;

    if (!replicated_volume_is_paired(record) || record->degraded[0] != '\0' ||
        record->unavailable[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s does not have two working copies: %s",
                          w->volume->name,
                          record->unavailable[0] != '\0' ? record->unavailable : record->degraded);
    record->verify_requested = true;
    return 0;
}

int upkeep_discard(struct review *w, struct sw_err *err)
{
    if (replica_in_effect(w->record->config).keep != 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s has differences that are not repaired yet", w->volume->name);
    w->record->discarded = w->record->kept;
    w->record->differing_blocks = 0;
    return 0;
}

int upkeep_repair(struct review *w, struct sw_err *err)
{
    const Swarm__V1__ReplicaReport *copy = review_reports(w).primary;
    Swarm__V1__ReplicatedVolume *record = w->record;

    if (copy == NULL || !choose_is_ready(w->r->view, record->config->primary))
        return sw_err_set(err, SW_E_PRECONDITION, "the primary of volume %s is not ready",
                          w->volume->name);
    if (!copy->mount_fails)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "no damage of the file system of volume %s is known", w->volume->name);
    if (record->repair == 0)
        record->repair = SW_MAX((uint64_t)w->r->now_ns, copy->repaired + 1);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/raft.h"

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/metrics/text.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"

static const struct sw_metric has_leader = { "swarm_raft_has_leader", SW_METRIC_GAUGE,
                                             "1 if this manager knows a leader." };
static const struct sw_metric term = { "swarm_raft_term", SW_METRIC_GAUGE,
                                       "The current term, which grows with each election." };
static const struct sw_metric commit_index = { "swarm_raft_commit_index", SW_METRIC_GAUGE,
                                               "The last log entry known to be committed." };
static const struct sw_metric applied_index = { "swarm_raft_applied_index", SW_METRIC_GAUGE,
                                                "The last log entry applied to the store." };
static const struct sw_metric voters = { "swarm_raft_voters", SW_METRIC_GAUGE,
                                         "Managers whose vote counts." };
static const struct sw_metric election_timeout = {
    "swarm_raft_election_timeout_seconds", SW_METRIC_GAUGE,
    "The current election timeout, which grows with measured delays."
};
static const struct sw_metric reachable = {
    "swarm_raft_member_reachable", SW_METRIC_GAUGE,
    "1 if the leader has heard from the manager within an election timeout."
};
static const struct sw_metric lag = {
    "swarm_raft_member_lag_entries", SW_METRIC_GAUGE,
    "Committed log entries that the manager is not known to have."
};

static void write_member(struct sw_buf *out, const struct sw_metric *metric, const struct view *v,
                         uint64_t raft_id, uint64_t value)
{
    sw_list_each(l, view_managers(v))
    {
        const struct view_node *n = sw_list_entry(l, struct view_node, of_managers);

        if (n->n->manager != NULL && n->n->manager->raft_id == raft_id)
            sw_metric_sample(
                out, metric,
                SW_METRIC_LABELS({ "node", node_hostname(n->n) }, { "node_id", n->o->id }), value);
    }
}

static void write_members(struct sw_buf *out, const struct consensus *c, const struct view *v,
                          uint64_t committed)
{
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n = consensus_members(c, members, CONSENSUS_MEMBERS_MAX);
    const struct consensus_member *end = members + SW_MIN(n, (size_t)CONSENSUS_MEMBERS_MAX);

    sw_metric_header(out, &reachable);
    for (const struct consensus_member *m = members; m < end; m++)
        write_member(out, &reachable, v, m->member, m->self || m->reachable);
    sw_metric_header(out, &lag);
    for (const struct consensus_member *m = members; m < end; m++)
        write_member(out, &lag, v, m->member,
                     m->self || m->match_index > committed ? 0 : committed - m->match_index);
}

void metrics_write_raft(struct sw_buf *out, const struct consensus *c, const struct view *v,
                        bool leading)
{
    struct consensus_status s;

    consensus_status(c, &s);
    sw_metric_single(out, &has_leader, s.leader != 0);
    sw_metric_single(out, &term, s.term);
    sw_metric_single(out, &commit_index, s.commit_index);
    sw_metric_single(out, &applied_index, s.applied_index);
    sw_metric_single(out, &voters, s.n_voters);
    sw_metric_single_nano(out, &election_timeout, s.election_ms * SW_NS_PER_MS);
    if (leading)
        write_members(out, c, v, s.commit_index);
}

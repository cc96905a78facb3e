/* SPDX-License-Identifier: Apache-2.0
 * failure.c - decide when the leader has failed.
 *
 * The election timeout is the configured one plus a multiple of the delays that were measured
 * recently: late ticks of this process, late messages, disk writes and the round-trip time. Time
 * during which this process was stalled does not count as silence of the others.
 *
 * A follower also uses what TCP reveals about a silent leader:
 *
 * - Its port refuses connections: the process is gone. The election starts at once.
 * - Its kernel does not acknowledge a probe: the machine or the link is gone. The election starts
 *   after about four heartbeats.
 * - Its kernel acknowledges the probe: the process is only slow. It gets one more timeout.
 *
 * A wrong conclusion of one follower does no harm, because a quorum must agree in the pre-vote.
 *
 * The timeout grows by three times the delay, twice the disk latency and twice the round-trip
 * time. The delay is the recent peak of how late the ticks and messages were. Peaks are halved
 * every 18 s. */
#include <inttypes.h>

#include "common/log/log.h"
#include "manager/state/consensus/core.h"

#define SAMPLE_MAX_MS 1000u
#define DECAY         (1.0 - 1.0 / 256) /* per tick; halves a peak in 177 ticks */
#define ACK_SLACK_MS  20u               /* the kernel counts in jiffies */
#define RECENT_MS     10000u

static bool is_adaptive(const struct consensus *c)
{
    return c->o.election_max_ms > c->o.election_ms;
}

static void add_sample(double *peak_ms, uint64_t ms)
{
    *peak_ms = SW_MAX(*peak_ms, (double)SW_MIN(ms, (uint64_t)SAMPLE_MAX_MS));
}

static uint64_t leader_of(const struct consensus *c)
{
    return c->raft.state == RAFT_FOLLOWER ? c->raft.follower_state.current_leader.id : 0;
}

static bool tcp_info(struct consensus *c, uint64_t member, struct consensus_tcp_info *out)
{
    const struct consensus_transport *t = &c->o.transport;

    return t->tcp_info != NULL && t->tcp_info(t->arg, member, out);
}

/* ---- measurements ---------------------------------------------------------------------------- */

void cons_failure_on_write(struct consensus *c, uint64_t started_ms)
{
    add_sample(&c->failure.disk_ms, cons_now(c) - started_ms);
}

void cons_failure_on_message(struct consensus *c, const struct raft_message *m)
{
    struct cons_failure *f = &c->failure;
    uint64_t gap_ms = cons_now(c) - f->heard_ms;
    uint64_t usual_ms = 2 * (uint64_t)c->o.heartbeat_ms; /* an append can delay a heartbeat */
    uint64_t term;

    if (m->type == RAFT_IO_TIMEOUT_NOW)
        f->handed_over_by = m->server_id;
    if (m->type == RAFT_IO_APPEND_ENTRIES)
        term = m->append_entries.term;
    else if (m->type == RAFT_IO_APPEND_ENTRIES_RESULT && c->raft.state == RAFT_LEADER)
        term = m->append_entries_result.term;
    else
        return;
    if (term < c->raft.current_term)
        return;
    /* A much longer gap was an outage, and says nothing about delays. */
    if (term == f->heard_term && gap_ms > usual_ms && gap_ms < 3ull * c->raft.election_timeout)
        add_sample(&f->delay_ms, gap_ms - usual_ms);
    f->heard_term = term;
    f->heard_ms = cons_now(c);
    f->probed_ms = 0;
    f->leader_is_slow = false;
    f->campaign_term = 0;
}

static void discount_stall(struct consensus *c, uint64_t now)
{
    struct cons_failure *f = &c->failure;
    uint64_t due = f->ticked_ms + c->o.heartbeat_ms;
    uint64_t late = f->ticked_ms != 0 && now > due ? now - due : 0;

    f->ticked_ms = now;
    add_sample(&f->delay_ms, late);
    c->raft.election_timer_start = SW_MIN(c->raft.election_timer_start + late, now);
    if (f->probed_ms != 0 && late > c->o.heartbeat_ms / 2)
        f->probed_ms = 0; /* the probe may not have left this process */
}

static void measure_round_trips(struct consensus *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    struct consensus_tcp_info tcp;

    c->failure.rtt_ms *= 0.9;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].role == RAFT_VOTER && tcp_info(c, conf->servers[i].id, &tcp))
            add_sample(&c->failure.rtt_ms, tcp.rtt_ms);
    }
}

static void update_timeout(struct consensus *c)
{
    struct cons_failure *f = &c->failure;
    struct raft *r = &c->raft;
    unsigned extra = (unsigned)(3 * f->delay_ms + 2 * f->disk_ms + 2 * f->rtt_ms);
    unsigned timeout = SW_MIN(c->o.election_ms + extra, c->o.election_max_ms);

    /* libraft has drawn a value between one and two of the old timeouts. */
    if (r->state == RAFT_FOLLOWER)
        r->follower_state.randomized_election_timeout += timeout - r->election_timeout;
    if (r->state == RAFT_CANDIDATE)
        r->candidate_state.randomized_election_timeout += timeout - r->election_timeout;
    r->election_timeout = timeout; /* the setter of libraft 0.22 would draw a new value */
    f->delay_ms *= DECAY;
    f->disk_ms *= DECAY;
}

unsigned cons_failure_timeout(const struct consensus *c)
{
    return c->raft.election_timeout * (c->failure.leader_is_slow ? 2 : 1);
}

/* ---- an election without waiting for the timeout --------------------------------------------- */

/* Long enough for another candidate's pre-vote and vote request to arrive. */
static uint64_t step_ms(const struct consensus *c)
{
    return c->o.heartbeat_ms / 2 + (uint64_t)(2 * c->failure.rtt_ms + 2 * c->failure.disk_ms);
}

static void plan_campaign(struct consensus *c, unsigned steps)
{
    c->failure.campaign_term = c->raft.current_term;
    c->failure.campaign_ms = cons_now(c) + steps * step_ms(c);
    c->failure.campaign_end_ms = cons_now(c) + c->raft.election_timeout;
}

/* All followers notice the failure at the same time. They campaign in the order of their ids, so
 * that they do not split the vote. */
static void give_up_leader(struct consensus *c, const char *reason)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    struct cons_failure *f = &c->failure;
    uint64_t leader = leader_of(c);
    unsigned rank = 0;

    log_info("raft leader failed member=%" PRIu64 " silence_ms=%" PRIu64
             " delay_ms=%.0f disk_ms=%.0f rtt_ms=%.0f reason=%s",
             leader, cons_now(c) - f->heard_ms, f->delay_ms, f->disk_ms, f->rtt_ms, reason);
    for (unsigned i = 0; i < conf->n; i++) {
        const struct raft_server *s = &conf->servers[i];

        rank += s->role == RAFT_VOTER && s->id != leader && s->id < c->o.member;
    }
    plan_campaign(c, rank);
    f->leader_is_slow = false;
    c->raft.follower_state.current_leader.id = 0;
    cons_kick(c);
}

void cons_failure_on_vote(struct consensus *c, const struct raft_request_vote_result *v)
{
    if (v->vote_granted)
        c->failure.campaign_ms = cons_now(c) + 2 * step_ms(c);
}

/* A plan holds for one term. So pre-votes are repeated, but a real election is not interrupted. */
void cons_failure_campaign(struct consensus *c)
{
    struct cons_failure *f = &c->failure;
    struct raft *r = &c->raft;
    unsigned self = cons_conf_find(&r->configuration, c->o.member);
    uint64_t now = cons_now(c);

    if (f->campaign_term != r->current_term || now < f->campaign_ms || now >= f->campaign_end_ms ||
        self == r->configuration.n || r->configuration.servers[self].role != RAFT_VOTER ||
        !cons_guard_may_tick(c))
        return;
    if (r->state == RAFT_FOLLOWER)
        r->follower_state.randomized_election_timeout = 0;
    else if (r->state == RAFT_CANDIDATE)
        r->candidate_state.randomized_election_timeout = 0;
    else
        return;
    f->campaign_ms = now + step_ms(c);
    c->tick(&c->io);
    cons_react(c);
}

/* ---- evidence -------------------------------------------------------------------------------- */

bool consensus_follows(const struct consensus *c, uint64_t member)
{
    return cons_is_usable(c) && member != 0 && leader_of(c) == member;
}

void consensus_refused(struct consensus *c, uint64_t member)
{
    if (consensus_follows(c, member))
        give_up_leader(c, "its port refuses connections");
}

/* Every version ignores a message that names member 0 as the leader. */
static void send_probe(struct consensus *c, uint64_t leader)
{
    uint8_t *bytes;
    size_t len;

    if (cons_encode_leader(0, "", &bytes, &len) < 0)
        return;
    c->failure.probed_ms = cons_now(c);
    cons_out_bytes(c, leader, bytes, len);
}

static void probe_silent_leader(struct consensus *c, uint64_t now)
{
    struct cons_failure *f = &c->failure;
    uint64_t leader = leader_of(c);
    struct consensus_tcp_info tcp;
    uint64_t wait_ms;

    if (leader == 0 || now - f->heard_ms < c->o.heartbeat_ms * 3 / 2)
        return;
    if (!tcp_info(c, leader, &tcp)) {
        f->probed_ms = 0;
        f->leader_is_slow = false;
        return;
    }
    /* This covers a delayed acknowledgement, which takes 40 ms or one round trip in Linux. */
    wait_ms = c->o.heartbeat_ms * 9 / 5 + 3 * (uint64_t)tcp.rtt_ms + (uint64_t)(2 * f->delay_ms);
    if (f->probed_ms == 0) {
        send_probe(c, leader);
    } else if (tcp.ack_age_ms <= now - f->probed_ms + ACK_SLACK_MS) {
        f->leader_is_slow = true;
        send_probe(c, leader);
    } else if (now - f->probed_ms >= wait_ms) {
        give_up_leader(c, "its machine does not answer");
    }
}

void cons_failure_on_vote_request(struct consensus *c, const struct raft_request_vote *v)
{
    const struct raft *r = &c->raft;
    uint64_t now = cons_now(c);

    /* The candidate may have noticed the failure a tick before this member does. */
    if (c->failure.probed_ms != 0 && now - c->failure.ticked_ms <= c->o.heartbeat_ms)
        probe_silent_leader(c, now);
    /* Two candidates have split the vote. The one with the lower id tries again soon. */
    if (is_adaptive(c) && r->state == RAFT_CANDIDATE && !r->candidate_state.in_pre_vote &&
        !v->pre_vote && v->term == r->current_term && c->o.member < v->candidate_id)
        plan_campaign(c, 1);
}

bool cons_failure_tick(struct consensus *c)
{
    const struct raft *r = &c->raft;
    uint64_t now = cons_now(c);

    if (!is_adaptive(c))
        return true;
    discount_stall(c, now);
    measure_round_trips(c);
    update_timeout(c);
    probe_silent_leader(c, now);
    return leader_of(c) == 0 || !c->failure.leader_is_slow ||
           now - r->election_timer_start >=
               r->follower_state.randomized_election_timeout + r->election_timeout;
}

/* ---- for the next leader --------------------------------------------------------------------- */

void cons_failure_on_leader_changed(struct consensus *c, uint64_t before)
{
    struct cons_failure *f = &c->failure;

    if (before == 0)
        return;
    f->lost_leader = before != c->o.member && before != f->handed_over_by ? before : 0;
    f->lost_ms = cons_now(c);
    f->handed_over_by = 0;
}

uint64_t consensus_failed_leader(struct consensus *c, unsigned *delay_ms)
{
    const struct cons_failure *f = &c->failure;
    const struct cons_peer *p = cons_out_find(c, f->lost_leader);

    *delay_ms = (unsigned)(f->delay_ms + f->disk_ms + 2 * f->rtt_ms);
    if (p == NULL || p->heard_ms > f->lost_ms + 1 || cons_now(c) - f->lost_ms > RECENT_MS)
        return 0;
    return f->lost_leader;
}

/* SPDX-License-Identifier: Apache-2.0
 * core.h - the object behind consensus.h and what its files ask of each other.
 *
 * How it works: libraft's core (struct raft) sits between two halves of a struct raft_io. The disk
 * half is libraft's own (or a test's); the network half is ours. `io` is a copy of the disk half
 * with our functions in place of some of its (io.c), so that every write and every message passes
 * through here, where the guards (guard.h) are.
 *
 *   consensus_propose -> queue -> flush (kick) -> raft_apply -> io append -> disk
 *                                                            -> io send   -> out.c -> transport
 *   transport -> consensus_deliver -> in.c -> guards -> libraft's recv
 *   libraft's apply -> fsm.c -> state machine, then the proposal's done()
 *
 * Two rules keep it free of surprises:
 *  - Nothing the user calls enters libraft: it queues and starts the kick, an idle handle whose
 *    callback does the work on the next turn of the loop.
 *  - After each event that entered libraft (tick, message, completed write) cons_react() compares
 *    its state with what was seen last and tells the user: libraft has no events of its own. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_CORE_H
#define SWARM_MANAGER_STATE_CONSENSUS_CORE_H

#include <uv.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/io/turn_queue.h"
#include "manager/state/consensus/compat.h"
#include "manager/state/consensus/conf.h"
#include "manager/state/consensus/consensus.h"
#include "manager/state/consensus/dir.h"
#include "manager/state/consensus/guard.h"
#include "manager/state/consensus/in.h"
#include "manager/state/consensus/load.h"
#include "manager/state/consensus/log.h"
#include "manager/state/consensus/out.h"
#include "manager/state/consensus/outdated.h"
#include "manager/state/consensus/snapshot.h"

struct cons_proposal {
    struct sw_list link;
    uint8_t *data; /* plaintext, owned, NULL once submitted */
    size_t len;
    uint64_t index; /* once submitted, as the next two */
    uint64_t chain;
    size_t size; /* of the entry */
    bool last_of_batch;
    consensus_done_cb *done;
    void *arg;
};

struct cons_waiter { /* for a barrier or a snapshot */
    struct sw_list link;
    consensus_done_cb *done;
    void *arg;
};

struct cons_proposals {      /* propose.c */
    struct sw_list queue;    /* not yet submitted */
    struct sw_list inflight; /* submitted, ascending index */
    size_t queue_bytes;
    size_t inflight_bytes;
    unsigned inflight_n;
    unsigned batches;
    struct sw_list barrier_queue; /* cons_waiter: for the next barrier */
    struct sw_list barrier_now;   /* cons_waiter: for the one in the log */
    struct raft_barrier barrier;
    bool barrier_busy;
};

enum cons_change_kind {
    CONS_CHANGE_NONE,
    CONS_CHANGE_ADD,     /* as spare, which receives nothing */
    CONS_CHANGE_STANDBY, /* spare to non-voter, which receives the log */
    CONS_CHANGE_PROMOTE,
    CONS_CHANGE_REMOVE,
};

struct cons_change { /* member.c: the one membership change under way */
    enum cons_change_kind kind;
    uint64_t member;
    char address[CONSENSUS_ADDRESS_MAX];
    bool submitted; /* libraft has it */
    bool finished;  /* committed, the user not yet told */
    consensus_done_cb *done;
    void *arg;
    struct raft_change req;
};

struct cons_transfer {
    bool active; /* asked for, not yet finished */
    bool submitted;
    bool finished; /* libraft called back */
    uint64_t since_ms;
    uint64_t member;
    consensus_done_cb *done;
    void *arg;
    struct raft_transfer req;
};

struct cons_reads {         /* read.c */
    struct sw_list waiting; /* in order of arrival */
    uint64_t round;         /* the last one that was started; it never goes back */
    uint64_t retry_round;   /* rounds up to this one may have been lost */
};

struct cons_backlog {      /* backlog.c */
    uint64_t commit_index; /* the real one, if libraft's has been lowered */
    uint64_t replay_index; /* applied before the start, and thus committed; 0: unknown */
    struct sw_turn turn;   /* renews the budget and continues */
    size_t spent_bytes;    /* since then */
    bool in_turn;          /* @turn is running */
    bool postponed;        /* raft.last_applied is one too high until cons_apply_settle() */
    bool muted;            /* libraft is handling a message that no member sent */
};

struct cons_failure { /* failure.c; times are loop times */
    double delay_ms;  /* decaying peak of late ticks and late messages */
    double disk_ms;   /* the same for writes */
    double rtt_ms;    /* the same for round trips to voters */
    uint64_t ticked_ms;
    uint64_t heard_ms; /* the last message from the leader, or on the leader from any follower */
    uint64_t heard_term;
    uint64_t probed_ms;     /* when the unacknowledged probe was sent; 0: there is none */
    bool leader_is_slow;    /* it is silent, but its kernel acknowledges probes */
    uint64_t campaign_term; /* in which to campaign before the timeout; 0: none */
    uint64_t campaign_ms;   /* when to do so next */
    uint64_t campaign_end_ms;
    uint64_t handed_over_by; /* the leader that sent TimeoutNow */
    uint64_t lost_leader;    /* the previous leader, unless it handed over */
    uint64_t lost_ms;
};

struct cons_progress {     /* for consensus_status(); times are loop times */
    uint64_t written_ms;   /* when a write last completed, or began while none was pending */
    uint64_t commit_index; /* at the last tick */
    uint64_t committed_ms; /* the last tick at which it had risen, or no entry was waiting */
    uint64_t commit_wait_ms;
    bool disk_full;
    bool read_only;
};

struct cons_disk { /* a test's replacement for libraft's disk half and worker threads */
    struct raft_io *io;
    void (*queue_job)(struct raft_io *io, struct cons_job *job); /* closing @io completes it */
};

struct consensus {
    struct consensus_options o; /* strings owned */
    struct raft raft;
    struct cons_driver *driver;                                  /* owned; only with libraft 0.22 */
    struct raft_io io;                                           /* what libraft sees */
    struct raft_io *disk;                                        /* the disk half */
    void (*queue_job)(struct raft_io *io, struct cons_job *job); /* see cons_disk; may be NULL */
    struct raft_io own_disk;
    struct raft_uv_transport null_transport;
    struct raft_fsm fsm;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;

    struct cons_dir dir;
    bool has_dir;
    struct cons_load load;
    struct cons_log log;
    struct cons_history history;
    struct cons_guard guard;
    struct cons_out out;
    struct cons_in in;
    struct cons_proposals prop;
    struct cons_reads reads;
    struct cons_backlog backlog;
    struct cons_failure failure;
    struct cons_progress progress;
    struct cons_change change;
    struct cons_transfer transfer;
    struct cons_snapshots snap;
    struct sw_buf plain; /* the entry being applied, opened */

    bool leading; /* libraft says leader, and we have reacted */
    bool ready;   /* on_leader(true) was called */
    uint64_t lead_term;
    struct raft_barrier lead_barrier;
    bool lead_barrier_ok; /* committed and applied */
    uint64_t known_leader;
    bool members_changed;
    bool disk_low;        /* too little disk space to lead; see cons_member_yield() */
    uint64_t yield_after; /* loop time in ms */
    bool was_member;      /* of the committed configuration */
    bool abstains;        /* see consensus_abstain() */
    bool removed;
    bool removed_told;
    uint64_t promote_after; /* loop time in ms */

    uv_idle_t kick;
    bool kick_open;
    bool reacting;
    unsigned ticks;
    bool raft_ready; /* raft_init() done */
    bool started;
    bool failed;
    bool fatal_told;
    struct sw_err fatal;
    bool closing;
    bool raft_closing;
    bool disk_closed;
    unsigned grace_turns;
    raft_io_close_cb io_close_cb;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* consensus.c */
/** cons_open() - consensus_open() upon a given disk half. @disk: NULL for libraft's own; its io is
 * borrowed until closed. */
[[nodiscard]] int cons_open(struct consensus **out, const struct consensus_options *o,
                            const struct cons_disk *disk, struct sw_err *err);
/** cons_start() - the same for consensus_start(). */
[[nodiscard]] int cons_start(struct consensus **out, const struct consensus_options *o,
                             const struct cons_disk *disk,
                             void (*done)(void *arg, const struct sw_err *err), void *arg,
                             struct sw_err *err);
/** cons_create() - everything but the start. @out is also set on failure, for cons_give_up(). */
[[nodiscard]] int cons_create(struct consensus **out, const struct consensus_options *o,
                              const struct cons_disk *disk, struct sw_err *err);
/** cons_give_up() - what was created is of no use; frees itself when the loop runs. NULL is legal.
 */
void cons_give_up(struct consensus *c);
/** cons_fatal() - first caller wins; the user is told from the kick. */
void cons_fatal(struct consensus *c, int code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void cons_kick(struct consensus *c);
void cons_tick(struct consensus *c);
int cons_error(int raft_code); /* libraft's code as ours, for done() */

/* react.c */
void cons_react(struct consensus *c);

/* io.c */
void cons_io_init(struct consensus *c);
/** cons_disk_failed() - G5: the write @what has failed with libraft's @code. */
void cons_disk_failed(struct consensus *c, int code, const char *what);
/** cons_restore_configuration() - G6: give libraft the last configuration of the history. */
void cons_restore_configuration(struct consensus *c);

/* fsm.c */
#define CONS_AD_ENTRY    0x31797274ull /* first word of the associated data */
#define CONS_AD_SNAPSHOT 0x3170616eull
/** cons_seal() - encrypt @len bytes with consensus_options.seal, or copy them if there is none.
 * @out needs room for its overhead too. @ad: the associated data. Return: 0, or the error of the
 * seal. */
[[nodiscard]] int cons_seal(const struct consensus *c, const uint64_t ad[3], const void *in,
                            size_t len, uint8_t *out, size_t *out_len, struct sw_err *err);
/** cons_unseal() - the reverse; @out needs room for @len bytes. It fails if @ad is not the same.
 */
[[nodiscard]] int cons_unseal(const struct consensus *c, const uint64_t ad[3], const uint8_t *in,
                              size_t len, uint8_t *out, size_t *out_len, struct sw_err *err);
void cons_fsm_init(struct consensus *c);

/* propose.c */
void cons_prop_init(struct consensus *c);
void cons_prop_flush(struct consensus *c);
/** cons_prop_applied() - the entry at @index with @chain was applied. */
void cons_prop_applied(struct consensus *c, uint64_t index, uint64_t chain, int result);
/** cons_prop_fail() - complete everything: in flight with @inflight, waiting with @queued. */
void cons_prop_fail(struct consensus *c, int inflight, int queued);

/* read.c */
/** cons_read_flush() - start a round if one is needed, and complete the reads that are ready. */
void cons_read_flush(struct consensus *c);
/** cons_read_tick() - call at every tick: repeats the round if reads are still waiting. */
void cons_read_tick(struct consensus *c);
/** cons_read_take_reply() - Return: true if @m answers a round and must not reach libraft. */
bool cons_read_take_reply(struct consensus *c, struct cons_peer *peer,
                          const struct raft_message *m);
/** cons_read_fail() - complete every waiting read with the negative @status, inside this call.
 */
void cons_read_fail(struct consensus *c, int status);

/* backlog.c */
/** cons_apply_init() - release c->backlog.turn with sw_turn_fini(). */
void cons_apply_init(struct consensus *c);
/** cons_apply_committed() - the highest index that is known to be committed. */
uint64_t cons_apply_committed(const struct consensus *c);
/** cons_apply_index() - the last entry that has been applied completely. */
uint64_t cons_apply_index(const struct consensus *c);
/** cons_apply_has_budget() - true if another entry may be applied in this turn. */
bool cons_apply_has_budget(const struct consensus *c);
/** cons_apply_charge() - inside libraft's apply: the current entry of @bytes was applied. */
void cons_apply_charge(struct consensus *c, size_t bytes);
/** cons_apply_postpone() - inside libraft's apply: the current entry must be passed again. */
void cons_apply_postpone(struct consensus *c);
/** cons_apply_settle() - call it whenever libraft returns; cons_react() does. */
void cons_apply_settle(struct consensus *c);
/** cons_apply_replay() - after the start: apply again what was applied before it, leader or not. */
void cons_apply_replay(struct consensus *c);
/** cons_apply_resume() - if there is a backlog, apply its next part in a later turn. */
void cons_apply_resume(struct consensus *c);

/* failure.c */
/** cons_failure_tick() - Return: false if libraft must not get this tick. */
bool cons_failure_tick(struct consensus *c);
/** cons_failure_campaign() - start a pre-vote if the leader is known to be gone and it is time. */
void cons_failure_campaign(struct consensus *c);
/** cons_failure_timeout() - how long the leader may be silent now, in ms. */
unsigned cons_failure_timeout(const struct consensus *c);
/** cons_failure_on_message() - measure the delays of the peers; call it for each message
 * received. */
void cons_failure_on_message(struct consensus *c, const struct raft_message *m);
/** cons_failure_on_write() - a disk write that began at @started_ms, by cons_now(), has
 * completed. */
void cons_failure_on_write(struct consensus *c, uint64_t started_ms);
void cons_failure_on_vote_request(struct consensus *c, const struct raft_request_vote *v);
/** cons_failure_on_vote() - this member is sending @v to a candidate. */
void cons_failure_on_vote(struct consensus *c, const struct raft_request_vote_result *v);
/** cons_failure_on_leader_changed() - @before: the member id of the previous leader, or 0. */
void cons_failure_on_leader_changed(struct consensus *c, uint64_t before);

/* member.c */
void cons_member_flush(struct consensus *c);    /* the change into libraft */
void cons_member_transfer(struct consensus *c); /* go on with a transfer, behind proposals */
/** cons_member_look() - the leader: is there a non-voter that can be promoted now? */
void cons_member_look(struct consensus *c);
/** cons_member_yield() - if this leader's disk is nearly full, transfer the leadership. A leader
 * that cannot write would block the whole cluster. */
void cons_member_yield(struct consensus *c);
void cons_member_fail(struct consensus *c, int status);
void cons_member_committed(struct consensus *c);

static inline bool cons_is_usable(const struct consensus *c)
{
    return c->started && !c->failed && !c->closing;
}

static inline uint64_t cons_now(struct consensus *c)
{
    return c->disk->time(c->disk);
}

#endif

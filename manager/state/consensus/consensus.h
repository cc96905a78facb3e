/* SPDX-License-Identifier: Apache-2.0
 * consensus.h - one replicated log among the managers.
 *
 * What a user gets: bytes proposed on the leader are, once `done` says 0, on the disks of a
 * majority and have been applied by this member's state machine; every member applies the same
 * bytes in the same order. The state machine (manager/state/store) is given as callbacks; the network as
 * a transport; encryption at rest as a pair of seal hooks.
 *
 * Rules:
 *  - One loop thread. Every function is called on it and every callback runs on it, except
 *    consensus_seal's functions and those of the state machine that say so.
 *  - Callbacks given to a function fire exactly once, later, never from within that function,
 *    also when consensus is closed (with SW_E_CANCELED) or fails.
 *  - A member id is a random 64-bit number, never 0, never used again after its removal. It is not
 *    the node id. The sender of a message is the one the transport authenticated.
 *  - Disk errors are final: on_fatal is called once and the process must exit; restarting is safe.
 *
 * Behind this header is libraft; nothing of it shows here. RAFT: Ongaro's dissertation, chapters
 * 3, 4 and 6 for membership, leadership transfer and client interaction. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_CONSENSUS_H
#define SWARM_MANAGER_STATE_CONSENSUS_CONSENSUS_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

struct sw_turn_queue;
struct uv_loop_s;
struct consensus; /* opaque */

/* Largest proposal in bytes: 2 MiB for a request, plus a margin for the control loops. */
#define CONSENSUS_ENTRY_MAX    (2176u * 1024)
#define CONSENSUS_MESSAGE_MAX  (2560u * 1024) /* the same in all versions */
#define CONSENSUS_MEMBERS_MAX  64
#define CONSENSUS_ADDRESS_MAX  256
#define CONSENSUS_SNAPSHOT_MAX (2000ull << 20) /* libraft cannot write a file of 2 GiB */

enum consensus_role {
    CONSENSUS_FOLLOWER, /* also: has no configuration yet */
    CONSENSUS_CANDIDATE,
    CONSENSUS_LEADER,
    CONSENSUS_FAILED, /* after on_fatal */
};

/* ---- the state machine ------------------------------------------------------------------- */

/* One part of a snapshot. */
struct consensus_piece {
    const void *base;
    size_t len;
};

/* What fsm.snapshot fills. The bytes must not change until release() is called. */
struct consensus_snapshot {
    const struct consensus_piece *pieces; /* borrowed until release() */
    size_t n_pieces;
    void (*release)(struct consensus_snapshot *s); /* on the loop, exactly once; may be NULL */
    void *arg;                                     /* for the functions here */
    bool disposable; /* the memory of the pieces may be discarded while they are read */
    /* A state that is too large to capture in one turn of the loop sets these two. step() runs on
     * the loop and returns 1 to have work() called on a worker thread and then itself again, or 0
     * once it has set the pieces. Entries are applied meanwhile. An error of either, < 0 with @err
     * filled, abandons this snapshot. */
    int (*step)(struct consensus_snapshot *s, struct sw_err *err);
    int (*work)(struct consensus_snapshot *s, struct sw_err *err);
};

#define CONSENSUS_APPLY_AGAIN INT_MAX

struct consensus_fsm {
    void *arg;
    /**
     * apply() - the entry at @index is committed; change the state.
     *
     * Called in index order without repetition; after a start from the last snapshot (or from
     * nothing) again for every entry behind it. Indexes have gaps (membership changes, barriers).
     * Also from within consensus_open() and consensus_deliver(). Must be deterministic and cannot
     * fail. The returned number is handed to the proposer's
     * done() as @result when the proposer is this member; that call comes right behind, before
     * the next apply(), so more about the outcome may be left in the state machine. May propose.
     * CONSENSUS_APPLY_AGAIN means that the entry needs more time: it is passed again in a later
     * turn. Until then it counts as not applied, so no other entry and no snapshot() follows, but
     * restore() may.
     * @data: borrowed for the call, plaintext exactly as proposed
     */
    int (*apply)(void *arg, uint64_t index, const uint8_t *data, size_t len);
    /**
     * snapshot() - capture the state as of the last applied entry.
     *
     * Return: 0; < 0 with @err filled: no snapshot now, it is tried again later.
     */
    int (*snapshot)(void *arg, struct consensus_snapshot *out, struct sw_err *err);
    /**
     * restore() - replace the whole state by a snapshot's content.
     * @data: borrowed for the call; the pieces of snapshot() joined
     *
     * Return: 0; < 0 with @err filled: fatal.
     */
    int (*restore)(void *arg, uint64_t index, const uint8_t *data, size_t len, struct sw_err *err);
    /* Optional, all three or none: restore() in parts, for a snapshot that comes from the leader.
     * load() decodes @data, which is borrowed, into a new @state; an error is fatal. swap()
     * exchanges that with the current state. unload() frees @state. Only swap() runs on the loop. */
    int (*load)(const uint8_t *data, size_t len, void **state, struct sw_err *err);
    void (*swap)(void *arg, uint64_t index, void *state);
    void (*unload)(void *state);
};

/* ---- encryption at rest ------------------------------------------------------------------ */

/* Seals every entry before it reaches the log, its memory and the wire, and every snapshot in
 * parts. Absent (all NULL): entries and snapshots are stored in clear.
 * @ad: associated data that binds the bytes to their place (log index, part number) */
struct consensus_seal {
    void *arg;
    size_t overhead; /* the most bytes seal() adds */
    /** seal() - @out has room for @len + overhead. Return: 0 or < 0 with @err filled.
     * Threads: also on a worker thread, concurrently with itself and open(). */
    int (*seal)(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err);
    /** open() - @out has room for @len. Return: 0; SW_E_CRYPTO when altered or of unknown key.
     * Threads: as seal(). */
    int (*open)(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err);
};

/* ---- the network ------------------------------------------------------------------------- */

typedef void consensus_sent_cb(void *done_arg, int status);

struct consensus_tcp_info {
    uint32_t rtt_ms;     /* smoothed round-trip time */
    uint32_t ack_age_ms; /* since the peer's kernel last sent an acknowledgement */
};

/* manager/state/consensus/peer.h is the one used between managers; tests have others. */
struct consensus_transport {
    void *arg;
    /**
     * send() - pass one message to a member, in order among its messages, at most once.
     * @data: borrowed until done(); at most CONSENSUS_MESSAGE_MAX bytes
     * @done: exactly once, never from within send(); 0 when handed to the network, < 0 when it
     *        certainly or possibly was not
     */
    void (*send)(void *arg, uint64_t member, const char *address, const uint8_t *data, size_t len,
                 consensus_sent_cb *done, void *done_arg);
    /** prepare() - called at every heartbeat for each other member: keep a connection to it. */
    void (*prepare)(void *arg, uint64_t member, const char *address);
    /** forget() - the member was removed; drop its connection when idle. May be NULL. */
    void (*forget)(void *arg, uint64_t member);
    /** stop() - no send() follows; complete all pending ones soon (done() may run inside). */
    void (*stop)(void *arg);
    /** tcp_info() - describe the connection to @member. Return: false if there is none, or nothing
     * is known about it. May be NULL. */
    bool (*tcp_info)(void *arg, uint64_t member, struct consensus_tcp_info *out);
};

/** consensus_follows() - true if @member is the leader that this member follows. A transport that
 * loses its connection to the leader should dial again at once. */
bool consensus_follows(const struct consensus *c, uint64_t member);
/** consensus_refused() - a connection to @member was refused. If it is the leader, an election
 * starts without waiting for the timeout. */
void consensus_refused(struct consensus *c, uint64_t member);
/** consensus_connected() - a connection to @member is up. This sends the first message on it. */
void consensus_connected(struct consensus *c, uint64_t member);
/** consensus_abstain() - while @abstains, this member neither votes nor wins an election. */
void consensus_abstain(struct consensus *c, bool abstains);

/**
 * consensus_deliver() - a message arrived.
 * @from: the member id the transport authenticated, never one taken from the message
 * @data: borrowed for the call
 *
 * Return: 0; SW_E_PROTOCOL malformed, close the connection; SW_E_PERMISSION @from is a removed
 * member (it is told so), close the connection.
 */
[[nodiscard]] int consensus_deliver(struct consensus *c, uint64_t from, const uint8_t *data,
                                    size_t len, struct sw_err *err);

/** consensus_is_bulk() - part of a snapshot: a message of send() that may give way to others and
 * need not keep its order with them. */
bool consensus_is_bulk(const uint8_t *data, size_t len);

/* ---- events ------------------------------------------------------------------------------ */

struct consensus_events {
    void *arg;
    /**
     * on_leader() - this member began or ceased to lead; strictly alternating, true first.
     *
     * true comes only after an entry of the new term was committed and applied: the state machine
     * then holds every acknowledged write. Proposals are accepted from then on.
     */
    void (*on_leader)(void *arg, bool is_leader, uint64_t term);
    /** on_leader_changed() - who leads, as known here; member 0 and "" when unknown. May be NULL.
     */
    void (*on_leader_changed)(void *arg, uint64_t member, const char *address);
    /** on_members() - the committed configuration changed: see consensus_members(). May be NULL. */
    void (*on_members)(void *arg);
    /** on_removed() - this member was removed from the cluster; it will not campaign again. Close
     * and delete the directory. May be NULL. */
    void (*on_removed)(void *arg);
    /** on_fatal() - storage failed or safety can no longer be guaranteed: log and exit. The object
     * is dead: functions fail, only consensus_close() remains useful. Called once. */
    void (*on_fatal)(void *arg, const struct sw_err *err);
};

/* ---- life -------------------------------------------------------------------------------- */

/* Start from CONSENSUS_OPTIONS_INIT and fill in what has no default. */
struct consensus_options {
    struct uv_loop_s *loop; /* borrowed, outlives consensus */
    const char *dir;        /* copied; made with mode 0700 when absent; one process at a time */
    uint64_t member;        /* own member id */
    const char *address;    /* own address as other members dial it, host:port; copied */

    unsigned election_ms; /* without word from a leader; randomised 1x..2x; >= 10 x loop stall */
    /* The election timeout grows up to this with the measured delays; 0 keeps it fixed. */
    unsigned election_max_ms;
    unsigned heartbeat_ms;     /* also the tick */
    unsigned snapshot_entries; /* entries behind the last snapshot that trigger one */
    size_t snapshot_bytes;     /* likewise bytes; a large state raises both (see snapshot.c) */
    unsigned trailing_entries; /* kept behind a snapshot for slow followers, up to 4 MiB */
    unsigned inflight_entries; /* of a batch: one is in the log and not yet committed at a time */
    size_t inflight_bytes;
    size_t apply_bytes;   /* of entries applied in one turn of the loop; one entry may exceed it */
    size_t queue_bytes;   /* proposals waiting for a place; beyond: SW_E_UNAVAILABLE */
    size_t reserve_bytes; /* disk space held back so that a full disk can still be repaired */
    struct sw_turn_queue *turns; /* borrowed for the call, may be NULL: applies the backlog */
    bool no_auto_promote;        /* leader leaves caught-up non-voters as they are */

    struct consensus_fsm fsm;
    struct consensus_seal seal;
    struct consensus_transport transport; /* may be all NULL for a cluster of one */
    struct consensus_events events;

    unsigned disable_guards; /* tests only: SW_BIT(n) switches guard Gn off; see guard.h */
};

#define CONSENSUS_OPTIONS_INIT                                                                     \
    {                                                                                              \
        .election_ms = 1000, .heartbeat_ms = 100, .snapshot_entries = 8192,                        \
        .snapshot_bytes = 16u << 20, .trailing_entries = 1024, .inflight_entries = 64,             \
        .inflight_bytes = 1u << 20, .apply_bytes = 32u << 10, .queue_bytes = 64u << 20,            \
        .reserve_bytes = 32u << 20                                                                 \
    }

/**
 * consensus_bootstrap() - make the directory of a new cluster's first member. Blocking.
 *
 * Return: 0; SW_E_CONFLICT when @dir already holds a member; SW_E_UNAVAILABLE when another process
 * has it open; negative errno.
 */
[[nodiscard]] int consensus_bootstrap(const char *dir, uint64_t member, const char *address,
                                      struct sw_err *err);

/**
 * consensus_recover() - after the loss of the majority: make @member, whose directory this is, the
 * only member, keeping its state (`--force-new-cluster`). Nobody else may run. Blocking.
 *
 * Return: 0; SW_E_NOT_FOUND when @dir holds no member; SW_E_UNAVAILABLE when another process has it
 * open; SW_E_CORRUPT; negative errno.
 */
[[nodiscard]] int consensus_recover(const char *dir, uint64_t member, const char *address,
                                    struct sw_err *err);

/**
 * consensus_seed() - like consensus_bootstrap(), for a cluster that starts with existing state, as
 * after a restore from a backup. Blocking.
 * @o:     only dir, member, address, seal and fsm.snapshot(), which supplies the state, are used
 * @index: the index of that snapshot, above 0; the log continues after it
 */
[[nodiscard]] int consensus_seed(const struct consensus_options *o, uint64_t index,
                                 struct sw_err *err);

/**
 * consensus_open() - start this member. Blocking: loads snapshot and log; fsm.restore() is called
 * inside, apply() from the loop later. An empty directory is a joining member: it waits until a
 * leader that was told to consensus_member_add() it sends the log.
 * @out: returned; release with consensus_close()
 * @o:   copied. After a failure nothing in it is used any more, but handles close when the loop
 *       runs next
 *
 * Return: 0; SW_E_INVALID; SW_E_UNAVAILABLE when another process has the directory open;
 * SW_E_CORRUPT when the log on disk is damaged or lost entries it had acknowledged: the member must
 * be removed and join anew; SW_E_UNSUPPORTED when the file system lacks what the log needs;
 * SW_E_EXHAUSTED when the disk is full; negative errno.
 */
[[nodiscard]] int consensus_open(struct consensus **out, const struct consensus_options *o,
                                 struct sw_err *err);

/**
 * consensus_start() - like consensus_open(), but read and decode on a worker thread.
 * @out:  returned. Until @done, it may only be closed, and @done is then not called.
 * @done: called from the loop, after fsm.swap(). If @err is not NULL, it is one of the errors of
 *        consensus_open(), and @out has been released.
 *
 * Return: 0; an error of consensus_open(), and @done is not called.
 */
[[nodiscard]] int consensus_start(struct consensus **out, const struct consensus_options *o,
                                  void (*done)(void *arg, const struct sw_err *err), void *arg,
                                  struct sw_err *err);

/**
 * consensus_close() - stop, complete everything pending with SW_E_CANCELED, free.
 * @closed: called from the loop when all is freed; the loop may then be closed
 */
void consensus_close(struct consensus *c, void (*closed)(void *arg), void *arg);

/* ---- writing ----------------------------------------------------------------------------- */

/**
 * done() - how a proposal ended.
 * @status: 0 committed and applied here, @index and @result valid;
 *          SW_E_NO_LEADER  this member does not lead: certainly not applied, ask the leader;
 *          SW_E_UNAVAILABLE  leadership was lost: unknown, it may still be applied by the next
 *                          leader; carry expected versions so that a retry is harmless;
 *          SW_E_CANCELED   closed or failed meanwhile: unknown as well;
 *          SW_E_CRYPTO, -ENOMEM  certainly not applied.
 * @result: what fsm.apply() returned
 */
typedef void consensus_done_cb(void *arg, int status, uint64_t index, int result);

/**
 * consensus_propose() - append @data to the replicated log. There is no timeout.
 * @data: copied
 *
 * Return: 0, @done will be called; SW_E_NO_LEADER not the leader, or not yet ready; SW_E_INVALID
 * empty or longer than CONSENSUS_ENTRY_MAX; SW_E_UNAVAILABLE too much queued; SW_E_EXHAUSTED the
 * disk is nearly full; -ENOMEM.
 */
[[nodiscard]] int consensus_propose(struct consensus *c, const void *data, size_t len,
                                    consensus_done_cb *done, void *arg, struct sw_err *err);

/**
 * consensus_barrier() - done(0) when this member still leads and has applied everything that was
 * committed anywhere before this call: reads from the state machine are then linearizable.
 * Barriers requested together share one log entry.
 *
 * Return: 0, @done will be called (@result is 0); SW_E_NO_LEADER; -ENOMEM.
 */
[[nodiscard]] int consensus_barrier(struct consensus *c, consensus_done_cb *done, void *arg,
                                    struct sw_err *err);

#define CONSENSUS_READ_NOW 1
/**
 * consensus_read_barrier() - wait until the state machine may be read linearizably.
 * @done: called with 0 when a quorum has confirmed, after this call, that this member leads. All
 *        that any member had applied before this call has then been applied here (up to @index).
 *        Otherwise called with SW_E_NO_LEADER or SW_E_CANCELED. A leader without a quorum steps
 *        down within two election timeouts, which bounds the wait.
 *
 * Unlike consensus_barrier() it writes nothing. Concurrent reads share their messages.
 *
 * Return: 0, @done will be called; CONSENSUS_READ_NOW if this member is the only voter and may read
 * at once, @done will not be called; SW_E_NO_LEADER; SW_E_UNAVAILABLE if stopped.
 */
[[nodiscard]] int consensus_read_barrier(struct consensus *c, consensus_done_cb *done, void *arg,
                                         struct sw_err *err);

/** consensus_note_deleted() - the entry that is being applied deletes @bytes of the state. They count towards the
 * next snapshot, which frees the entries that have written them. */
void consensus_note_deleted(struct consensus *c, size_t bytes);
bool consensus_is_taking_snapshot(const struct consensus *c);

/**
 * consensus_snapshot_now() - take a snapshot, for example after the data key has changed.
 *
 * @done gets the index of a snapshot that this member began after the call. Several requests may
 * share one. It begins after the next committed entry; a leader appends one for that purpose.
 *
 * Return: 0, @done will be called; SW_E_PRECONDITION if no entry has been applied yet;
 * SW_E_UNAVAILABLE if stopped; -ENOMEM.
 */
[[nodiscard]] int consensus_snapshot_now(struct consensus *c, consensus_done_cb *done, void *arg,
                                         struct sw_err *err);

/**
 * consensus_set_snapshots() - from now on: @entries behind the last snapshot trigger one, @trailing
 * are kept behind it for members that are slow. 0 for either: nothing changes.
 */
void consensus_set_snapshots(struct consensus *c, unsigned entries, unsigned trailing);

/* ---- membership (leader only; one change at a time) --------------------------------------- */

/**
 * consensus_member_add() - add @member as non-voter; done(0) when committed.
 *
 * It receives the log from then on. The leader, whoever that is then, makes every non-voter that
 * has caught up a voter, unless no_auto_promote.
 *
 * Return: 0, @done will be called (@result is 0); SW_E_NO_LEADER; SW_E_CONFLICT another change is
 * under way, or id or address in use; SW_E_FORBIDDEN the id was removed before; SW_E_INVALID.
 */
[[nodiscard]] int consensus_member_add(struct consensus *c, uint64_t member, const char *address,
                                       consensus_done_cb *done, void *arg, struct sw_err *err);

/**
 * consensus_member_promote() - make a non-voter a voter once it has caught up.
 *
 * Return: 0, @done will be called, SW_E_DEADLINE there: did not catch up in time; SW_E_NO_LEADER;
 * SW_E_CONFLICT another change is under way; SW_E_NOT_FOUND; SW_E_NOT_MODIFIED is a voter.
 */
[[nodiscard]] int consensus_member_promote(struct consensus *c, uint64_t member,
                                           consensus_done_cb *done, void *arg, struct sw_err *err);

/**
 * consensus_member_remove() - remove @member; done(0) when committed. It is told by on_removed and
 * its id is refused for ever.
 *
 * Return: 0, @done will be called; SW_E_NO_LEADER; SW_E_CONFLICT another change is under way;
 * SW_E_NOT_FOUND; SW_E_PRECONDITION: @member is this leader itself (transfer first and let the
 * next leader remove it), is the last voter, or the remaining voters that are reachable would not
 * be a majority of the remaining voters.
 */
[[nodiscard]] int consensus_member_remove(struct consensus *c, uint64_t member,
                                          consensus_done_cb *done, void *arg, struct sw_err *err);

/**
 * consensus_moved() - @member is found at @address from now on. Members say so themselves whenever
 * they speak; this is for what others have heard, and counts while @member is silent. Any role.
 */
void consensus_moved(struct consensus *c, uint64_t member, const char *address);

/**
 * consensus_transfer() - make @member (0: any suitable voter) the leader.
 *
 * Proposals are refused with SW_E_NO_LEADER meanwhile. done(0): another member leads now;
 * done(SW_E_DEADLINE): this one still does.
 *
 * Return: 0, @done will be called; SW_E_NO_LEADER; SW_E_CONFLICT already transferring;
 * SW_E_NOT_FOUND no such voter; SW_E_PRECONDITION no other voter.
 */
[[nodiscard]] int consensus_transfer(struct consensus *c, uint64_t member, consensus_done_cb *done,
                                     void *arg, struct sw_err *err);

/* ---- status ------------------------------------------------------------------------------ */

struct consensus_status {
    enum consensus_role role;
    bool ready; /* leader whose on_leader(true) was called */
    bool voter; /* by the committed configuration */
    bool removed;
    uint64_t member;
    uint64_t term;
    uint64_t leader;                            /* 0: unknown */
    char leader_address[CONSENSUS_ADDRESS_MAX]; /* "": unknown */
    uint64_t last_index;                        /* last entry in the log */
    uint64_t commit_index;
    uint64_t applied_index;
    uint64_t
        replay_index; /* applied before the start, and again even without a leader; 0: unknown */
    uint64_t snapshot_index; /* of the last snapshot taken or installed since the start */
    unsigned election_ms;    /* the current election timeout */
    uint64_t write_wait_ms;  /* since a log write last completed, while one is pending; else 0 */
    uint64_t commit_wait_ms; /* on the leader, the same for commits */
    bool disk_low;           /* less is free than reserve_bytes, so proposals are refused */
    bool disk_full;          /* no space or no inode is left for a new file */
    bool read_only;          /* the file system is */
    unsigned n_members;
    unsigned n_voters;
    uint64_t guard_hits[14]; /* [n - 1]: how often guard Gn stepped in */
};

void consensus_status(const struct consensus *c, struct consensus_status *out);

struct consensus_member {
    uint64_t member;
    char address[CONSENSUS_ADDRESS_MAX]; /* where it is now, as far as known */
    bool voter;
    bool self;
    bool leader;
    bool reachable; /* known on the leader only: heard of within an election timeout */
    bool disk_low;  /* too little disk space to lead; known on the leader, and for this member */
    uint64_t match_index; /* known on the leader only: known to be stored there */
};

/**
 * consensus_members() - the latest configuration, committed or not.
 *
 * Return: how many there are; the first @max were written to @out.
 */
size_t consensus_members(const struct consensus *c, struct consensus_member *out, size_t max);

/**
 * consensus_failed_leader() - the previous leader, if it failed a moment ago
 * @delay_ms: returned: the recent peak of scheduling, disk and network delays
 *
 * Return: its member id; 0 if it handed over the leadership, has been heard since, or is unknown.
 */
uint64_t consensus_failed_leader(struct consensus *c, unsigned *delay_ms);

/** consensus_is_removed() - was this member id ever removed (so must not join again)? */
bool consensus_is_removed(const struct consensus *c, uint64_t member);

/** consensus_is_ready() - leads and accepts proposals; cheap. */
bool consensus_is_ready(const struct consensus *c);

#endif

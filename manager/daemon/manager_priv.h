/* SPDX-License-Identifier: Apache-2.0
 * manager_priv.h - what the files that wire a manager share. */
#ifndef SWARM_MANAGER_DAEMON_MANAGER_PRIV_H
#define SWARM_MANAGER_DAEMON_MANAGER_PRIV_H

#include "common/crypto/identity.h"
#include "common/http/server.h"
#include "common/io/timer.h"
#include "common/rpc/rpc.h"
#include "manager/api/api.h"
#include "manager/backup/scheduled/scheduled.h"
#include "manager/daemon/discovery.h"
#include "manager/daemon/manager.h"
#include "manager/daemon/write_check.h"
#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/image/pull_queue.h"
#include "manager/https/acme/cert_loop.h"
#include "manager/https/https.h"
#include "manager/leader/announce.h"
#include "manager/leader/driver.h"
#include "manager/leader/link.h"
#include "manager/leader/node_request.h"
#include "manager/leader/proposer.h"
#include "manager/leader/roles.h"
#include "manager/state/consensus/consensus.h"
#include "manager/state/consensus/peer.h"
#include "manager/state/store/store.h"
#include "manager/status/alerts/alerts.h"
#include "manager/status/visualizer/visualizer.h"
#include "manager/trust/ca/ca.h"
#include "manager/trust/keys/sealer.h"
#include "manager/trust/keys/vault.h"
#include "swarm/v1/local.pb-c.h"

enum manager_state {
    MANAGER_WAITING,
    MANAGER_STARTING,
    MANAGER_RUNNING,
    MANAGER_FAILED,
    MANAGER_STATES
};

struct manager_keys {
    Swarm__V1__ManagerSecrets *secrets; /* as on disk; NULL if not yet created, or locked */
    bool locked;
    struct sealer *sealer;
    uint64_t edition; /* incremented at each change of the keyring */
    uint64_t fetched; /* generation of the unlock key that a user last fetched from this manager */
    struct sw_timer timer;
    bool writing; /* an update of the cluster object is in progress */
    int trouble;  /* result of the last manager_keys_update(), to log an error only once */
};

struct manager_alert_files {
    Swarm__V1__Alerts *webhooks; /* see alert_local_webhooks(); may be NULL */
    uint64_t keys_edition;       /* manager_keys.edition when that was written */
    bool webhooks_changed;       /* since then */
    bool state_changed;          /* ManagerFile.quorum_alerts has not been written to the disk */
    int64_t failed_ns;           /* CLOCK_MONOTONIC; 0 unless the last write has failed */
};

struct manager_excluded {  /* manager_excluded.c */
    struct sw_timer timer; /* stops the manager */
    struct sw_err why;
    uint64_t serial;       /* of the certificate that was refused; 0 if @why holds for any */
    bool ignores_refusals; /* one came while there was a leader */
    int64_t opened_ns;     /* view_time() when this process first became the leader */
};

struct manager_unconfirmed { /* manager_unconfirmed.c */
    struct sw_timer timer;   /* runs while there is a leader and some node is unconfirmed */
    int64_t leaderless_ns;   /* CLOCK_MONOTONIC: when the leader was lost; 0 if it has not been */
    bool is_asking;          /* the leader */
};

struct manager {
    uv_loop_t *loop;
    const char *state_dir;
    const char *run_dir;
    char *raft_dir; /* in @state_dir */
    void (*on_removed)(const char *run_dir);
    enum manager_state state;
    bool stopping;
    bool retiring;
    struct sw_timer retired; /* stops the manager after the leadership transfer */

    struct sw_identity *identity;
    Swarm__V1__ManagerFile *file;
    struct manager_keys keys;
    struct manager_alert_files alert_files;
    struct manager_excluded excluded;
    struct manager_unconfirmed unconfirmed;
    struct write_check write_check;
    struct sw_timer write_timer; /* runs while Raft does */

    struct view *view;
    struct view_observer observer;
    struct store *store;
    size_t deleted_bytes;  /* of files, since the heap was last trimmed */
    size_t uploaded_bytes; /* of chunks, since the last snapshot that they have caused */
    struct sw_timer trim_timer;
    struct proposer *proposer;
    struct sw_turn_queue *turns; /* for all long jobs */
    struct consensus *loading;   /* becomes @consensus when it has started */
    struct consensus *consensus;
    struct raft_peers *peers;
    struct discovery *discovery; /* NULL unless Raft is running */
    struct control control;
    struct dispatcher *dispatcher;
    struct volume_needs *volume_needs;
    struct node_conns conns;
    struct pull_queue *pull_queue;
    size_t located;        /* number of requests to locate an image so far */
    struct runner *runner; /* owns the state of the loops in manager_loops.c */
    struct runner *migration;
    struct driver *driver;
    struct roles *roles;
    struct leader_announce *leader_announce;
    struct ca *ca;
    struct https *https;
    struct backups *backups;
    struct volume_restores *volume_restores;
    struct problem_monitor *problems;
    struct alerts *alerts;
    struct cert_loop *certs;
    struct leader_link *link;
    struct api *api;
    struct metrics *metrics;
    struct visualizer *visualizer;

    struct http_router *router;
    struct http_server *http;
    struct sw_rpc_server *local;  /* control socket */
    struct sw_rpc_server *server; /* 2377 */
    struct sw_rpc_method methods[21];
    struct sw_rpc_method local_methods[5];
    struct sw_timer outcast_timer;
    struct sw_timer sweep_timer;
    struct sw_buf outcasts; /* ids of nodes that lost rights: their connections are closed soon */

    uint64_t start_index; /* end of the log when it was opened */
    bool current;         /* the store is as new as file->members: see manager_members.h */

    bool backing_up;
    bool leading;
    bool taken_over; /* the dispatcher and the loops of this term have been started */
    bool dropping;   /* the nodes of lost managers are being removed */
    bool lingering;  /* removing them failed and was postponed */
    struct sw_timer restored_timer; /* writes Cluster.restored_ns */
    uint64_t leader_id;
    char leader_addr[SW_RPC_ADDRESS_MAX];

    /* The setup under way. */
    struct sw_rpc_stream *setup_stream;
    Swarm__V1__ManagerSetup *setup;
    struct sw_rpc_conn *join_conn;
    bool joining;     /* the setup ends when this new manager votes */
    size_t join_next; /* which of setup->managers is asked */
    struct sw_err join_err;
    struct sw_timer join_timer;
    struct sw_timer report_timer; /* runs while the log is not opened because an alert is due */
    unsigned report_polls;
    bool bootstrapping;      /* the first transaction was proposed */
    struct sw_err setup_err; /* FAILED: why */
};

/* manager.c */
/* manager_driver_new(), manager_roles_new(), manager_backups_new(), manager_volume_restores_new() - like
 * the other functions with this signature, create() of a row in manager_loops.c. */
void *manager_driver_new(void *manager, struct leader_loop *loop);
void *manager_roles_new(void *manager, struct leader_loop *loop);
void *manager_backups_new(void *manager, struct leader_loop *loop);
void *manager_volume_restores_new(void *manager, struct leader_loop *loop);
/* manager_identity() - for the options of other modules; @arg is the manager. */
struct sw_identity *manager_identity(void *arg);
/* manager_read_barrier() - consensus_read_barrier(); @arg is the manager. */
[[nodiscard]] int manager_read_barrier(void *arg, consensus_done_cb *done, void *done_arg,
                                       struct sw_err *err);

/* manager_loops.c */
/* manager_loops_new() - create m->runner and all loops. */
void manager_loops_new(struct manager *m);

/* manager_force_new_cluster.c */
/* manager_force_new_cluster() - make this manager the only Raft member. Call it before Raft is
 * opened. */
[[nodiscard]] int manager_force_new_cluster(struct manager *m, struct sw_err *err);
/* manager_drop_others() - called on becoming the leader: after --force-new-cluster or a restore,
 * commit Cluster.restored_ns, start the leader's loops, and remove the lost managers' nodes. */
void manager_drop_others(struct manager *m);
/* manager_is_clearing() - true while that removal is pending and other work must wait for it. */
bool manager_is_clearing(const struct manager *m);
/* manager_lost_numbers() - an upper bound on the object keys or Raft indexes that the lost managers
 * can have used since the store's last write, assuming 1000 per second. Workers may know those
 * numbers, so they are skipped. */
uint64_t manager_lost_numbers(const struct manager *m);

/* manager_https.c */
void *manager_certs_new(void *manager, struct leader_loop *loop);
void *manager_https_new(void *manager, struct leader_loop *loop);
/* manager_proxy_is_current() - proxy_is_current() of struct api_options; @arg is the manager. */
bool manager_proxy_is_current(void *arg, uint64_t node);
/* manager_port_is_suspect() - likewise, port_is_suspect(). */
bool manager_port_is_suspect(void *arg, uint64_t service, uint32_t port);

/* manager_alerts.c */
void *manager_alerts_new(void *manager, struct leader_loop *loop);

/* manager_conns.c */
/* manager_conns_init() - set m->conns. */
void manager_conns_init(struct manager *m);

/* manager_alert_files.c */
/* manager_alert_files_load() - call it once m->file is loaded and the keys are started. */
void manager_alert_files_load(struct manager *m);
/* manager_alert_files_flush() - write what has changed to the state directory. It blocks. */
void manager_alert_files_flush(struct manager *m);
/* For struct alerts_options; @arg is the manager. */
const Swarm__V1__Alerts *manager_own_alerts(void *arg);
void manager_save_own_alerts(void *arg, Swarm__V1__Alerts *state);
const Swarm__V1__Alerts *manager_own_webhooks(void *arg);
void manager_save_own_webhooks(void *arg, Swarm__V1__Alerts *webhooks);

/* manager_memory.c */
void manager_memory_on_change(struct manager *m, const struct view_change *c);

/* manager_writable.c */
/* manager_writable_load() - report it if the previous process could not write. */
void manager_writable_load(struct manager *m);
/* manager_writable_start() - Raft has started: check it from now on. */
void manager_writable_start(struct manager *m);
/* manager_writable_failed() - this process ends because of @err. If that is a disk error, the next one
 * reports it. */
void manager_writable_failed(struct manager *m, const struct sw_err *err);

/* manager_volumes.c */

/* manager_volumes_init() - create m->volume_needs, and register the topics for volumes. */
void manager_volumes_init(struct manager *m);
/* manager_on_find_volumes() - on_call of METHOD_FIND_VOLUMES; @arg is the manager. */
void manager_on_find_volumes(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/* manager_backup.c */
http_handler manager_on_backup;
void manager_on_index(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/* manager_restore.c */
/* manager_restore() - carry out a setup in mode RESTORE. m->file must be newly created. */
[[nodiscard]] int manager_restore(struct manager *m, struct sw_err *err);

/* manager_file.c */
[[nodiscard]] int manager_file_load(const char *dir, Swarm__V1__ManagerFile **out,
                                    struct sw_err *err);
[[nodiscard]] int manager_file_save(const char *dir, const Swarm__V1__ManagerFile *f,
                                    struct sw_err *err);

/* migration_loop.c */
/* manager_migration_new() - the runner of the migration's loop; release it with runner_free(). */
struct runner *manager_migration_new(struct manager *m);

/* address_loop.c, observed_loop.c */

extern const struct leader_loop_ops address_loop_ops, observed_loop_ops;
extern const struct leader_loop_ops stack_loop_ops, stack_converter_ops, stack_collector_ops;
/* stack_loops_new() - the state of one of these three loops. @manager and @loop are borrowed, and must outlive it. */
void *stack_loops_new(void *manager, struct leader_loop *loop);
extern const struct leader_loop_ops claims_loop_ops;
void *claims_loop_new(void *manager, struct leader_loop *loop);
void *address_loop_new(void *manager, struct leader_loop *loop);
void *observed_loop_new(void *manager, struct leader_loop *loop);

/* manager_keys.c */
/* manager_keys_make() - generate the keys for a new log in m->file. @lock is the unlock key, or
 * NULL for no autolock. */
[[nodiscard]] int manager_keys_make(struct manager *m, const Swarm__V1__UnlockKey *lock,
                                    struct sw_err *err);
/* manager_keys_take() - store in m->file a copy of @ring, such as that from manager_keys_hand_out(). */
[[nodiscard]] int manager_keys_take(struct manager *m, const Swarm__V1__Keyring *ring,
                                    struct sw_err *err);
[[nodiscard]] int manager_keys_hand_out(void *arg, Swarm__V1__RaftJoinReply *reply);
/* manager_keys_start() - call this before Raft is opened and before any of the functions below. A
 * second call does nothing. */
[[nodiscard]] int manager_keys_start(struct manager *m, struct sw_err *err);
/* manager_keys_follow() - update the keyring from the store and the Raft membership. */
[[nodiscard]] int manager_keys_follow(struct manager *m, struct sw_err *err);
/* manager_keys_rotate() - leader only: encrypt further proposals with a new data key. */
[[nodiscard]] int manager_keys_rotate(struct manager *m, struct sw_err *err);
/* manager_keys_update() - do any pending work on the keys. @arg is the manager. */
void manager_keys_update(void *arg);
void manager_keys_update_soon(struct manager *m, uint64_t ms);
void manager_keys_cluster_changed(struct manager *m);
/* For raft_peers_options. */
const ProtobufCMessage *manager_keys_preface(void *arg, uint64_t member, uint64_t *edition);
[[nodiscard]] int manager_keys_on_preface(void *arg, const uint8_t *bytes, size_t len,
                                          struct sw_err *err);

/* manager_autolock.c */
/* manager_autolock_open() - read the keys from disk, unless they are already loaded. @key is the
 * unlock key, or NULL.
 * Return: 0; the errors of manager_file_load() and vault_get(). */
[[nodiscard]] int manager_autolock_open(struct manager *m, const uint8_t *key, struct sw_err *err);
/* manager_autolock_first() - manager_keys_make() for init --autolock. A new cluster has nothing to
 * lose, so it is locked before the key has been shown, and no key is ever written to disk
 * unencrypted. */
[[nodiscard]] int manager_autolock_first(struct manager *m, struct sw_err *err);
void manager_autolock_status(const struct manager *m, Swarm__V1__ManagerLocalStatus *st);
void manager_on_unlock(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
/* For api_options and struct control. */
enum api_lock manager_autolock_state(void *arg);
[[nodiscard]] int manager_autolock_fetch(void *arg, bool in_force,
                                         char out[SW_UNLOCK_KEY_CHARS + 1], struct sw_err *err);
[[nodiscard]] int manager_autolock_prepare(void *arg, uint64_t *generation, struct sw_err *err);

/* manager_status.c */
bool manager_votes(const struct manager *m);
void manager_on_status(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
void manager_reply_status(const struct manager *m, struct sw_rpc_stream *s);
/* manager_push_status() - push the status to swarmd. */
void manager_push_status(struct manager *m);

/* manager_setup.c */
void manager_on_setup(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
void manager_on_identity(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
void manager_setup_failed(struct manager *m, const struct sw_err *err);
/* manager_setup_progress() - look whether the setup can be answered now. */
void manager_setup_progress(struct manager *m);
void manager_setup_cancel(struct manager *m);

/* manager_excluded.c */
/* manager_excluded_on_revoked() - implements raft_peers_options.on_revoked; @arg is the manager. */
void manager_excluded_on_revoked(void *arg, const char *address);
/* manager_excluded_check_peer() - @peer connects. The manager stops soon if that shows it outdated. */
void manager_excluded_check_peer(struct manager *m, const struct sw_rpc_peer *peer);
/* manager_excluded_check_file() - may m->setup open the state? Return: 0; SW_E_FORBIDDEN; -errno. */
[[nodiscard]] int manager_excluded_check_file(const struct manager *m, struct sw_err *err);

/* manager_raft.c */
/* Begins to load the log; a later failure goes to manager_setup_failed(). Return: 0 or an error. */
[[nodiscard]] int manager_raft_open(struct manager *m, struct sw_err *err);
/* manager_take_over() - start the work of a leader, once in a term, when the state has been migrated. */
void manager_take_over(struct manager *m);
/* manager_on_discover() - the handler of METHOD_LOCAL_DISCOVER; @arg is the manager. */
void manager_on_discover(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
/* manager_raft_members() - the member ids of the latest configuration. Return: their number. */
size_t manager_raft_members(const struct manager *m, uint64_t ids[CONSENSUS_MEMBERS_MAX]);
/* manager_raft_member() - the member @raft_id of that configuration; all zeros if there is none. */
struct consensus_member manager_raft_member(const struct manager *m, uint64_t raft_id);
/* manager_refuse() - end @s with the error @code and the text @why. */
void manager_refuse(struct sw_rpc_stream *s, int code, const char *why);
/* manager_hold_stream() - call @done after a read barrier, which may be at once, unless @s is closed before.
 * @s then has no callbacks. @request: a message for @done, owned; or NULL. */
typedef void manager_held_cb(struct manager *m, struct sw_rpc_stream *s, bool is_leader,
                             const void *request);
void manager_hold_stream(struct manager *m, struct sw_rpc_stream *s, manager_held_cb *done,
                         void *request);
/* manager_raft_configure() - what the cluster's specification says about Raft may have changed. */
void manager_raft_configure(struct manager *m);
void manager_list_managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);

/* manager_keep_members() - the managers changed: remember them for the next start, once the store
 * is as new as what is remembered. */
void manager_keep_members(struct manager *m);
/* manager_tell_address() - Raft hears where this manager is by the store. */
void manager_tell_address(struct manager *m, const Swarm__V1__Node *n);
/* manager_is_current() - is it? Notices when it has become so. */
bool manager_is_current(struct manager *m);
/* manager_is_loaded() - is_loaded() of struct api_options; @arg is the manager. */
bool manager_is_loaded(void *arg);

/* manager_session.c */
void manager_on_session(struct sw_rpc_stream *stream, void *arg);
void manager_on_task_leases(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/* manager_usage.c */
void manager_on_usage(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
/* manager_poll_usage() - bring the visualizer's figures up to date; @arg: the manager. */
void manager_poll_usage(void *arg);
typedef void manager_usage_done(const uint8_t *bytes, size_t len, const struct sw_err *failed,
                                void *manager);
/* manager_ask_usage() - ask the leader for a UsageReply. Return: true if @done will be called. */
[[nodiscard]] bool manager_ask_usage(struct manager *m, manager_usage_done *done);

/* manager_unconfirmed.c */
/* manager_unconfirmed_init() - after m->problems and m->dispatcher exist: all ready nodes are unconfirmed. */
void manager_unconfirmed_init(struct manager *m);
/* manager_unconfirmed_set_leader() - call it when m->leader_id has changed. */
void manager_unconfirmed_set_leader(struct manager *m, bool has_leader);

/* manager_serve.c */
/* manager_watch_node() - a node changed; one that lost rights loses its connections, too: what a
 * peer may do is decided when it connects. @before, @after: NULL when there was or is none. */
void manager_watch_node(struct manager *m, const Swarm__V1__Node *before,
                        const Swarm__V1__Node *after);
/* manager_set_identity() - switch to an identity with a new certificate or new roots. @id is
 * owned. */
void manager_set_identity(struct manager *m, struct sw_identity *id);
/* manager_cast_out() - close its connections soon. */
void manager_cast_out(struct manager *m, const uint8_t *node_id);
/* manager_judge_again() - cast out whoever would not get the rights now that it was let in with. */
void manager_judge_again(struct manager *m);
[[nodiscard]] int manager_serve(struct manager *m,
                                struct sw_err *err); /* listen for nodes and browsers */

#endif

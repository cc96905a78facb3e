/* SPDX-License-Identifier: Apache-2.0
 * cluster.h - the simulated cluster: its nodes, its clients, the faults and the checks. */
#ifndef SWARM_TESTS_SIM_SYSTEM_CLUSTER_H
#define SWARM_TESTS_SIM_SYSTEM_CLUSTER_H

#include <jansson.h>

#include "agent/cluster/session/session.h"
#include "agent/cluster/worker/worker.h"
#include "common/base/strs.h"
#include "manager/view/view.h"
#include "tests/sim/system/machine.h"
#include "tests/sim/system/tables.h"

struct manager;

#define SECRET_PREFIX "the data of " /* followed by the secret's name */
#define VOLUME_PLUGIN "storage"

enum fault {
    FAULT_KILL_MANAGER,
    FAULT_CRASH_AT_WRITE,
    FAULT_STOP_MANAGER,
    FAULT_KILL_AGENT,
    FAULT_POWER,
    FAULT_PAUSE,
    FAULT_ISOLATE,
    FAULT_SPLIT,
    FAULT_LOSS,
    FAULT_RESET,
    FAULT_SLOW_DISK,
    FAULT_FULL_DISK,
    FAULT_CLOCK,
    FAULT_TABLE_UPDATE,
    FAULTS
};

/* The kind of run, which the seed chooses. */
struct plan {
    unsigned managers, workers; /* at the start */
    unsigned faults;            /* SW_BIT() of each enum fault that may occur */
    int64_t fault_gap_ns;       /* the longest time between two faults */
    int64_t disk_ns;
    unsigned snapshot_entries, trailing_entries;
    size_t piece_bytes;   /* the size at which the leader splits tables and assignments */
    size_t small_cluster; /* as in struct dispatcher_options */
    bool calm;            /* containers never fail and nodes are never down, so that O7 must hold */
    bool stable;          /* containers do not fail by themselves */
    bool role_changes;    /* nodes are promoted and demoted */
    bool late_manager;    /* one more manager joins during the faults */
    bool volumes;         /* the scenario of volume/ */
    bool mounts;          /* the scenario of mounts/, which also sets @volumes */
    bool combinations;    /* the scenario of combination/ */
    bool driven;          /* the scenario of driven/, which also sets @volumes */
};

struct node {
    struct host host;
    bool is_manager;
    bool retired; /* it was removed from the cluster and switched off */

    struct node *twin; /* its clone, or its original; NULL if there is none */

    /* Kept on its disk. */
    struct sw_sign_key machine_key, spare_key;
    bool is_copy;
    struct sw_identity *identity; /* NULL until it has joined */
    char manager_address[24];
    struct sw_strs managers;
    struct ctr_table *containers;
    unsigned promotions;     /* each has a new state directory */
    unsigned manager_starts; /* since the last promotion */
    bool forces_new_cluster; /* at the next start of its manager */

    /* swarmd. */
    struct process *agent;
    struct session *session; /* NULL until the worker has started */
    struct worker *worker;
    bool renewing;
    unsigned secret_buffers; /* locked memory that it has not released */
    struct tables tables;
    unsigned failing_updates; /* the next so many changes of a network cannot be applied */
    uint64_t key_epochs[2];   /* for which it has published a data plane key */

    bool has_data_plane; /* swarm-netd has keys; see data_plane.h */

    /* For check_session.c. */
    bool had_session, lost_after_removal;
    int64_t session_served_ns; /* when a dispatcher last got its request for a session */

    /* swarm-manager. */
    struct process *manager_process;
    struct manager *manager; /* NULL unless it is running */
    struct log_reader *log_reader;
};

struct cluster {
    struct plan plan;
    struct node *nodes[SIM_HOSTS_MAX];
    unsigned n_nodes;
    struct node *managers[8]; /* present and former ones */
    unsigned n_managers;
    bool clients_active;
    bool healed;            /* nothing fails any more, not even a container */
    struct view *committed; /* the state after the newest entry that any manager has applied */
    int64_t committed_ns;   /* when that entry was applied */
    uint64_t decided_index; /* the last entry that its proposer had applied */
    int64_t backup_ns, restored_ns; /* see recovery.h; 0: never */
    uint64_t restored_key;          /* objects with lower keys come from the backup */
    struct {
        unsigned faults, entries, promotions, demotions, restores, sessions, containers, operations,
            updates, refusals, sessions_at_old_leader, rejoins, rollbacks;
    } count;
};

extern struct cluster cluster;

/* node.c */
struct node *node_add(bool is_manager);
/** node_start() - power it on and start whichever of its programs is not running. */
void node_start(struct node *n);
void node_start_after(struct node *n, int64_t delay_ns);
/** node_set_manager() - start a manager with an empty disk, or end it for good. */
void node_set_manager(struct node *n, bool is_manager);
void node_kill_agent(struct node *n);
void node_kill_manager(struct node *n);
void node_power_off(struct node *n);
/** node_machine_of() - the machine that @object, which may be NULL, was created for; or NULL. */
struct node *node_machine_of(const struct view_node *object);
/** node_object() - its object in the committed state, or NULL. */
struct view_node *node_object(const struct node *n);

/* agent.c */
void agent_start(struct node *n);
/** agent_has_volume_plugin() - true if @n has VOLUME_PLUGIN. */
bool agent_has_volume_plugin(const struct node *n);
Swarm__V1__NodeDescription *agent_describe(void *node);

/* role.c */
/** role_follow() - promote or demote @n as the leader says in @info. */
void role_follow(struct node *n, const Swarm__V1__SessionInfo *info);

/* containers.c */
struct ctr_table *containers_new(struct node *n);
void containers_agent_killed(struct ctr_table *t);
void containers_power_off(struct ctr_table *t);
/** containers_check_interrupted() - when a session is up, no interrupted task counts as healthy. */
void containers_check_interrupted(const struct ctr_table *t);
unsigned containers_running(const struct ctr_table *t);
bool containers_task_runs(const struct ctr_table *t, uint64_t task);
/** containers_mount() - true if a container that has not exited has the volume @name. */
bool containers_mount(const struct ctr_table *t, const char *name);
void containers_each_running(const struct ctr_table *t,
                             void (*visit)(void *arg, const Swarm__V1__ContainerConfig *ctr),
                             void *arg);

/* exclusive.c */
/** exclusive_resources() - the generic resources that @n offers. Return: the number of @items. */
size_t exclusive_resources(const struct node *n, const char *const **items);
/** exclusive_owns() - true if other actions must not update @service. */
bool exclusive_owns(const struct view_object *service);
void exclusive_restart_database(void);
void exclusive_move_gpus(void);
/** exclusive_check_start() - O13 and O14 for a container that is about to run on @n. */
void exclusive_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr);

/* exclusive_slots.c */
#define EXCLUSIVE_SERVICE "singleton" /* the start of the names of its services */
/** exclusive_slots_act() - create, change or remove a service with swarm.exclusive. */
void exclusive_slots_act(void);
/** exclusive_slots_check_start() - O15 for a container that is about to run on @n. */
void exclusive_slots_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr,
                                 bool has_lease);

/* manager.c */
void manager_process_run(struct node *n);
/** manager_process_terminate() - as SIGTERM does: hand over the leadership and stop. */
void manager_process_terminate(struct node *n);
/** manager_process_new_identity() - pass the renewed certificate of @n to its manager, if any. */
void manager_process_new_identity(struct node *n);
/** manager_first_identity() - create the root CA and the identity of the first node. */
void manager_first_identity(struct node *n);
const struct sw_root *manager_root(void);
/** manager_leader() - the running manager that leads in the highest term, or NULL. */
struct node *manager_leader(void);
bool manager_leads(const struct node *n); /* in its own opinion */
bool manager_is_voter(const struct node *n);
struct http_router *manager_router(const struct node *n); /* NULL if it serves no requests */

/* client.c */
/** client_done - @status: HTTP, or 0 without a complete response. @body: borrowed; may be NULL. */
typedef void client_done(void *arg, int status, json_t *body);
/** client_call() - send an Engine API request to the manager on @n. @body: owned; may be NULL.
 * @done: called once, later; may be NULL. */
void client_call(struct node *n, json_t *body, client_done *done, void *arg, const char *method,
                 const char *target_format, ...) __attribute__((format(printf, 6, 7)));
/** client_cut_last_call() - close its connection now, unless it has its response. */
void client_cut_last_call(void);
struct node *client_any_manager(void);

/* registers.c */
void registers_start(void);
void registers_check(void);

/* workload.c */
void workload_start(void);
/** workload_choose_placement_labels() - perhaps set the placement labels in the service @spec. */
void workload_choose_placement_labels(json_t *spec);
/** workload_pick() - a random object of the committed state, or NULL if there is none. */
const struct view_object *workload_pick(enum view_kind kind);

/* dependencies.c */
/** dependencies_add() - give the new service @spec dependencies and a name, unless the run has enough
 * such services, and check from now on when its tasks start. */
void dependencies_add(json_t *spec);

/* workload_rollout.c */
/** workload_rollout() - stop, start, restart, promote, roll back or update a random service. */
void workload_rollout(void);

/* faults.c */
void faults_start(void);
void faults_heal(void);

/* check_log.c */
struct consensus_fsm;
void check_log_init(void);
/** check_log_rewind() - forget the entries after @index. cluster.committed becomes a new view. */
void check_log_rewind(uint64_t index);
/** check_log_attach() - check everything that the manager on @n applies through @fsm. */
void check_log_attach(struct node *n, struct consensus_fsm *fsm);
/** check_managers_at_rest() - all managers have the committed state, and the loops are done. */
void check_managers_at_rest(void);

/* check_session.c */
/** check_session_lost() - @n has no session now, and will try to open one. */
void check_session_lost(struct node *n);
void check_session_up(struct node *n);

/* check_join.c */
/** check_join_token_rotated() - the rotation of the worker token @token has been acknowledged. */
void check_join_token_rotated(const char *token);
/** check_join_is_refused() - start a join that must fail. */
void check_join_is_refused(void);

/* check_secret.c */
/** check_secret_files() - @files are the secrets of @task. */
void check_secret_files(uint64_t task, const struct container_file *files, size_t n);
/** check_secret_is_refused() - let a random node ask for secrets that it may not have. */
void check_secret_is_refused(void);
/** check_secrets_at_rest() - the agent on @n has no secret in its buffers or its database. */
void check_secrets_at_rest(const struct node *n);

/* check_node.c */
/** check_node_at_rest() - @n has the tasks and tables that follow from the committed state. */
void check_node_at_rest(struct node *n);

#endif

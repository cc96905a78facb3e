/* SPDX-License-Identifier: Apache-2.0
 * control.h - what users may ask of the cluster.
 *
 * Leader only. Every function takes what it is given (owned, also on failure), checks it, and
 * proposes one transaction. Return: 0, then @done fires exactly once, later; < 0 with @err when the
 * request is refused at once, then @done never fires. Error texts are Docker's. One loop thread. */
#ifndef SWARM_MANAGER_API_CONTROL_CONTROL_H
#define SWARM_MANAGER_API_CONTROL_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"

struct port_index;

struct control {
    struct view *view;         /* borrowed */
    struct proposer *proposer; /* borrowed */
    /** prepare_lock() - called before the unlock key changes. It switches to a new data key, so
     * that an old copy of a disk cannot decrypt the log entry with the new unlock key. @generation
     * is set to the generation for that unlock key. */
    int (*prepare_lock)(void *arg, uint64_t *generation, struct sw_err *err);
    void *arg;
    struct port_index *ports; /* NULL until a port is first checked */
};

/** control_txn() - an empty collection with fresh keys. */
struct txn *control_txn(const struct control *c);
/** control_fini() - free the indexes of @c. Call it before the view is freed. */
void control_fini(struct control *c);

/** @id: of the object, "" where there is none; borrowed. @err: code 0 when it is committed. */
typedef void control_done(void *arg, const char *id, const struct sw_err *err);

/* ---- services -------------------------------------------------------------------------------- */

struct control_origin {
    const char *author;  /* for the history; copied. NULL: unknown */
    const char *dropped; /* see manager/volume/rename.h; borrowed during the call */
    uint64_t deploy;     /* see manager/volume/rename.h */
};
/** control_service_create() - create a service, for a request from @by. */
[[nodiscard]] int control_service_create(struct control *c, Swarm__V1__ServiceSpec *spec,
                                         const struct control_origin *by, control_done *done,
                                         void *arg, struct sw_err *err);

struct control_service_update {
    const char *what;             /* id, name or prefix */
    uint64_t version;             /* expected */
    bool rollback;                /* to the previous specification; @spec is ignored */
    Swarm__V1__ServiceSpec *spec; /* owned */
    uint64_t to; /* with @rollback: this version of the history instead; @version is then ignored */
    const char *author;  /* for the history; copied. NULL: unknown */
    const char *dropped; /* see manager/volume/rename.h; copied */
    uint64_t deploy;     /* see manager/volume/rename.h */
    /* Only the mode, ForceUpdate with its image digest, and the credentials are taken from @spec. The
     * stored specification gets no new defaults. */
    bool only_scales;
};
[[nodiscard]] int control_service_update(struct control *c, const struct control_service_update *u,
                                         control_done *done, void *arg, struct sw_err *err);
[[nodiscard]] int control_service_remove(struct control *c, const char *what, control_done *done,
                                         void *arg, struct sw_err *err);

/** control_service_run() - start a run of the job @what now. The id that @done gets is the run's
 * iteration, in decimal. The errors are those of view_find() and manual_run_start(). */
[[nodiscard]] int control_service_run(struct control *c, const char *what, control_done *done,
                                      void *arg, struct sw_err *err);

struct one_off_request;
/** control_one_off() - one_off_create() with @r, which is borrowed during the call. @done gets the task's ID. */
[[nodiscard]] int control_one_off(struct control *c, const struct view_service *s,
                                  const struct one_off_request *r, control_done *done, void *arg,
                                  struct sw_err *err);

/** control_stack_act() - stop or start the services of the stack @name, which is copied.
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT for a stop while a deploy or a job without a schedule is running. */
[[nodiscard]] int control_stack_act(struct control *c, const char *name, bool stops,
                                    control_done *done, void *arg, struct sw_err *err);

enum control_service_action {
    CONTROL_SERVICE_STOP,    /* end all tasks until the next start; no error if it is stopped */
    CONTROL_SERVICE_START,   /* no error if it is not stopped */
    CONTROL_SERVICE_RESTART, /* replace all tasks as an update does, or start it if it is stopped */
    CONTROL_SERVICE_PROMOTE, /* resume an update that has paused after its first tasks */
};
struct control_service_request {
    const char *what; /* id, name or prefix */
    enum control_service_action action;
    const char *author; /* for the history; NULL: unknown */
};
/** control_service_act() - apply the action of @r (copied) to its service. The errors are
 * SW_E_INVALID for a job that does not support it, SW_E_CONFLICT if the state of its update does not
 * allow it, and those of view_find(). */
[[nodiscard]] int control_service_act(struct control *c, const struct control_service_request *r,
                                      control_done *done, void *arg, struct sw_err *err);

/** control_check_log_driver() - sw_log_driver_check() of @d. Pure. */
[[nodiscard]] int control_check_log_driver(const Swarm__V1__LogDriver *d, struct sw_err *err);
/**
 * control_validate_service() - validate a whole service specification. Pure; create and update call
 * it.
 * @was is the specification being replaced, or NULL. An error that both have is ignored: it was
 * accepted before, perhaps by an earlier version, and must not block other changes.
 */
[[nodiscard]] int control_validate_service(const Swarm__V1__ServiceSpec *spec,
                                           const Swarm__V1__ServiceSpec *was, struct sw_err *err);

/* ---- nodes ----------------------------------------------------------------------------------- */

[[nodiscard]] int control_node_update(struct control *c, const char *what, uint64_t version,
                                      Swarm__V1__NodeSpec *spec, control_done *done, void *arg,
                                      struct sw_err *err);
/** control_node_reboot() - create or renew the record of a planned reboot, or remove it if @plan is NULL.
 * @plan: owned. Its stage is PREPARING, or STOPPING to enter that stage. A renewal never shortens the record.
 * Fails with SW_E_CONFLICT if another node has a record, or if the boot ID or the stage does not fit. */
[[nodiscard]] int control_node_reboot(struct control *c, const char *what,
                                      Swarm__V1__NodeReboot *plan, control_done *done, void *arg,
                                      struct sw_err *err);
[[nodiscard]] int control_node_remove(struct control *c, const char *what, bool force,
                                      control_done *done, void *arg, struct sw_err *err);
/** control_node_drop() - remove a node unconditionally, even a manager. It must have left the Raft
 * configuration already. */
[[nodiscard]] int control_node_drop(struct control *c, const char *what, control_done *done,
                                    void *arg, struct sw_err *err);

/* ---- networks -------------------------------------------------------------------------------- */

[[nodiscard]] int control_network_create(struct control *c, Swarm__V1__NetworkSpec *spec,
                                         control_done *done, void *arg, struct sw_err *err);
/** control_network_enlarge() - add a subnet to the ingress network; see ingress_enlarge(). @subnet is
 * copied. */
[[nodiscard]] int control_network_enlarge(struct control *c, const char *what, const char *subnet,
                                          control_done *done, void *arg, struct sw_err *err);
[[nodiscard]] int control_network_remove(struct control *c, const char *what, control_done *done,
                                         void *arg, struct sw_err *err);

/* ---- the swarm ------------------------------------------------------------------------------- */

/** control_validate_cluster() - validate a whole swarm specification. Pure; used for updates and
 * for a new swarm. @was is the specification being replaced, or NULL. Earlier versions accepted
 * any name, so an unchanged name is allowed. */
[[nodiscard]] int control_validate_cluster(const Swarm__V1__ClusterSpec *spec,
                                           const Swarm__V1__ClusterSpec *was, struct sw_err *err);

struct control_cluster_update {
    uint64_t version;
    Swarm__V1__ClusterSpec *spec; /* owned */
    bool rotate_worker_token;
    bool rotate_manager_token;
    bool rotate_unlock_key;
    bool rotate_data_keys; /* of the overlay: a new epoch begins, whatever the period */
};
[[nodiscard]] int control_cluster_update(struct control *c, const struct control_cluster_update *u,
                                         control_done *done, void *arg, struct sw_err *err);

/* ---- secrets and configs --------------------------------------------------------------------- */

[[nodiscard]] int control_secret_create(struct control *c, Swarm__V1__SecretSpec *spec,
                                        control_done *done, void *arg, struct sw_err *err);
[[nodiscard]] int control_config_create(struct control *c, Swarm__V1__ConfigSpec *spec,
                                        control_done *done, void *arg, struct sw_err *err);

struct control_data_update { /* all copied */
    enum view_kind kind;     /* VIEW_SECRET or VIEW_CONFIG */
    uint64_t version;        /* expected */
    Swarm__V1__Annotations *annotations;
    bool has_data; /* if false, @data and @templating are left unchanged */
    ProtobufCBinaryData data;
    char *templating;
    bool generated; /* the request names the secret driver "generate" */
    bool all_users; /* also update services in its own stack and those still on an older revision */
    /* if not 0, replace the files in running tasks and send this signal instead of replacing the
     * tasks */
    uint32_t signal;
    const char *author; /* for the history of the services; NULL: unknown */
};
/** control_data_update() - update the labels of a secret or config. New content creates a new
 * revision, and the services that use the object are updated to it. */
[[nodiscard]] int control_data_update(struct control *c, const char *what,
                                      const struct control_data_update *u, control_done *done,
                                      void *arg, struct sw_err *err);
/** control_data_is_new() - true if @u would replace the content of the secret or config @o. */
bool control_data_is_new(const struct view_object *o, const struct control_data_update *u);
[[nodiscard]] int control_data_remove(struct control *c, enum view_kind kind, const char *what,
                                      control_done *done, void *arg, struct sw_err *err);

#endif

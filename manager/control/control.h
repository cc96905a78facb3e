/* SPDX-License-Identifier: Apache-2.0
 * control.h - what users may ask of the cluster.
 *
 * Leader only. Every function takes what it is given (owned, also on failure), checks it, and
 * proposes one transaction. Return: 0, then @done fires exactly once, later; < 0 with @err when the
 * request is refused at once, then @done never fires. Error texts are Docker's. One loop thread. */
#ifndef SWARM_MANAGER_CONTROL_CONTROL_H
#define SWARM_MANAGER_CONTROL_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"

struct control {
    struct view *view;         /* borrowed */
    struct proposer *proposer; /* borrowed */
    /** prepare_lock() - the unlock key is about to change: seal from now on with a data key that no
     * copy of a disk has. @generation: returned, for the new unlock key. */
    int (*prepare_lock)(void *arg, uint64_t *generation, struct sw_err *err);
    void *arg;
};

/** @id: of the object, "" where there is none; borrowed. @err: code 0 when it is committed. */
typedef void control_done(void *arg, const char *id, const struct sw_err *err);

/* ---- services -------------------------------------------------------------------------------- */

int control_service_create(struct control *c, Swarm__V1__ServiceSpec *spec, control_done *done,
                           void *arg, struct sw_err *err);

struct control_service_update {
    const char *what;             /* id, name or prefix */
    uint64_t version;             /* expected */
    bool rollback;                /* to the previous specification; @spec is ignored */
    Swarm__V1__ServiceSpec *spec; /* owned */
};
int control_service_update(struct control *c, const struct control_service_update *u,
                           control_done *done, void *arg, struct sw_err *err);
int control_service_remove(struct control *c, const char *what, control_done *done, void *arg,
                           struct sw_err *err);

/** control_validate_service() - the whole specification. Pure; part of create and update.
 * @was: what it is to replace, or NULL. What is wrong with both was taken once, by an older version
 * perhaps, and is no reason to refuse the rest. */
int control_validate_service(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                             struct sw_err *err);

/* ---- nodes ----------------------------------------------------------------------------------- */

int control_node_update(struct control *c, const char *what, uint64_t version,
                        Swarm__V1__NodeSpec *spec, control_done *done, void *arg,
                        struct sw_err *err);
int control_node_remove(struct control *c, const char *what, bool force, control_done *done,
                        void *arg, struct sw_err *err);
/** control_node_drop() - even a manager, which must be no Raft member any more. */
int control_node_drop(struct control *c, const char *what, control_done *done, void *arg,
                      struct sw_err *err);

/* ---- networks -------------------------------------------------------------------------------- */

int control_network_create(struct control *c, Swarm__V1__NetworkSpec *spec, control_done *done,
                           void *arg, struct sw_err *err);
int control_network_remove(struct control *c, const char *what, control_done *done, void *arg,
                           struct sw_err *err);

/* ---- the swarm ------------------------------------------------------------------------------- */

/** control_validate_cluster() - the whole specification. Pure; part of updates, and for the first
 * one. @was: what it is to replace, or NULL: older versions took any name, which may stay. */
int control_validate_cluster(const Swarm__V1__ClusterSpec *spec, const Swarm__V1__ClusterSpec *was,
                             struct sw_err *err);

struct control_cluster_update {
    uint64_t version;
    Swarm__V1__ClusterSpec *spec; /* owned */
    bool rotate_worker_token;
    bool rotate_manager_token;
    bool rotate_unlock_key;
    bool rotate_data_keys; /* of the overlay: a new epoch begins, whatever the period */
};
int control_cluster_update(struct control *c, const struct control_cluster_update *u,
                           control_done *done, void *arg, struct sw_err *err);

/* ---- secrets and configs --------------------------------------------------------------------- */

int control_secret_create(struct control *c, Swarm__V1__SecretSpec *spec, control_done *done,
                          void *arg, struct sw_err *err);
int control_config_create(struct control *c, Swarm__V1__ConfigSpec *spec, control_done *done,
                          void *arg, struct sw_err *err);

struct control_data_update { /* all copied */
    enum view_kind kind;     /* VIEW_SECRET or VIEW_CONFIG */
    uint64_t version;        /* expected */
    Swarm__V1__Annotations *annotations;
    bool has_data; /* false: the next two stay as they are */
    ProtobufCBinaryData data;
    char *templating;
    bool all_users;  /* also the services of its own stack, and any that stayed behind */
    uint32_t signal; /* for their tasks, which get the content in place; 0: they are replaced */
};
/** control_data_update() - new labels; other content makes a new revision, and its users follow. */
int control_data_update(struct control *c, const char *what, const struct control_data_update *u,
                        control_done *done, void *arg, struct sw_err *err);
int control_data_remove(struct control *c, enum view_kind kind, const char *what,
                        control_done *done, void *arg, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * cluster.h - the stage "read", for the cluster: what it has before the deploy. */
#ifndef SWARM_CLI_DEPLOY_READ_CLUSTER_H
#define SWARM_CLI_DEPLOY_READ_CLUSTER_H

#include "cli/deploy/command.h"

struct deploy_source;

struct deploy_cluster {
    const struct deploy_command *command;

    /* Of cluster_open(). */
    struct client *client;
    bool is_swarmd;   /* the daemon is not dockerd */
    bool uses_leader; /* the leader checks and applies the stack */
    json_t *record;   /* the response to GET /stacks/{name}?removed=1; NULL if there is none */

    /* Of cluster_read(). The maps go from a name to an object of Docker's API. */
    json_t *services, *networks; /* of the stack */
    json_t *
        all; /* such a map for "services", "networks", "local" (networks), "secrets" and "configs" of all stacks */
};

/* Functions that take @err return 0 or an error of the client. */

/** cluster_open() - connect, and read the stack's record. That must precede all other requests about the stack.
 * @out: zero; release with cluster_fini() also after a failure. */
[[nodiscard]] int cluster_open(const struct deploy_command *command, struct deploy_cluster *out,
                               struct sw_err *err);
/** cluster_prefetch() - announce the requests of cluster_read(). */
void cluster_prefetch(const struct deploy_cluster *c, const struct deploy_source *source);
/** cluster_read() - list the kinds of objects that @source may concern. */
[[nodiscard]] int cluster_read(struct deploy_cluster *c, const struct deploy_source *source,
                               struct sw_err *err);
void cluster_fini(struct deploy_cluster *c);

/** cluster_object() - the object @name of a @section of c->all. Borrowed; NULL if there is none. */
const json_t *cluster_object(const struct deploy_cluster *c, const char *section, const char *name);
/** cluster_has_foreign_network() - whether the network @name exists, and is not one of the stack. */
bool cluster_has_foreign_network(const struct deploy_cluster *c, const char *name);
/** cluster_spec() - the deployed specification of the service @spec, or NULL. Borrowed. */
const json_t *cluster_spec(const struct deploy_cluster *c, const json_t *spec);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * names.h - names of nodes and services by id, each asked for once. */
#ifndef SWARM_CLI_CMD_NAMES_H
#define SWARM_CLI_CMD_NAMES_H

#include "cli/cmd/command.h"

struct names {
    struct cli *cli;
    bool off;      /* --no-resolve: an id is its own name */
    json_t *known; /* "/nodes/<id>" -> name */
};

/** names_init() - an empty cache. @cli is borrowed, and must outlive it. Release it with names_fini(). */
void names_init(struct names *n, struct cli *cli, bool off);
void names_fini(struct names *n);
/** names_read() - learn the names of the services and nodes of @tasks in one round trip. After an error, each
 * name is asked for when it is needed. */
void names_read(struct names *n, const json_t *tasks);
const char *names_node(struct names *n,
                       const char *id); /* the id itself when nobody knows; "" for "" */
const char *names_service(struct names *n, const char *id);
/** names_node_in_use() - the id of the node that answers requests, which a failover changes.
 * @out: returned, release with sw_free()
 * Return: 0; the API's error; SW_E_UNAVAILABLE if the daemon reports no node ID. */
[[nodiscard]] int names_node_in_use(struct cli *cli, char **out, struct sw_err *err);
/** names_self() - "self" becomes the id of the context's own host, also after a failover; any other
 * @name is copied.
 * @out: returned, release with sw_free()
 * Return: 0; as names_node_in_use(); SW_E_UNAVAILABLE if the context has not recorded that id. */
[[nodiscard]] int names_self(struct cli *cli, const char *name, char **out, struct sw_err *err);

#endif

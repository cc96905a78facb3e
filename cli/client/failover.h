/* SPDX-License-Identifier: Apache-2.0
 * failover.h - a client that knows several managers of one cluster, and uses one that works.
 *
 * A manager list is {"ClusterID": ID, "Managers": [{"ID", "Hostname", "Host"}, ...]}. Its first
 * entry is the host that the user has named; the others were learned from the cluster. README.md has
 * the rules. Clones of the client stay with the manager that was in use when they were made. */
#ifndef SWARM_CLI_CLIENT_FAILOVER_H
#define SWARM_CLI_CLIENT_FAILOVER_H

#include "cli/client/client.h"

struct failover_options {
    json_t *list; /* referenced; the callback may change it */
    /* Called whenever a host has been selected.
     * @plain: borrowed for the call; connected to @host, without failover
     * @info:  the host's answer to GET /info */
    void (*on_selected)(void *arg, struct client *plain, const char *host, const json_t *info);
    void *arg;
};

/** failover_client_new() - like client_new(). @opt->host must be the first host of the list. */
[[nodiscard]] int failover_client_new(struct client **out, const struct client_options *opt,
                                      const struct failover_options *failover, struct sw_err *err);

/** failover_check() - connect to entry @index of the list of @c, as a failover would.
 * Return: 0 if it is a manager of the cluster; SW_E_UNAVAILABLE with the reason. */
[[nodiscard]] int failover_check(struct client *c, size_t index, struct sw_err *err);

/** failover_try_node() - connect to the daemon at @host with the settings of @c. Never prompts or prints.
 * Return: a client without failover, release with client_free(); NULL unless that is the working node @id
 * and the login succeeds without the user. */
struct client *failover_try_node(const struct client *c, const char *host, const char *id);

/** failover_note_answer() - record that the manager in use has sent data to a clone of @c. */
void failover_note_answer(struct client *c);

#endif

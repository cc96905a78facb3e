/* SPDX-License-Identifier: Apache-2.0
 * node_login.h - select nodes of the swarm and log in to them, for the commands that take "NODE... | --all".
 * They read the options "all" and "ssh-user". A node is an object of GET /nodes. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_LOGIN_H
#define SWARM_CLI_CMD_SWARM_NODE_LOGIN_H

#include "cli/cmd/swarm/setup.h"

/** node_login_select() - add to @ids the nodes in @names, which may include "self", or all nodes with --all.
 * It also calls setup_limit_requests(), and allows enough file descriptors for a login to each.
 * Return: 0; SW_E_INVALID for names together with --all; the API's error. */
[[nodiscard]] int node_login_select(struct cli *cli, const struct args *args,
                                    const struct strv *names, struct strv *ids, struct sw_err *err);

/** node_login_destinations() - append to @list the SSH destinations to try for @node. The context's own user comes
 * first. That one may lack sudo, or exist only on some nodes, so the label's user follows.
 * Return: as destination_of_node(); the API's error. */
[[nodiscard]] int node_login_destinations(struct cli *cli, const struct args *args,
                                          const json_t *node, struct strv *list,
                                          struct sw_err *err);

/** node_login_open() - become root on @node, without SSH if it is this computer, and check that the machine is
 * that node. After a failure it prints how to change the destination.
 * @out: returned; release with machine_free()
 * Return: as machine_open(), machine_become_root() and facts_check_identity(). */
[[nodiscard]] int node_login_open(struct cli *cli, const struct args *args, struct setup *s,
                                  const json_t *node, struct machine **out, struct facts *facts,
                                  struct sw_err *err);

/** node_hostname() - the host name of @node. Borrowed. */
const char *node_hostname(const json_t *node);

#endif

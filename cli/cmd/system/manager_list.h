/* SPDX-License-Identifier: Apache-2.0
 * manager_list.h - a context's list of managers (cli/client/failover.h), and the addresses in it. Pure.
 *
 * The list is stored in the context's Metadata, which Docker's client keeps and does not interpret. Its
 * member "User", if present, replaces the users of the nodes' labels. Release lists with json_decref(). */
#ifndef SWARM_CLI_CMD_SYSTEM_MANAGER_LIST_H
#define SWARM_CLI_CMD_SYSTEM_MANAGER_LIST_H

#include "cli/client/client.h"

#define MANAGER_LIST_PATH "Metadata.Failover" /* in meta.json */

/** manager_list_is_possible() - whether other hosts can be authenticated in the same way as @host. */
bool manager_list_is_possible(const char *host, const struct client_tls *tls);

/** manager_list_new() - a list that has only @host, and accepts any cluster there. */
json_t *manager_list_new(const char *host);

/** manager_list_of_context() - the list in the context @meta. It begins anew if the context has been
 * given another host. Return: NULL if the context has no failover. */
json_t *manager_list_of_context(const json_t *meta);

/** manager_list_first() - the entry of the context's own host. Borrowed. */
json_t *manager_list_first(const json_t *list);
/** manager_list_find() - the entry of the node @id, or NULL. Borrowed. */
json_t *manager_list_find(const json_t *list, const char *id);

/** manager_list_is_current() - whether @list has exactly the cluster and the managers in @info, the
 * answer of its first host to GET /info. */
bool manager_list_is_current(const json_t *list, const json_t *info);

/** manager_list_ssh_url() - the address of the daemon on @node, with the socket of the ssh:// address @like.
 * @user: as for destination_of_node(). Return: release with sw_free(); NULL if @node has no valid one. */
char *manager_list_ssh_url(const char *like, const char *user, const json_t *node);

struct manager_facts {   /* all borrowed */
    const char *host;    /* the URL in use */
    const json_t *info;  /* its answer to GET /info */
    const json_t *nodes; /* its answer to GET /nodes, with at least the managers */
    bool first_removed;  /* the first node of the list is no longer in the cluster */
};

/** manager_list_update() - the list that follows @list. The first entry stays first, even if it is no
 * longer a manager, until its node is removed. A manager without a usable address is left out. */
json_t *manager_list_update(const json_t *list, const struct manager_facts *facts);

#endif

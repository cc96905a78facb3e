/* SPDX-License-Identifier: Apache-2.0
 * destination.h - SSH destinations, "[user@]host[:port]", and what is derived from them. Pure.
 *
 * Release returned strings with sw_free(). */
#ifndef SWARM_CLI_PROVISION_DESTINATION_H
#define SWARM_CLI_PROVISION_DESTINATION_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define DESTINATION_LABEL "swarm.ssh" /* the node label that records the destination */

/** destination_parse() - validate @text, which may begin with "ssh://".
 * @out: returned; without the scheme, and with an IPv6 address in brackets
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int destination_parse(const char *text, char **out, struct sw_err *err);

/** destination_of_url() - the destination of a daemon address. Return: NULL unless it is ssh://. */
char *destination_of_url(const char *url);

/** destination_user() - Return: the user of @destination; "" if it names none or is NULL. */
char *destination_user(const char *destination);
/** destination_with_user() - @destination with @user instead of its own; without any if that is "". */
char *destination_with_user(const char *destination, const char *user);
/** destination_label() - the label DESTINATION_LABEL of @node, or "". Borrowed. */
const char *destination_label(const json_t *node);

/** destination_own_user() - the user that replaces those of the labels. These name the users of whoever created the
 * swarm, which may differ between the nodes. Somebody who logs in to one node as another user needs that everywhere.
 * @context: the destination of the daemon that the client uses, or NULL
 * @self:    that daemon's node
 * Return: "" to follow the labels. */
char *destination_own_user(const char *context, const json_t *self);

/** destination_to_record() - the label for @node after a login at @destination. A second person must not change
 * where the first logs in. @context, @self: as above. Return: NULL to keep the label. */
char *destination_to_record(const json_t *node, const char *destination, const char *context,
                            const json_t *self);

/** destination_context_name() - a valid context name that resembles the host of @destination. */
char *destination_context_name(const char *destination);

/**
 * destination_of_node() - where to log in to a node
 * @node:    the API's object
 * @user:    replaces the user; "" for none
 * @context: the destination of the daemon that the client uses; NULL if it does not use SSH
 * @is_self: @node is that daemon's node
 * @out:     returned
 *
 * The first that exists is used: @context for its own node, the label DESTINATION_LABEL, the
 * node's address with the user of @context.
 *
 * Return: 0; SW_E_INVALID for a malformed label; SW_E_NOT_FOUND if the node has no address.
 */
[[nodiscard]] int destination_of_node(const json_t *node, const char *user, const char *context,
                                      bool is_self, char **out, struct sw_err *err);

#endif

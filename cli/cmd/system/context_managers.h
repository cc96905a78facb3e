/* SPDX-License-Identifier: Apache-2.0
 * context_managers.h - keep the list of managers in a context up to date (manager_list.h). */
#ifndef SWARM_CLI_CMD_SYSTEM_CONTEXT_MANAGERS_H
#define SWARM_CLI_CMD_SYSTEM_CONTEXT_MANAGERS_H

#include "cli/cmd/command.h"

/** context_managers_record() - give the stored context @name a new list. @cli must be connected to the
 * host of that context. Return: 0; the API's error; SW_E_UNAVAILABLE if that is no manager with a leader;
 * -errno. */
[[nodiscard]] int context_managers_record(struct cli *cli, const char *name, struct sw_err *err);

/** context_managers_enable() - connect with the stored context @name, update or create its list, and
 * warn of each manager that a failover could not use.
 * Return: as context_managers_record(); SW_E_INVALID if its host cannot have a list. */
[[nodiscard]] int context_managers_enable(const struct cli *cli, const char *name,
                                          struct sw_err *err);
/** context_managers_disable() - remove the list. Return: as context_load() and context_save(). */
[[nodiscard]] int context_managers_disable(const char *name, struct sw_err *err);

/** context_managers_connect() - create cli->client, with failover. @cli must have a list.
 * Return: as client_new(). */
[[nodiscard]] int context_managers_connect(struct cli *cli, const struct client_options *opt,
                                           struct sw_err *err);

/** context_managers_passed_over() - the entry of the context's own host, borrowed, if another manager has
 * answered the last request; otherwise NULL. */
const json_t *context_managers_passed_over(const struct cli *cli);

/** context_managers_refresh() - read the managers again, if @cli has a list. A failure leaves that to a
 * later command. @quiet: do not announce new managers. */
void context_managers_refresh(struct cli *cli, bool quiet);

/** context_managers_explain_failure() - after a command has failed: if its host did not answer and it
 * may not use another manager, say so on standard error. */
void context_managers_explain_failure(const struct cli *cli);

#endif

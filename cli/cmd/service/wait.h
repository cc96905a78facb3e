/* SPDX-License-Identifier: Apache-2.0
 * wait.h - wait until a service has converged, and show how it goes. */
#ifndef SWARM_CLI_CMD_SERVICE_WAIT_H
#define SWARM_CLI_CMD_SERVICE_WAIT_H

#include "cli/cmd/command.h"

struct wait_request {
    const char *service;
    const json_t *before; /* the service before the change; NULL if a rollback would not undo it */
    bool quiet;
    bool until_complete; /* if it runs once, until its tasks have exited with status 0 */
};

/** wait_change() - waits until the service is as asked and stayed so for its monitor time.
 * An interrupt ends the waiting, not the service: a hint is printed and 0 returned.
 * Return: 0; SW_E_INTERNAL "service update paused: ...", "service rollback paused: ...", "the change was
 * undone: ..."; errors of the requests. */
[[nodiscard]] int wait_change(struct cli *cli, const struct wait_request *request,
                              struct sw_err *err);
/** wait_service() - wait_change() after a request that no rollback undoes, such as scaling. */
[[nodiscard]] int wait_service(struct cli *cli, const char *service, bool quiet,
                               struct sw_err *err);

#endif

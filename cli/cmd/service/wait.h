/* SPDX-License-Identifier: Apache-2.0
 * wait.h - wait until a service has converged, and show how it goes. */
#ifndef SWARM_CLI_CMD_SERVICE_WAIT_H
#define SWARM_CLI_CMD_SERVICE_WAIT_H

#include "cli/cmd/command.h"

/** wait_service() - polls until the service is as asked and stayed so for its monitor time.
 * An interrupt ends the waiting, not the service: a hint is printed and 0 returned.
 * After an automatic rollback, a warning is printed even with @quiet, and 0 is returned.
 * Return: 0; SW_E_INTERNAL "service update paused: ...", "service rollback paused: ..."; errors of the
 * requests. */
int wait_service(struct cli *cli, const char *service, bool quiet, struct sw_err *err);
/** wait_service_completed() - like wait_service(), but if the service runs once, wait until its tasks
 * have exited with status 0, even if its update has completed. */
int wait_service_completed(struct cli *cli, const char *service, bool quiet, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * login.h - "login" and "logout": store and remove registry credentials. */
#ifndef SWARM_CLI_CMD_IMAGE_LOGIN_H
#define SWARM_CLI_CMD_IMAGE_LOGIN_H

#include "cli/cmd/command.h"

extern const struct option login_options[];
int login_run(struct cli *cli, const struct args *args, struct sw_err *err);
int logout_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

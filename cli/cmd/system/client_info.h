/* SPDX-License-Identifier: Apache-2.0
 * client_info.h - what the client tells programs that take it for Docker's. */
#ifndef SWARM_CLI_CMD_SYSTEM_CLIENT_INFO_H
#define SWARM_CLI_CMD_SYSTEM_CLIENT_INFO_H

#include "cli/cmd/common.h"

/* Tools such as Ansible choose options and output formats by these versions. Compose 2.29 added
 * "--progress json", which this client lacks; buildx 0.13 added several outputs in one build. */
#define CLIENT_INFO_COMPOSE_VERSION "2.28.1+swarm"
#define CLIENT_INFO_BUILDX_VERSION  "0.12.1+swarm"

/** client_info_version() - the member "Client" of "version". Return: returned, json_decref(). */
json_t *client_info_version(struct cli *cli);
/** client_info_json() - the member "ClientInfo" of "info". Return: returned, json_decref(). */
json_t *client_info_json(struct cli *cli);
/** client_info_use_reported_version() - if the program is called as "docker", put the daemon's option
 * reported-version into @response, which is that of /version or /info. */
void client_info_use_reported_version(const struct cli *cli, json_t *response);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * cert.h - "swarm cert": the TLS certificates of routes. */
#ifndef SWARM_CLI_CMD_CERT_CERT_H
#define SWARM_CLI_CMD_CERT_CERT_H

#include "cli/cmd/command.h"

extern const struct command cmd_cert[];

#endif

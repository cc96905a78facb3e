/* SPDX-License-Identifier: Apache-2.0
 * container_socket.h - --use-api-socket: a container that talks to our daemon, as us. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_SOCKET_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_SOCKET_H

#include "cli/base/tar.h"
#include "cli/cmd/command.h"

/** socket_prepare() - mount the daemon's socket, and say where the credentials of registries will be
 * @auths: these; returned, release with json_decref(); NULL: there are none */
int socket_prepare(const struct cli *cli, json_t *body, json_t **auths, struct sw_err *err);
/** socket_hand_over() - put @auths into the container, which was made and not started yet. */
int socket_hand_over(struct client *c, const char *id, const json_t *auths, struct sw_err *err);

/** container_put_file() - write @e->size bytes of @content into a container; folders on the way are made. */
int container_put_file(struct client *c, const char *id, const struct tar_entry *e,
                       const void *content, struct sw_err *err);

#endif

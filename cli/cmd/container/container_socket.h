/* SPDX-License-Identifier: Apache-2.0
 * container_socket.h - --use-api-socket: give a container the daemon's socket and the user's
 * registry credentials. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_SOCKET_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_SOCKET_H

#include "cli/cmd/command.h"
#include "common/tar/tar.h"

/**
 * socket_prepare() - add the socket mount to @body and, if there are credentials, DOCKER_CONFIG
 * @auths: the credentials to pass to socket_put_credentials(); returned, release with json_decref(). Left
 *         unchanged if there are none.
 */
[[nodiscard]] int socket_prepare(const struct cli *cli, json_t *body, json_t **auths,
                                 struct sw_err *err);
/** socket_put_credentials() - write @auths into the container. Call it between create and start. */
[[nodiscard]] int socket_put_credentials(struct client *c, const char *id, const json_t *auths,
                                         struct sw_err *err);

/** container_put_file() - write @e->size bytes of @content to the file @e->path in a container.
 * Missing parent directories are created. With swarmd, but not with dockerd, the root file system
 * may be read-only if the container is not running. */
[[nodiscard]] int container_put_file(struct client *c, const char *id, const struct tar_entry *e,
                                     const void *content, struct sw_err *err);

#endif

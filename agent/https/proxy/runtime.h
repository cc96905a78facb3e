/* SPDX-License-Identifier: Apache-2.0
 * runtime.h - the client of HAProxy's runtime socket. The calls block; any thread.
 *
 * Each command has a connection of its own, so a reply cannot be taken for that of another command. */
#ifndef SWARM_AGENT_HTTPS_PROXY_RUNTIME_H
#define SWARM_AGENT_HTTPS_PROXY_RUNTIME_H

#include "agent/https/proxy/model/batch.h"
#include "common/base/err.h"

#define PROXY_SOCKET_DIR "/run" /* in the container */
#define PROXY_SOCKET     PROXY_SOCKET_DIR "/haproxy.sock"

/** proxy_runtime_open() - find the socket of the process whose directory in /proc is @proc_fd.
 * Return: an O_PATH descriptor, which the caller closes; -errno. */
[[nodiscard]] int proxy_runtime_open(int proc_fd, struct sw_err *err);
/** proxy_runtime_call() - execute one command. @reply: returned; release it with sw_free().
 * Return: 0; SW_E_DEADLINE; SW_E_EXHAUSTED if the reply is too long; -errno. */
[[nodiscard]] int proxy_runtime_call(int path_fd, const char *command, char **reply,
                                     struct sw_err *err);
/** proxy_runtime_run() - execute the commands of @batch and store their replies.
 * Return: as proxy_runtime_call(); SW_E_PROTOCOL if HAProxy has refused one. */
[[nodiscard]] int proxy_runtime_run(int path_fd, struct proxy_batch *batch, struct sw_err *err);

#endif

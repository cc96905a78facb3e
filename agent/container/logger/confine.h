/* SPDX-License-Identifier: Apache-2.0
 * confine.h - swarm-logger drops its privileges before it reads a log or contacts a server. */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_CONFINE_H
#define SWARM_AGENT_CONTAINER_LOGGER_CONFINE_H

#include "common/base/err.h"

/**
 * logger_confine() - switch to the user nobody and load the seccomp filter
 * @socket_path: the server's Unix socket; NULL if the server is on the network
 *
 * Afterwards the process can open files only for reading.
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int logger_confine(const char *socket_path, struct sw_err *err);

#endif

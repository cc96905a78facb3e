/* SPDX-License-Identifier: Apache-2.0
 * confine.h - swarm-tls drops its privileges before it accepts the first connection. */
#ifndef SWARM_AGENT_API_TLS_CONFINE_H
#define SWARM_AGENT_API_TLS_CONFINE_H

#include "common/base/err.h"

/** tls_confine() - switch to the user nobody and load the seccomp filter. Return: 0; -errno. */
[[nodiscard]] int tls_confine(struct sw_err *err);

#endif

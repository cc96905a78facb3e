/* SPDX-License-Identifier: Apache-2.0
 * confine.h - what swarm-tls gives up before it takes the first connection. */
#ifndef SWARM_AGENT_TLS_CONFINE_H
#define SWARM_AGENT_TLS_CONFINE_H

#include "common/base/err.h"

/** tls_confine() - become nobody and load the seccomp filter. Return: 0; -errno. */
int tls_confine(struct sw_err *err);

#endif

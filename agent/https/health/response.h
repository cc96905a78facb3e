/* SPDX-License-Identifier: Apache-2.0
 * response.h - recognize a proxy's response to a request for SW_HEALTH_PATH. Pure. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_RESPONSE_H
#define SWARM_AGENT_HTTPS_HEALTH_RESPONSE_H

#include "common/base/err.h"

enum { HEALTH_RESPONSE_DRAINING = 1 };

/** health_response_parse() - @text is what an untrusted server has sent. The error quotes nothing
 * of it but the status. Return: 0; HEALTH_RESPONSE_DRAINING; SW_E_PROTOCOL. */
[[nodiscard]] int health_response_parse(const char *text, struct sw_err *err);

#endif

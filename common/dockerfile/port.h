/* SPDX-License-Identifier: Apache-2.0
 * port.h - the arguments of EXPOSE, such as "80" or "8000-8010/udp". Private to this module. */
#ifndef SWARM_COMMON_DOCKERFILE_PORT_H
#define SWARM_COMMON_DOCKERFILE_PORT_H

#include "common/base/err.h"

#define EXPOSED_PORT_MAX 16 /* "65535/sctp" */

struct exposed_ports {
    unsigned first;
    unsigned last;
    const char *protocol; /* "tcp", "udp", "sctp" */
};

/** exposed_ports_parse() - parse one argument. As in Docker, a host port before a colon is ignored.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int exposed_ports_parse(const char *word, struct exposed_ports *out,
                                      struct sw_err *err);
/** exposed_port_format() - format a port as "80/tcp". */
void exposed_port_format(unsigned port, const char *protocol, char out[EXPOSED_PORT_MAX]);

#endif

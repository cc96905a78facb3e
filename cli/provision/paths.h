/* SPDX-License-Identifier: Apache-2.0
 * paths.h - which ports to test between machines before they join, and what the results mean. Pure.
 *
 * Nothing listens on a new machine, so a refused connection shows that its port is open. A UDP port is refused
 * by ICMP, which a firewall may drop although the port is open. Of these probes, only TCP is conclusive. */
#ifndef SWARM_CLI_PROVISION_PATHS_H
#define SWARM_CLI_PROVISION_PATHS_H

#include "cli/base/mem.h"
#include "common/base/ip.h"

#define PATHS_MANAGER_PORT 2377
#define PATHS_PEER_PORT    7946
#define PATHS_DATA_PORT    4789

struct path_end {
    const char *name;     /* borrowed */
    struct sw_ip address; /* that it advertises; if empty, none of its ports is tested */
    unsigned port;        /* of its manager */
    bool manager, leader; /* once it has joined */
    bool member;          /* it has joined already */
    struct strv blocked;  /* those of its probes that have failed */
};

struct paths {
    struct path_end *ends;
    size_t n;
    unsigned data_port;
    bool separate_data_path; /* it uses other addresses, and is not tested */
};

enum paths_result { PATHS_OPEN, PATHS_PARTLY_OPEN, PATHS_JOIN_FAILS };

/** paths_probes() - append what the end @from is to test, each as "ADDRESS/PORT/PROTOCOL". Paths between two
 * workers are left out, because they can be relayed. */
void paths_probes(const struct paths *p, size_t from, struct strv *probes);

/** paths_describe() - if a port of the end @to did not answer, append a line about it to @text. */
enum paths_result paths_describe(const struct paths *p, size_t to, struct sw_buf *text);

/** paths_print_rules() - append the rules that a provider's firewall needs. */
void paths_print_rules(const struct paths *p, struct sw_buf *text);

/** paths_is_public() - whether @ip is an address outside of the private, shared, loopback and link-local
 * ranges (RFC 6890). */
bool paths_is_public(struct sw_ip ip);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * options.h - what swarmd can be told: by its command line, its environment and its file. */
#ifndef SWARM_AGENT_OPTIONS_H
#define SWARM_AGENT_OPTIONS_H

#include "agent/agent.h"

struct options {
    struct agent_options a;
    struct sw_opt_list log_opts;
    struct sw_opt_list dns, dns_search, dns_opts;
    struct sw_opt_list ulimits;
    struct sw_opt_list pools;
    const char *bip;
    const char *ip;
    int64_t mtu;
    const char *config;
    int64_t log_level;
    bool ip_forward_no_drop;
    bool stop_all;
    uint64_t said;
};

extern const struct sw_conf options_conf; /* fills a struct options */

/** options_settle() - check what the table takes as mere text, and complete @o->a, which then
 * points into @o. May be called again. Return: 0; SW_E_INVALID, naming the option; -ENOMEM. */
int options_settle(struct options *o, struct sw_err *err);

#endif

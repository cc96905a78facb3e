/* SPDX-License-Identifier: Apache-2.0
 * options.h - the options of swarmd, from the command line, the environment and swarmd.conf. */
#ifndef SWARM_AGENT_DAEMON_OPTIONS_H
#define SWARM_AGENT_DAEMON_OPTIONS_H

#include "agent/daemon/agent.h"

struct options {
    struct agent_options a;
    struct sw_opt_list log_opts;
    struct sw_opt_list dns, dns_search, dns_opts;
    struct sw_opt_list ulimits;
    struct sw_opt_list cdi_dirs;
    struct sw_opt_list pools;
    const char *bip;
    const char *ip;
    int64_t mtu;
    int64_t log_level;
    int64_t link_local_iscsi; /* enum net_iscsi */
    bool ip_forward_no_drop;
    bool stop_all;
    bool check;
    uint64_t said; /* bit mask of the options that were given explicitly */
};

extern const struct sw_conf options_conf; /* fills a struct options */

/** options_settle() - parse and validate the options that the table stores as plain strings, and
 * complete @o->a, which then points into @o. May be called repeatedly.
 *
 * Return: 0; SW_E_INVALID, with the option's name in the message. */
[[nodiscard]] int options_settle(struct options *o, struct sw_err *err);

#endif

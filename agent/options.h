/* SPDX-License-Identifier: Apache-2.0
 * options.h - what swarmd can be told: by its command line, its environment and its file. */
#ifndef SWARM_AGENT_OPTIONS_H
#define SWARM_AGENT_OPTIONS_H

#include "agent/agent.h"

struct options {
    struct agent_options a;
    struct sw_opt_list log_opts;
    const char *config;
    int64_t log_level;
    bool stop_all;
};

extern const struct sw_conf options_conf; /* fills a struct options */

#endif

/* SPDX-License-Identifier: Apache-2.0
 * routes.h - whether the HTTPS routes of a service work. Pure.
 * common/rules/service/wait.h decides. */
#ifndef SWARM_CLI_CMD_VERDICT_ROUTES_H
#define SWARM_CLI_CMD_VERDICT_ROUTES_H

#include "cli/base/js.h"
#include "cli/cmd/verdict/finding.h"

struct routes_input { /* all borrowed */
    const json_t *service;
    const json_t *routes;     /* its elements of GET /routes */
    const json_t *https;      /* GET /https */
    int64_t unchanged_ns;     /* for how long its tasks and labels have been the same */
    int64_t settle_ns;        /* how long the leader takes to learn of a failure */
    bool only_others_changed; /* the command has changed other services, but not this one */
    int64_t now_ns;           /* monotonic */
};

/** routes_are_requested() - true if @service has a route label. */
bool routes_are_requested(const json_t *service);

/** routes_judge() - @refused_ns is the state, initially 0. */
enum finding_state routes_judge(int64_t *refused_ns, const struct routes_input *in,
                                struct finding *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * checks.h - which requests and connections show that a task serves. Pure.
 *
 * Each route gets a GET, unless it has check=off or the protocol h2c. Each other stated port on which the task listens
 * (awaited_ports.h) gets a connection on which nothing is sent. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LISTEN_CHECKS_H
#define SWARM_AGENT_CLUSTER_WORKER_LISTEN_CHECKS_H

#include "agent/container/monitor/listening.h"
#include "common/rules/task_status.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define CHECK_USER_AGENT "swarm-check"

struct check {
    uint16_t port;
    bool via_ingress, has_tls;
    bool is_listening;
    char *route;   /* its name; "" for a connection without a request */
    char *host;    /* that a visitor would ask for; nullptr without a request */
    char *request; /* as ctr_question.request */
};

struct checks {
    struct check v[SW_TASK_ANSWERS_MAX]; /* routes have at most half of them */
    size_t n;
};

/** checks_list() - those of @t, which listens on @found. @out: release with checks_fini(). */
void checks_list(const Swarm__V1__AssignedTask *t, const struct ctr_listening *found,
                 struct checks *out);
void checks_fini(struct checks *all);

#endif

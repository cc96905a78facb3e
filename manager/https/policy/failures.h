/* SPDX-License-Identifier: Apache-2.0
 * failures.h - the ports of routed services that proxies cannot connect to. Pure.
 *
 * A failure is confirmed after BACKEND_FAILURE_GRACE_MS, because a task without a health check is
 * running before it listens. That also limits how often a node's reports cause a write. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_FAILURES_H
#define SWARM_MANAGER_HTTPS_POLICY_FAILURES_H

#include <stdbool.h>

#include "common/base/map.h"
#include "swarm/v1/https.pb-c.h"

#define BACKEND_FAILURE_GRACE_MS 5000
#define BACKEND_FAILURES_MAX     1024 /* in one report */

struct backend_failures { /* zero is empty */
    /** changed() - the result of backend_failures_get() has changed for a port of @service. */
    void (*changed)(void *arg, uint64_t service);
    void *arg;
    struct sw_map by_port; /* private */
};

/** backend_failures_replace() - a node's report @was is replaced by @next. Both are borrowed and may be
 * NULL. Memory is freed when the last report is replaced by NULL. */
void backend_failures_replace(struct backend_failures *f, const Swarm__V1__HttpsReport *was,
                              const Swarm__V1__HttpsReport *next, int64_t now_ms);
/** backend_failures_confirm() - confirm those that are due. Return: true if others are waiting. */
bool backend_failures_confirm(struct backend_failures *f, int64_t now_ms);
/** backend_failures_get() - a confirmed failure, borrowed, or NULL. */
const Swarm__V1__HttpsBackendFailure *backend_failures_get(const struct backend_failures *f,
                                                           uint64_t service, uint32_t port);
/** backend_failures_has() - whether there is a failure, confirmed or not. */
bool backend_failures_has(const struct backend_failures *f, uint64_t service, uint32_t port);

#endif

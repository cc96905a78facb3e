/* SPDX-License-Identifier: Apache-2.0
 * notifier.h - announce problems and deliver the messages, for one stored state. Pure.
 *
 * A message is posted only from the committed state, and the next one only after the outcome of
 * this one has been committed. A leader change therefore loses no message, and only the one in flight can be
 * repeated. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_NOTIFIER_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_NOTIFIER_H

#include "common/base/id.h"
#include "manager/status/alerts/policy/announce.h"

enum alert_delivery_state { ALERT_DELIVERY_FREE, ALERT_DELIVERY_POSTING, ALERT_DELIVERY_DONE };

/* One attempt, from its start until its outcome is committed. */
struct alert_delivery {
    enum alert_delivery_state state;
    struct sw_id webhook;
    struct alert_result result;
};

struct alert_notifier {
    struct alert_announcer announcer;
    struct alert_delivery deliveries[ALERT_WEBHOOKS_MAX];
    /** post() - start to post @m to @w, which are borrowed for the call. Then or later, the owner
     * fills in @d->result, sets ALERT_DELIVERY_DONE and runs another step. */
    void (*post)(void *arg, struct alert_delivery *d, const Swarm__V1__AlertWebhook *w,
                 const Swarm__V1__AlertMessage *m);
    void *arg;
};

/** alert_notifier_init() - @n must not move until alert_notifier_fini(). The caller then sets @post
 * and @arg. */
void alert_notifier_init(struct alert_notifier *n);
/** alert_notifier_fini() - the caller must have canceled the posts in flight. */
void alert_notifier_fini(struct alert_notifier *n);

/**
 * alert_notifier_step() - start the deliveries that are due, and compute the next state
 * @stored: the committed state; borrowed
 * @next:   set to the state to commit, for pb_free(), or to NULL if nothing changes. The next step
 *          must wait until that commit has succeeded or failed.
 * @due_ms: lowered to the time at which a step is needed even if nothing else happens
 */
void alert_notifier_step(struct alert_notifier *n, const Swarm__V1__Alerts *stored,
                         const struct alert_input *in, Swarm__V1__Alerts **next, int64_t *due_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * webhook.h - add and remove the webhooks that receive alerts (manager/status/alerts).
 *
 * No error message contains the address or the token. An invalid name is not repeated either, since
 * it may be an address in the wrong place. */
#ifndef SWARM_MANAGER_API_CONTROL_WEBHOOK_H
#define SWARM_MANAGER_API_CONTROL_WEBHOOK_H

#include "manager/api/control/control.h"

#define CONTROL_WEBHOOK_TEXT_MAX 2048 /* bytes of an address or a token */

struct control_webhook { /* all copied */
    const char *name;
    const char *type; /* see alert_type_name() */
    const char *url;
    const char *token;   /* "" for none */
    int64_t interval_ns; /* of a heartbeat; 0 for the default */
};

/** control_webhook_add() - Return: 0, and done() follows; SW_E_INVALID; SW_E_CONFLICT if the name is
 * in use; SW_E_PRECONDITION if there are too many. */
[[nodiscard]] int control_webhook_add(struct control *c, const struct control_webhook *w,
                                      control_done *done, void *arg, struct sw_err *err);
/** control_webhook_remove() - Return: 0, and done() follows; SW_E_NOT_FOUND. */
[[nodiscard]] int control_webhook_remove(struct control *c, const char *name, control_done *done,
                                         void *arg, struct sw_err *err);
/** control_webhook_find() - the webhook, borrowed from @v. Return: NULL with SW_E_NOT_FOUND in @err. */
const Swarm__V1__AlertWebhook *control_webhook_find(const struct view *v, const char *name,
                                                    struct sw_err *err);

#endif

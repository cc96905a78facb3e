/* SPDX-License-Identifier: Apache-2.0
 * format.h - turn a message into the HTTP request that a type of webhook expects. Pure.
 *
 * Names and errors come from users, nodes and containers. They appear only in the body, never in a
 * header. The manual (deploy/docs/reference/alerts.md) describes the formats. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_FORMAT_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_FORMAT_H

#include "swarm/v1/objects.pb-c.h"
#include "swarm/v1/webhook.pb-c.h"

/** alert_format() - the request that posts @m to @w. The same arguments always yield the same
 * request, including the message's ID. @swarm_id: the cluster's ID as text.
 * Return: release with pb_free(). */
Swarm__V1__WebhookRequest *alert_format(const Swarm__V1__AlertWebhook *w,
                                        const Swarm__V1__AlertMessage *m, const char *swarm_id);

/** alert_type_name() - "json", "slack", "ntfy", "discord" or "heartbeat"; static. NULL for any
 * other @type. */
const char *alert_type_name(unsigned type);

#endif

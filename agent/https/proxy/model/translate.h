/* SPDX-License-Identifier: Apache-2.0
 * translate.h - validates the entries of an HttpsUpdate and turns them into items. Pure.
 *
 * This is the only way in which text from users or from a CA reaches HAProxy. The leader has checked it
 * too, but HAProxy would execute what follows a semicolon or a line break.
 *
 * Each function adds to @group, borrows the message, and returns false if that is invalid. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_TRANSLATE_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_TRANSLATE_H

#include "agent/https/proxy/model/items.h"
#include "swarm/v1/https.pb-c.h"

/* Of a certificate's names, chain and key together. A command must fit into HAProxy's tune.bufsize. */
#define PROXY_CERTIFICATE_MAX_BYTES 24576

/** proxy_translate_route() - a route with an invalid option is added as blocked. */
bool proxy_translate_route(struct proxy_items *all, struct proxy_group *group,
                           const Swarm__V1__HttpsRoute *route);
bool proxy_translate_certificate(struct proxy_items *all, struct proxy_group *group,
                                 const Swarm__V1__HttpsCertificate *certificate);
bool proxy_translate_challenge(struct proxy_items *all, struct proxy_group *group,
                               const Swarm__V1__HttpsChallenge *challenge);
bool proxy_translate_options(struct proxy_items *all, struct proxy_group *group,
                             const Swarm__V1__HttpsProxyOptions *options);

#endif

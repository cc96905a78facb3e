/* SPDX-License-Identifier: Apache-2.0
 * certificates.h - what the proxies need from manager/https/certs. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_CERTIFICATES_H
#define SWARM_MANAGER_HTTPS_POLICY_CERTIFICATES_H

#include "manager/https/policy/proxy_state.h"
#include "manager/view/view.h"

/** route_certificate() - the certificate to serve for @host, or NULL. That of "*" is the default
 * certificate. Release it with pb_free(). */
Swarm__V1__HttpsCertificate *route_certificate(const struct view *v, const char *host);
/** route_certificate_serves_any_host() - true if the route "*" uses the certificate of @name, even if no other
 * route has that host: it is added, removed but still stored, or a wildcard by ACME. */
bool route_certificate_serves_any_host(const struct view *v, const char *name);

/** route_certificates_note() - apply the change @c to the challenges in @out.
 * Return: the hosts whose certificate or status it may change, borrowed from @c: a host, a wildcard,
 * "*" for all, or NULL for none. */
const char *route_certificates_note(const struct view *v, const struct view_change *c,
                                    struct proxy_state *out);
/** route_challenges_load() - add the challenge of the next record after the key *@after to @out, and
 * advance *@after. Return: false at the end. */
bool route_challenges_load(const struct view *v, uint64_t *after, struct proxy_state *out);

#endif

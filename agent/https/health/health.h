/* SPDX-License-Identifier: Apache-2.0
 * health.h - the health of this node's ports 80 and 443. See README.md. Loop thread only. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_HEALTH_H
#define SWARM_AGENT_HTTPS_HEALTH_HEALTH_H

#include "agent/net/address/service.h"
#include "common/base/ip.h"
#include "swarm/v1/https_health.pb-c.h"
#include "swarm/v1/objects.pb-c.h"

struct https_health; /* opaque */
struct net;
struct uv_loop_s;

struct https_health_options { /* all borrowed until the loop has ended */
    struct uv_loop_s *loop;
    struct net *net;
    const char *run_dir;
    const char *libexec_dir;
    /** advertised() - the node's address; an empty one if it is not known. */
    struct sw_ip (*advertised)(void *arg);
    /** on_change() - the result of https_health_describe() has changed. */
    void (*on_change)(void *arg);
    void *arg;
};

/** https_health_new() - it does nothing until https_health_start(). @o is copied.
 * Return: never NULL; release with https_health_free(). */
struct https_health *https_health_new(const struct https_health_options *o);
/** https_health_start() - continue with the order that the previous swarmd had, if any. */
void https_health_start(struct https_health *h);
/** https_health_free() - a health check that fails on purpose keeps failing. NULL is legal. */
void https_health_free(struct https_health *h);
/** https_health_assign() - apply the leader's @order, which is copied. NULL: HTTPS is disabled. */
void https_health_assign(struct https_health *h, const Swarm__V1__HttpsHealthOrder *order);

/** https_health_describe() - set @d->https_health, unless HTTPS is disabled. That field must be
 * NULL before; @d owns the new message. */
void https_health_describe(const struct https_health *h, Swarm__V1__NodeDescription *d);
/** https_health_service() - would HTTPS work on the floating address @ip, if this node held it?
 * @connected: the node has a session. Return: ADDRESS_SERVES also if HTTPS does not use @ip. */
enum address_service https_health_service(const struct https_health *h, struct sw_ip ip,
                                          bool connected);

#endif

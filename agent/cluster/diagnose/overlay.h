/* SPDX-License-Identifier: Apache-2.0
 * overlay.h - probes the overlay paths to a few peers, as "swarm node ping" does. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_OVERLAY_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_OVERLAY_H

#include <jansson.h>

#include "common/base/err.h"
#include "swarm/v1/diagnose.pb-c.h"

#define OVERLAY_PEERS 4u

struct net;
struct overlay_probe; /* opaque */
struct uv_loop_s;

struct overlay_probe_options {
    struct uv_loop_s *loop; /* borrowed */
    struct net *net;        /* borrowed until done() or overlay_probe_cancel() */
    /* Borrowed for the call. Its peers are probed if they share a network with this node. Other
     * peers are added until there are OVERLAY_PEERS. */
    const Swarm__V1__DiagnoseRequest *request;
    /** done() - called once, in a later turn. @overlay is the part "Overlay" and is owned; it is
     * NULL after the error @err. The probe is released afterwards. */
    void (*done)(void *arg, json_t *overlay, const struct sw_err *err);
    void *arg;
};

/** overlay_probe_start() - Return: 0; SW_E_UNAVAILABLE if swarm-netd is not running; -ENOMEM. */
[[nodiscard]] int overlay_probe_start(struct overlay_probe **out,
                                      const struct overlay_probe_options *o, struct sw_err *err);
/** overlay_probe_cancel() - done() is not called. @p may be NULL. */
void overlay_probe_cancel(struct overlay_probe *p);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * vxlan_probe.h - test the UDP port of unencrypted overlay networks, for "swarm doctor".
 *
 * Nothing on a node answers at that port, so the probes are ARP requests (RFC 826) from the address
 * of a local container to containers on other nodes. They change no neighbor entry, because they
 * state only true addresses. */
#ifndef SWARM_AGENT_NET_KERNEL_VXLAN_PROBE_H
#define SWARM_AGENT_NET_KERNEL_VXLAN_PROBE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define VXLAN_PROBE_PEERS   4u /* nodes */
#define VXLAN_PROBE_TARGETS 4u /* containers on each; some of them may not have started yet */

struct kern;

struct vxlan_target {
    int link; /* index of the network's VXLAN device in the overlay namespace */
    uint32_t source, addr;
};

struct vxlan_peer {
    uint64_t node;
    bool answered;
    struct vxlan_target targets[VXLAN_PROBE_TARGETS];
    size_t n_targets;
};

struct vxlan_probe {
    int socket; /* a packet socket in the overlay namespace; -1 if there are no peers */
    struct vxlan_peer peers[VXLAN_PROBE_PEERS];
    size_t n_peers;
};

/** vxlan_probe_new() - choose nodes that share an unencrypted network with a container of this node.
 * There may be none. Call it in a job of @k, which is not used afterwards.
 * @out: returned; release with vxlan_probe_free()
 * Return: 0; -errno. */
[[nodiscard]] int vxlan_probe_new(struct vxlan_probe **out, struct kern *k, struct sw_err *err);

/** vxlan_probe_run() - send the probes and set the member "answered" of the peers. Blocks for up to
 * 1.5 seconds; any thread may call it, once. */
void vxlan_probe_run(struct vxlan_probe *p);

/** vxlan_probe_free() - @p may be NULL. */
void vxlan_probe_free(struct vxlan_probe *p);

#endif

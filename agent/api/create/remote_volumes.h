/* SPDX-License-Identifier: Apache-2.0
 * remote_volumes.h - before a volume or a standalone container is created, ask the leader whether the cluster
 * has data under that name. A container is refused if the volume has its home on another node.
 *
 * Only a volume that has files, and that no service has ever needed, is not checked. An empty one is, because
 * Compose creates a volume before its container. Without a session, or after two seconds without an answer,
 * nothing is found, so that standalone containers do not depend on the managers. */
#ifndef SWARM_AGENT_API_CREATE_REMOTE_VOLUMES_H
#define SWARM_AGENT_API_CREATE_REMOTE_VOLUMES_H

#include "agent/api/api_priv.h"

struct sw_rpc_stream;

struct remote_volumes { /* the caller fills in the first four members */
    const struct agent_api *api;
    /* For a container, a borrowed array, which gets one for each volume of another node; otherwise NULL. */
    json_t *warnings;
    /** done() - @err is NULL, or SW_E_CONFLICT for a replicated volume or that refusal. It may free this struct. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
    struct sw_rpc_stream *call;
};

/** remote_volumes_start() - check the mounts of @c, which is borrowed for the call. Return: true if done()
 * will be called; false if there is nothing to wait for. */
bool remote_volumes_start(struct remote_volumes *r, const Swarm__V1__ContainerSpec *c);
/** remote_volumes_start_name() - the same for a volume @name, unless this node has it. */
bool remote_volumes_start_name(struct remote_volumes *r, const char *name);
/** remote_volumes_cancel() - end a check that is running; done() is not called. */
void remote_volumes_cancel(struct remote_volumes *r);

#endif

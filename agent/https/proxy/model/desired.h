/* SPDX-License-Identifier: Apache-2.0
 * desired.h - keeps the items up to date from the leader's updates and the ingress table. Pure. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_DESIRED_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_DESIRED_H

#include "agent/https/proxy/model/items.h"
#include "agent/https/proxy/model/servers.h"
#include "agent/https/proxy/model/sources.h"
#include "swarm/v1/https.pb-c.h"

struct proxy_desired {
    struct proxy_items items;
    struct proxy_servers servers; /* the owner reports silent nodes to it, and refreshes it */
    /* private */
    struct proxy_sources sources;
    struct sw_map entries; /* of the updates, each with its group */
    uint64_t copies;       /* complete copies so far */
    bool copying;
    void (*on_change)(void *arg, enum proxy_kind kind, const char *key);
    void *arg;
};

/** proxy_desired_init() - @on_change: as in struct proxy_items. */
void proxy_desired_init(struct proxy_desired *d,
                        void (*on_change)(void *arg, enum proxy_kind kind, const char *key),
                        void *arg);
void proxy_desired_fini(struct proxy_desired *d);

/** proxy_desired_update() - apply @update, which is borrowed. No commands may be planned between the
 * pieces of one update. Return: the number of invalid entries. */
size_t proxy_desired_update(struct proxy_desired *d, const Swarm__V1__HttpsUpdate *update);
/** proxy_desired_on_table() - apply a difference of the ingress table, or a copy in one piece. @diff is
 * borrowed. */
void proxy_desired_on_table(struct proxy_desired *d, const Swarm__V1__NetworkTableDiff *diff);
/** proxy_desired_assume() - until the next complete copy, derive the servers of @target, which an
 * adopted HAProxy has. */
void proxy_desired_assume(struct proxy_desired *d, const char *target);

#endif

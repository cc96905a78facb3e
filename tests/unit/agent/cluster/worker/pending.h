/* SPDX-License-Identifier: Apache-2.0
 * pending.h - the asynchronous requests that the fakes have not completed. Private to world.c and
 * fake_net.c. */
#ifndef SWARM_TESTS_UNIT_AGENT_CLUSTER_WORKER_PENDING_H
#define SWARM_TESTS_UNIT_AGENT_CLUSTER_WORKER_PENDING_H

#include "agent/net/net.h"
#include "tests/unit/agent/cluster/worker/world.h"

enum kind { FETCH, CREATE, ATTACH, START, STOP, REMOVE, ADOPT, READOPT, CHANGE };

struct pending {
    struct pending *next;
    enum kind kind;
    struct container *c;
    char id[CONTAINER_ID_CHARS + 1];
    net_attach_cb attached;
    void (*fetched)(void *arg, const struct sw_err *err);
    void (*removed)(int status, const struct sw_err *err, void *arg);
    void (*each)(void *arg, const char *id, const struct net_result *r, const struct sw_err *err);
    void (*done)(void *arg);
    void *arg;
    struct net_port port; /* the first host-mode port */
    bool kills;           /* a stop with SIGKILL */
    size_t n_networks;
    uint64_t readopted; /* one bit for each index in world.sandbox */
};

/* pending_add() - queue a request. record_call() - append to world.calls. */
struct pending *pending_add(enum kind kind, struct container *c, const char *id);
void record_call(const char *text);
struct world_sandbox *sandbox_of(const char *id); /* NULL if there is none */

/* is_refused() - consume world.refuse_next; fills @err if it was set. */
bool is_refused(struct sw_err *err);

/* fake_net.c */
void answer_change(const struct pending *o, const struct sw_err *err);
void answer_readopt(const struct pending *o, const struct sw_err *err);
void answer_attach(const struct pending *o, const struct sw_err *err);
void fetch_image(void *arg, const char *reference,
                 void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * plan.h - turns the differences between the items and one HAProxy into commands. Pure.
 *
 * The caller alternates between proxy_plan_next(), executing the batch, and proxy_plan_done(). The first
 * batch lists what HAProxy contains, so starting, adopting and recovering from an error are the same.
 * After that only the items that have changed are compared. Times are monotonic. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_PLAN_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_PLAN_H

#include "agent/https/proxy/model/actual.h"
#include "agent/https/proxy/model/desired.h"

/* How long the requests of a disabled server are counted. No task waits longer for its stop signal. */
#define PROXY_DRAIN_MS 5000
/* HAProxy does not count the requests that wait to retry a server, and some versions crash if it is
 * deleted under them. So a server is kept for this long after its task or route is gone. */
#define PROXY_DELETE_MS 60000

struct proxy_plan {
    struct proxy_desired *desired; /* borrowed */
    struct proxy_actual actual;    /* as it will be after the present batch */
    bool listed;                   /* @actual is known */
    bool out_of_backends;
    /* private */
    bool compared;                    /* all items have been marked since they became complete */
    struct sw_map dirty[PROXY_KINDS]; /* sets of keys, which they own */
    struct sw_map retired;            /* the servers that wait for their deletion */
    int64_t count_at_ns, delete_at_ns;
};

/** proxy_plan_init() - @backends: as for proxy_config(), at least 1. */
void proxy_plan_init(struct proxy_plan *p, struct proxy_desired *desired, unsigned backends);
void proxy_plan_fini(struct proxy_plan *p);
/** proxy_plan_reset() - a batch has failed: begin again with a listing. */
void proxy_plan_reset(struct proxy_plan *p);
/** proxy_plan_mark() - call it from proxy_desired's on_change(). */
void proxy_plan_mark(struct proxy_plan *p, enum proxy_kind kind, const char *key);

/**
 * proxy_plan_next() - fill the empty batch @out
 * @complete: the items come from a leader. If not, HAProxy may know more than they say, and only the
 *            servers on silent nodes are disabled and enabled again.
 *
 * Return: if @out stays empty, when to call again without a change; INT64_MAX for never.
 */
int64_t proxy_plan_next(struct proxy_plan *p, bool complete, int64_t now_ns,
                        struct proxy_batch *out);
/** proxy_plan_done() - take the replies of a batch in which no command has failed. Return: false if one
 * is malformed; the plan must then be reset. */
bool proxy_plan_done(struct proxy_plan *p, struct proxy_batch *batch, int64_t now_ns);

/** proxy_plan_is_ready() - whether HAProxy has been filled and accepts clients. */
bool proxy_plan_is_ready(const struct proxy_plan *p);
/** proxy_plan_has_uploads() - whether certificates were left for the next batch. */
bool proxy_plan_has_uploads(const struct proxy_plan *p);
/** proxy_plan_busy_tasks() - add to the set @tasks the keys of the tasks whose disabled servers have
 * requests in progress. */
void proxy_plan_busy_tasks(const struct proxy_plan *p, struct sw_map *tasks);

#endif

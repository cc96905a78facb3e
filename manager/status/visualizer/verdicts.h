/* SPDX-License-Identifier: Apache-2.0
 * verdicts.h - the health of each service (problems/verdict/health.h), kept up to date. Pure.
 *
 * A service is examined again only after a change that can affect it, or when its result is due. One with many tasks
 * then rests in proportion to their number. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_VERDICTS_H
#define SWARM_MANAGER_STATUS_VISUALIZER_VERDICTS_H

#include <jansson.h>

#include "manager/status/problems/verdict/health.h"
#include "manager/view/key_queue.h"

struct verdicts { /* set the first members, zero the rest, and call verdicts_reset() */
    const struct failures *failures;              /* borrowed, with their view */
    const struct unconfirmed *unconfirmed;        /* borrowed; may be NULL */
    void (*changed)(void *arg, uint64_t service); /* verdicts_put() has a new result */
    void *arg;
    int64_t due_ms; /* when verdicts_step() is needed; 0: not before a change */
    bool skips;     /* nobody needs the results now, so those that are due become unknown */

    /* private */
    struct sw_map services; /* key -> its result, owned */
    struct keys round;      /* the services that remain to be examined */
    struct view_cursor tasks;
    struct health_scan scan;
    char *proxy_problem;
    bool in_round, nodes_changed, proxy_changed, has_skipped;
};

/** verdicts_reset() - the view was replaced: forget all results. */
void verdicts_reset(struct verdicts *all);
/** verdicts_note() - look at one applied change of any kind. */
void verdicts_note(struct verdicts *all, const struct view_change *c);
/** verdicts_note_nodes() - the unconfirmed nodes have changed. */
void verdicts_note_nodes(struct verdicts *all);
/** verdicts_mark() - examine the service with @key again, if it exists. */
void verdicts_mark(struct verdicts *all, uint64_t key);
/** verdicts_step() - do one slice, after the failures have been recounted. Return: true if more remain. */
bool verdicts_step(struct verdicts *all, int64_t now_ms);
/** verdicts_put() - set "health", "running" and "wanted" of @service, the JSON of that with @key, once they are known. */
void verdicts_put(json_t *service, const struct verdicts *all, uint64_t key);
void verdicts_fini(struct verdicts *all);

#endif

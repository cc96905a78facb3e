/* SPDX-License-Identifier: Apache-2.0
 * forecast.h - what a drain, or the exclusion of a node, does with the local volumes
 * of services on that node. Pure. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_FORECAST_H
#define SWARM_MANAGER_STORAGE_MOVE_FORECAST_H

#include "common/base/buf.h"
#include "manager/view/view.h"

enum drain_outcome {
    DRAIN_MOVES,   /* the volume is moved, and the task runs on the node until then */
    DRAIN_STAYS,   /* it cannot be moved now, so the task stays with it; that is a problem */
    DRAIN_WAITS,   /* it is left behind, and the task stays pending (swarm.lost-volume=wait) */
    DRAIN_LEAVES,  /* it is left behind, and the task starts elsewhere without its data */
    DRAIN_UNKNOWN, /* DRAIN_MOVES or DRAIN_STAYS: no target was searched */
};

struct drain_forecast { /* everything is borrowed until visit() returns */
    const struct view_service *service;
    const char *volume; /* or the path of a folder (manager/volume/folder.h) */
    enum drain_outcome outcome;
    const char *reason; /* for DRAIN_STAYS, with the way out if there is a specific one; else "" */
    bool is_new;        /* the service does not have to leave the node as it is now */
};

struct drain_query {
    const struct view *view;
    const struct view_node *node;
    const Swarm__V1__NodeSpec *next;    /* NULL: the present one */
    const struct view_service *service; /* NULL: all */
    /* Gives DRAIN_UNKNOWN instead of searching. So do all volumes after about 4,000 checks of targets. */
    bool without_targets;
    bool (*visit)(void *arg, const struct drain_forecast *f); /* true ends the forecast */
    void *arg;
};

/**
 * drain_forecast() - call q->visit for each service that has to leave the node, and each of its homes
 * with data there
 *
 * Services that write to a volume come before its jobs and read-only users. Free resources and the
 * nodes' policies are not known in advance. It reads all Volume objects three times.
 */
void drain_forecast(const struct drain_query *q);

/** drain_is_blocked() - true if a volume that @s has to take from @node cannot be moved now. That volume and the reason
 * are then appended to @why. It may be a move that has failed or was canceled since the node and the service were last
 * updated. A lack of room is known only from a stored refusal. */
bool drain_is_blocked(const struct view *v, const struct view_node *node,
                      const struct view_service *s, struct sw_buf *why);

/** volume_move_has_conflict() - true if a copy on @target is in the way of a move of @volume, which takes other volumes along.
 * @why then names the remedy. @source may be NULL. */
bool volume_move_has_conflict(const struct view *v, const struct view_node *source,
                              const char *volume, const struct view_node *target,
                              struct sw_err *why);

#endif

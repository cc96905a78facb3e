/* SPDX-License-Identifier: Apache-2.0
 * forecast.h - what a drain, or a label or role that excludes a node, does with the local volumes
 * of services on that node. Pure. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_FORECAST_H
#define SWARM_MANAGER_STORAGE_MOVE_FORECAST_H

#include "manager/view/view.h"

struct scheduler;

enum drain_outcome {
    DRAIN_MOVES,  /* the volume is moved, and the task runs on the node until then */
    DRAIN_STAYS,  /* it cannot be moved now, so the task stays with it; that is a problem */
    DRAIN_WAITS,  /* it is left behind, and the task stays pending (swarm.lost-volume=wait) */
    DRAIN_LEAVES, /* it is left behind, and the task starts elsewhere without its data */
};

struct drain_forecast { /* everything is borrowed until visit() returns */
    const struct view_service *service;
    const char *volume; /* or the path of a running task's folder (manager/volume/folder.h) */
    enum drain_outcome outcome;
    const char *reason; /* for DRAIN_STAYS, with the way out if there is a specific one; else "" */
    bool is_new;        /* the service does not have to leave the node as it is now */
};

struct drain_query {
    const struct view *view;
    const struct view_node *node;
    const Swarm__V1__NodeSpec *next; /* NULL: the present one */
    /* Loaded (inspect_load()). If it is NULL, targets are checked for constraints, but not for room. */
    struct scheduler *scheduler;
    /* For how many volumes a target is searched. Each search reads all nodes and all Volume objects.
     * Further volumes that should move are reported as DRAIN_MOVES. */
    unsigned searches_max;
    void (*visit)(void *arg, const struct drain_forecast *f);
    void *arg;
};

/**
 * drain_forecast() - call q->visit for each service that has to leave the node, and each of its current
 * copies there
 *
 * Services that write to a volume come before its jobs and read-only users. Free disk space and the
 * nodes' policies are not known in advance. It reads all Volume objects twice.
 */
void drain_forecast(const struct drain_query *q);

#endif

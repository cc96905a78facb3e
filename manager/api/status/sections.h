/* SPDX-License-Identifier: Apache-2.0
 * sections.h - the parts of the response to GET /status.
 *
 * Each part has a state that starts as {0}, and a step function for list.h. A step examines about
 * one object and writes to the list. The last one closes what the part has opened, and returns
 * false. Every member that a part writes begins with a comma. */
#ifndef SWARM_MANAGER_API_STATUS_SECTIONS_H
#define SWARM_MANAGER_API_STATUS_SECTIONS_H

#include "manager/api/api_priv.h"
#include "manager/api/status/survival.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/status/problems/verdict/health.h"

/* ---- nodes.c: "Nodes", "Managers" and "FullestDisk" ---- */

struct status_nodes {
    int total, ready, disconnected, down, unconfirmed, drained, paused;
    int managers, reachable, joining;
    uint64_t leader; /* the key of its node */
    json_t *fullest_disk;
    double fullest_share; /* of its blocks or inodes that is used, from 0 to 1 */
};

bool status_nodes_step(struct status_nodes *s, struct api_list *l);
void status_nodes_fini(struct status_nodes *s);
/** status_managers_may_fail() - on the leader, how many further managers the quorum can lose. @total: all managers. */
int status_managers_may_fail(const struct api *a, int *total);

/* ---- services.c: "Services" and "Stacks" ---- */

struct status_services {
    struct view_cursor tasks; /* open while the tasks of a service are being counted */
    struct health_scan health;
    char *proxy_problem;
    int total, converged, stopped, jobs;
    json_t *stacks;    /* a set of names; NULL before the first step */
    json_t *modified;  /* see stack/modified.h */
    bool has_services; /* they have been written, and the records of stacks follow */
    uint64_t stack;    /* the key of the last of those */
    struct survival survival;
};

bool status_services_step(struct status_services *s, struct api_list *l);
void status_services_fini(struct status_services *s);

/* ---- routes.c: "Routes" ---- */

struct status_routes {
    struct view_cursor services;
    char *proxy_problem;
    int total, working, stopped, unknown;
};

bool status_routes_step(struct status_routes *s, struct api_list *l);
void status_routes_fini(struct status_routes *s);

/* ---- data.c: "Backups" and "Data" ---- */

struct status_data {
    struct data_places places;
    json_t *incomplete; /* the nodes that have too many volumes or mounts to report */
};

bool status_data_step(struct status_data *s, struct api_list *l);
void status_data_fini(struct status_data *s);

/* ---- route.c ---- */

/** status_write_member() - write the member @name with @value, which is owned. */
void status_write_member(struct api_list *l, const char *name, json_t *value);
/** status_open_list() - begin the object @name with the array @list, for api_list_add(). */
void status_open_list(struct api_list *l, const char *name, const char *list);
/** status_close_list() - end that array, add the members of @rest (owned), and end the object. */
void status_close_list(struct api_list *l, json_t *rest);

#endif

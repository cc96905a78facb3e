/* SPDX-License-Identifier: Apache-2.0
 * catalog.h - the tables that nodes get, kept up to date as feeds of encoded records. Pure.
 *
 * Each record is an encoded TableUpdate with one entry, so that records can be concatenated into a
 * message. A change of an object updates that object's records at once. What depends on many
 * objects, such as the first build or all endpoints of a node that went down, is left to
 * catalog_work(). */
#ifndef SWARM_MANAGER_DISPATCHER_TABLE_CATALOG_H
#define SWARM_MANAGER_DISPATCHER_TABLE_CATALOG_H

#include "manager/dispatcher/table/feed.h"
#include "manager/view/cursor.h"
#include "manager/view/key_queue.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct catalog_network {
    struct sw_list link;         /* catalog.all_networks */
    struct sw_list ingress_link; /* catalog.ingress, while @ingress is true */
    uint64_t key;
    size_t refs;
    bool usable;  /* it has a VNI, and either exists or is @removed */
    bool removed; /* it is kept for the tasks that are still stopping on it */
    uint32_t vni;
    bool ingress;
    struct feed settings;
    struct feed members;  /* every node that takes part, with its data plane keys */
    struct feed backends; /* ingress only: the members that know all others */
    struct feed entries;  /* services and endpoints */
};

/* A network that a node or a service is on. */
struct catalog_use {
    struct catalog_network *network; /* holds a reference */
    size_t endpoints;                /* live tasks and standalone containers */
};

struct catalog_user {    /* a node or a service */
    struct sw_list link; /* catalog.all_users */
    uint64_t key;
    struct catalog_use *uses;
    size_t n_uses;
    bool is_manager;
    struct sw_map standalone; /* of a node; see catalog_node.c */
};

struct catalog_options {
    const struct view *view; /* borrowed */
    /** on_node() - the node's networks or its own entries may have changed. */
    void (*on_node)(void *arg, uint64_t node);
    /** on_task() - the task's node must be sent the task again. */
    void (*on_task)(void *arg, const Swarm__V1__Task *t);
    void *arg;
};

struct catalog {
    struct catalog_options o;
    struct sw_list link;    /* for the owner */
    bool ready;             /* the first build is complete */
    struct sw_list changed; /* feed.link of the feeds with changes and readers */
    struct feed nodes;      /* the node list */
    struct feed managers;   /* the part of it about present and former managers */
    struct sw_map networks;
    struct sw_map removed; /* VNI -> the network that is `removed` */
    struct sw_list all_networks;
    struct sw_list ingress;
    struct sw_map users;
    struct sw_list all_users;
    /* The services for which stack_is_replacing() was true, each with the key of its stack. */
    struct sw_map deploying;
    struct sw_map handovers;    /* likewise the removed services that have a StackHandover */
    struct keys stale_services; /* those whose stack has changed since */
    size_t stage;               /* of the first build */
    struct view_cursor build;   /* in that stage */
    struct view_cursor sweep;   /* open while all nodes are being refreshed */
    struct sw_list jobs;        /* services and nodes whose tasks must be refreshed */
    struct sw_map job_by_owner;
    struct view_cursor job; /* open while the tasks of one of them are being refreshed */
    bool job_resends;
    struct sw_buf scratch;
};

/** catalog_new() - an empty catalog, which catalog_work() fills. */
struct catalog *catalog_new(const struct catalog_options *o);
/** catalog_close() - stop using the view. The feeds must have no readers. */
void catalog_close(struct catalog *c);
/** catalog_dispose() - free up to @max records of a closed catalog. Return: true if none was left
 * and @c has been freed. */
bool catalog_dispose(struct catalog *c, size_t max);

/** catalog_on_change() - call it for every change of the view. */
void catalog_on_change(struct catalog *c, const struct view_change *change);
bool catalog_has_work(const struct catalog *c);
/** catalog_work() - do about @budget units of deferred work; a unit is about a microsecond.
 * Return: the units used. */
size_t catalog_work(struct catalog *c, size_t budget);
/** catalog_refresh_nodes() - have catalog_work() refresh every node and call on_node() for it. */
void catalog_refresh_nodes(struct catalog *c);

/** catalog_user() - the networks of a node or service, borrowed until the next change; or NULL. */
const struct catalog_user *catalog_user(const struct catalog *c, uint64_t key);
/** catalog_needs_all_members() - true if @node exchanges packets with every member of the network
 * of @use: it has an endpoint there, or it is a manager, which may have to ping any node. */
bool catalog_needs_all_members(const struct catalog_user *node, const struct catalog_use *use);
/** catalog_put_member() - put the entry of @node on @network into @f, or remove it if the node has
 * none. */
void catalog_put_member(struct catalog *c, struct feed *f, const struct catalog_network *network,
                        uint64_t node);
/** catalog_network_unref() - drop a reference. The last one frees @network if the network is
 * gone. @network must not be NULL. */
void catalog_network_unref(struct catalog *c, struct catalog_network *network);

#endif

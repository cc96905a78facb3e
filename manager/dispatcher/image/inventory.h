/* SPDX-License-Identifier: Apache-2.0
 * inventory.h - which images the services need, and which nodes list them. Pure.
 *
 * There is one entry for each digest or tag that a service, a node or the table of names has. A
 * service needs the images of its current, its previous and its still running specifications,
 * whether or not it has tasks. If it needs a tag, it also needs the digest that the table of names
 * has for it.
 *
 * A change of a node costs as much as the node has images. A change of a service costs as much as
 * there are nodes with an image that becomes needed or unneeded. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_INVENTORY_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_INVENTORY_H

#include "manager/service/scheduler/constraint.h"
#include "manager/view/view.h"
#include "swarm/v1/disk.pb-c.h"

#define IMAGE_ORIGIN(x) SWARM__V1__KEEP_IMAGES_REPLY__ORIGIN__##x

struct inventory_image {
    struct sw_list listings; /* inventory_listing.link */
    struct sw_list changed;  /* in inventory.changed */
    struct sw_list uses;     /* inventory_use.link; the owner may rotate it */
    uint32_t n_uses;
    uint32_t n_ready;   /* listings of nodes that are ready */
    uint32_t n_counted; /* of those, the ones that are not drained */
    uint32_t n_needs;
    uint32_t n_older; /* the needs that come from neither a current nor a previous specification */
    uint32_t n_mentions; /* as the tag of a service that is pinned to a digest, or as an image ID */
    uint32_t n_tags;     /* of a digest: the rows of the table of names that have it */
    uint32_t n_versions; /* of a digest: the entries of Service.spec_history that have it */
    char *digest;        /* of a tag that is in the table of names; otherwise NULL */

    /* These are valid while it is needed. */
    char *reference;  /* fully qualified, as a task would ask for it */
    uint64_t service; /* the key of a service that needs or needed it */
    uint64_t repository_hash;
    bool several_repositories;
    bool pulled; /* some node has reported the origin REGISTRY, even if another one overruled it */
    Swarm__V1__KeepImagesReply__Origin origin;

    char
        key[]; /* a digest, a fully qualified tag, or the hex digits that an image ID begins with */
};

/* A service whose current specification has the image. */
struct inventory_use {
    struct sw_list link;
    struct inventory_use *next; /* of the same service */
    struct inventory_image *image;
    uint64_t service;
    Swarm__V1__Placement *placement; /* owned; may be NULL */
    struct constraint_set constraints;
    bool unsatisfiable;       /* a constraint does not parse */
    bool idle;                /* the service is stopped, has no replicas or has a schedule */
    bool resolved;            /* the client has named the image by its digest */
    uint64_t no_node_version; /* see failover_check() */
};

struct inventory_listing {
    struct sw_list link;
    struct inventory_image *image;
    struct inventory_node *node; /* NULL, and not linked, if it repeats an earlier listing */
};

struct inventory_node {
    uint64_t key;
    struct sw_list outdated;  /* in inventory.outdated */
    struct sw_list target;    /* in inventory.targets */
    struct sw_list by_change; /* in inventory.by_change */
    uint64_t version;         /* inventory.version at its last change */
    uint64_t facts_hash;      /* of what constraints can refer to */
    bool schedulable;         /* ready, active, and without a problem that prevents all tasks */
    bool postponed;           /* set by the owner while it waits to tell the node again */
    bool ready;
    bool counted; /* ready and not drained */
    uint64_t arch_hash;
    size_t n_listings;
    struct inventory_listing *listings; /* in the order of its description */
};

struct inventory {
    struct sw_map images;     /* by key */
    struct sw_map nodes;      /* by key */
    struct sw_map uses;       /* by the key of a service: the oldest of its uses */
    struct sw_list by_change; /* all nodes, in the order of their versions */
    uint64_t version;         /* rises when a node's images, state or labels change */
    struct sw_list targets;   /* nodes that may be asked to fetch a copy; the owner may rotate it */
    struct sw_list changed;   /* images whose need, counts or origin may have changed */
    /* The owner takes entries off this list and resets the flag. */
    struct sw_list outdated; /* nodes whose needed images may have changed */
    bool target_added;       /* or changed */
    size_t n_ids[64 + 1];    /* by number of digits: how often services name an image by its ID */
};

/** inventory_new() - Return: an empty inventory; release it with inventory_free(). */
struct inventory *inventory_new(void);
void inventory_free(struct inventory *inv);

/** inventory_note() - apply a change of a service or an image name. Other kinds are ignored. */
void inventory_note(struct inventory *inv, const struct view_change *c);
/** inventory_put_node() - set the state of the node @key. It is idempotent.
 * @n, @description: borrowed for the call; the node is removed if either is NULL */
void inventory_put_node(struct inventory *inv, uint64_t key, const Swarm__V1__Node *n,
                        const Swarm__V1__NodeDescription *description);
/** inventory_node_lists() - true if @node has @image. It takes as long as the node has images. */
bool inventory_node_lists(const struct inventory_node *node, const struct inventory_image *image);
/** inventory_can_tell() - true if @node is ready, has images and can keep them. */
bool inventory_can_tell(const struct inventory_node *node);
/** inventory_mark_outdated() - move @node to the end of the outdated nodes, if it can be told. */
void inventory_mark_outdated(struct inventory *inv, struct inventory_node *node);
/** inventory_set_origin() - record what a node says about the image with this @reference. LOCAL
 * takes precedence, so that no single node can prevent a copy. */
void inventory_set_origin(struct inventory *inv, const char *reference,
                          Swarm__V1__KeepImagesReply__Origin origin);

/** inventory_take_changed() - pass up to @max changed images to @each, which borrows them for the
 * call and must not change the inventory. Return: how many. */
size_t inventory_take_changed(struct inventory *inv, size_t max,
                              void (*each)(void *arg, const struct inventory_image *image),
                              void *arg);
/** inventory_is_referenced() - whether a service refers to @key, a digest or a full tag. Versions
 * before the previous one do not count if the image is from a registry. */
bool inventory_is_referenced(const struct inventory *inv, const char *key);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * node_index.h - the nodes that list an image, for the images that were asked for recently.
 *
 * The first question about an image visits all nodes. From then on, its entry is updated for each
 * node that changes, so the thousands of questions of a rollout visit none. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_NODE_INDEX_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_NODE_INDEX_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/list.h"

#define IMAGE_NODES_CACHED 64

struct dispatcher;

struct image_node {
    uint64_t key;
    bool ready;
};

struct image_nodes {
    struct sw_list link;
    struct image_node *nodes; /* in the order of keys */
    size_t n, cap;
    size_t n_ready;
    bool truncated; /* these are the nodes whose image list may have been truncated */
    char reference[];
};

struct image_index {
    struct sw_list entries; /* the most recently used first */
    size_t n_entries;
    uint64_t scans; /* visits of all nodes, for tests */
};

/** image_index_new() - an empty index; release it with image_index_free(). */
struct image_index *image_index_new(void);
/** image_index_free() - @index may be NULL. */
void image_index_free(struct image_index *index);
/** image_index_clear() - drop all entries, which invalidates the results of image_index_get().
 */
void image_index_clear(struct image_index *index);
/** image_index_update() - the node's state or dispatcher_description() may have changed. This is
 * passed on to copies.h. */
void image_index_update(const struct dispatcher *d, uint64_t node);
/** image_index_get() - the nodes that list @reference; if that is NULL, those whose list may have
 * been truncated. Return: borrowed until the next call of any of these. */
const struct image_nodes *image_index_get(const struct dispatcher *d, const char *reference);

#endif

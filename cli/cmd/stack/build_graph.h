/* SPDX-License-Identifier: Apache-2.0
 * build_graph.h - the distinct builds of a stack, and which of them need the image of which.
 *
 * An *image* is {"Digest", "Platform", "Sources"}, as in the report of swarmd (agent/build/buildkit/README.md). Here it
 * may also have "Record", the value of the label SW_LABEL_BUILD. */
#ifndef SWARM_CLI_CMD_STACK_BUILD_GRAPH_H
#define SWARM_CLI_CMD_STACK_BUILD_GRAPH_H

#include <pthread.h>
#include <stdatomic.h>

#include "cli/cmd/stack/stack_deploy.h"

struct build_node {
    const char *service; /* the first of those with this build */
    json_t *build;       /* its element of d->builds; borrowed */
    struct strv tags;    /* of all those services */
    json_t *uses;        /* of build_uses(), or NULL */
    json_t *settings;    /* @build without what cannot affect the image */
    json_t *needs;       /* a tag of another node -> where it is named */

    /* Of build_reuse(). */
    json_t *files; /* the digests that solve_request.sent may have; NULL if there is no key */
    char *key;     /* the digest of @settings and @files; NULL if the image must always be built */

    json_t *image; /* NULL until it is kept or built; from dockerd, it first has only "Id" */
};

struct build_graph {
    struct build_node *v;
    size_t n;
    json_t *tags; /* tag -> index in @v */
    json_t *sums; /* for listing_read() */
    size_t
        parallel_limit; /* COMPOSE_PARALLEL_LIMIT: how many builds may run at once; 0: no limit */

    /* While @is_reading, the thread @reader owns @sums and the nodes' @files, and their other JSON must not change. */
    pthread_t reader;
    bool is_reading;
    atomic_bool stop;
};

/** build_graph_new() - the graph of d->builds, whose contexts must not be "service:". A cycle is recorded with
 * stack_refuse(), and the graph must then not be run. Release with build_graph_free(). */
struct build_graph *build_graph_new(struct deploy *d);
void build_graph_free(struct build_graph *g);
/** build_graph_find() - the node that builds the image @reference. Borrowed; NULL if there is none. */
struct build_node *build_graph_find(const struct build_graph *g, const char *reference);

/** build_reuse() - give the nodes whose inputs have not changed their deployed image. Return: 0; an error of the
 * client. */
[[nodiscard]] int build_reuse(struct deploy *d, struct build_graph *g, struct sw_err *err);
/** build_reuse_prefetch() - announce the first request of build_reuse(), and begin to read the files for it. */
void build_reuse_prefetch(struct deploy *d);
/** build_record() - set "Record" in the @report of swarmd, unless the build had inputs that the key of @n does
 * not cover. @sent: of its solve_request. */
void build_record(const struct build_graph *g, const struct build_node *n, json_t *sent,
                  json_t *report);

/** build_graph_run() - build the nodes that have no image. The first failure cancels the others.
 * Return: 0; as solver_wait(), with the position of the service. */
[[nodiscard]] int build_graph_run(struct deploy *d, struct build_graph *g, struct sw_err *err);

#endif

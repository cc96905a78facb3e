/* SPDX-License-Identifier: Apache-2.0
 * graph.h - the distinct builds of a stack, and which of them need the image of which.
 *
 * An *image* is {"Digest", "Platform", "Sources", "Base"}, as in the report of swarmd (agent/build/buildkit/README.md). Here it
 * may also have "Record", the value of the label SW_LABEL_BUILD. */
#ifndef SWARM_CLI_DEPLOY_BUILD_GRAPH_H
#define SWARM_CLI_DEPLOY_BUILD_GRAPH_H

#include <pthread.h>
#include <stdatomic.h>

#include "cli/deploy/read/cluster.h"
#include "cli/deploy/read/source.h"

struct build_node {
    const char *service; /* the first of those with this build */
    json_t *build;       /* its element of the graph's @sections; borrowed */
    struct strv tags;    /* of all those services */
    json_t *uses;        /* of build_uses(), or NULL */
    json_t *settings;    /* @build without what cannot affect the image */
    json_t *needs;       /* a tag of another node -> where it is named */

    json_t *omitted; /* as listing_omissions.paths, for the untracked paths of its contexts */

    /* Of build_reuse(). */
    json_t *files; /* the digests that solve_request.sent may have; NULL if there is no key */
    char *key;     /* the digest of @settings and @files; NULL if the image must always be built */

    json_t *image; /* NULL until it is kept or built; from dockerd, it first has only "Id" */
};

struct build_graph {
    json_t *sections; /* service -> {"image", "tags", "build", "platform", "secrets"} */
    struct build_node *v;
    size_t n;
    json_t *tags;      /* tag -> index in @v */
    json_t *main_tags; /* the same for only the images of the services */
    json_t *sums;      /* for listing_read() */
    size_t
        parallel_limit; /* COMPOSE_PARALLEL_LIMIT: how many builds may run at once; 0: no limit */

    /* While @is_reading, the thread @reader owns @sums and the nodes' @files, and their other JSON must not change. */
    pthread_t reader;
    bool is_reading;
    atomic_bool stop;
};

/** build_graph_new() - the graph of @sections, whose contexts must not be "service:". A cycle is recorded with
 * deploy_refuse(), and the graph must then not be run. Release with build_graph_free(). */
struct build_graph *build_graph_new(const struct deploy_command *c, json_t *sections);
void build_graph_free(struct build_graph *g);
/** build_graph_find() - the node that builds the image @reference. Borrowed; NULL if there is none. */
struct build_node *build_graph_find(const struct build_graph *g, const char *reference);
/** build_graph_find_main() - the same if @tag is the "image" of a service with a build. @g may be NULL. */
struct build_node *build_graph_find_main(const struct build_graph *g, const char *tag);

/** build_reuse() - give the nodes whose inputs have not changed their deployed image. @g may be NULL. Return: 0; an error of the
 * client. */
[[nodiscard]] int build_reuse(const struct deploy_cluster *cluster, struct build_graph *g,
                              struct sw_err *err);
/** build_reuse_prefetch() - announce the first request of build_reuse(), and begin to read the files for it. */
void build_reuse_prefetch(const struct deploy_cluster *cluster, struct build_graph *g);
/** build_record() - set "Record" in the @report of swarmd. It has no key if the build had inputs that the key of @n
 * does not cover. @sent: of its solve_request. */
void build_record(const struct build_graph *g, const struct build_node *n, json_t *sent,
                  json_t *report);

/** build_graph_run() - build the nodes that have no image. The first failure cancels the others.
 * Return: 0; as solver_wait(), with the position of the service. */
[[nodiscard]] int build_graph_run(const struct deploy_source *source,
                                  const struct deploy_cluster *cluster, struct build_graph *g,
                                  struct sw_err *err);

#endif

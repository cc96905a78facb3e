/* SPDX-License-Identifier: Apache-2.0
 * images.h - the stage "build": the images of the services.
 *
 * They are built on the manager, which puts their tags into the cluster's table. Each service is
 * pinned to the digest of its image, and the nodes fetch that from each other. */
#ifndef SWARM_CLI_DEPLOY_BUILD_IMAGES_H
#define SWARM_CLI_DEPLOY_BUILD_IMAGES_H

#include "cli/deploy/build/graph.h"
#include "cli/deploy/select/contexts.h"

struct deploy_images {
    const struct deploy_command *command;
    const struct deploy_source *source;
    const struct deploy_cluster *cluster;
    struct build_graph *builds; /* that of the source, whose nodes get their images here; or NULL */
    json_t *resolved;           /* image -> a specification with the registry's answer */
    json_t *own_tags; /* image -> {"Digest", "Platform"}, if its tag was set in the cluster */
};

/* Functions that take @err return 0 or an error of the client. */

/** images_init() - no image is known yet. Release with images_fini(). */
void images_init(struct deploy_images *images, const struct deploy_source *source,
                 const struct deploy_cluster *cluster);
void images_fini(struct deploy_images *images);

/** images_omit() - before any file of a build is read, leave out what @contexts say. */
void images_omit(struct deploy_images *images, const struct deploy_contexts *contexts);
/** images_prefetch_tags() - announce the requests of images_read_tags(). They need only the stack's record. */
void images_prefetch_tags(const struct deploy_images *images);
/** images_read_tags() - find the images of the files that "swarm tag", "build" or "load" has given their tags.
 * images_pin() then follows those tags. */
[[nodiscard]] int images_read_tags(struct deploy_images *images, struct sw_err *err);
/** images_prefetch() - announce the lookups of images_pin(), for the new or the existing services. */
void images_prefetch(const struct deploy_images *images, bool of_new_services);
/** images_keep() - for a diff: find the deployed images that images_build() would keep. */
[[nodiscard]] int images_keep(struct deploy_images *images, struct sw_err *err);
/** images_build() - build the images on the manager, or keep the deployed ones. */
[[nodiscard]] int images_build(struct deploy_images *images, struct sw_err *err);
/** images_pin() - a copy of @spec, for json_decref(), with its image as --build and --resolve-image say. Before
 * images_build(), a built image is taken to be the deployed one. */
json_t *images_pin(struct deploy_images *images, const json_t *spec);

#endif

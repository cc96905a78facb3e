/* SPDX-License-Identifier: Apache-2.0
 * image_source.h - get the image for a task or a build, from another node if possible and otherwise
 * from its registry. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_IMAGE_SOURCE_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_IMAGE_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct image_store;
struct image_swarm;
struct member;
struct registry_settings;

struct puller { /* all borrowed */
    struct image_store *images;
    const struct image_swarm *swarm;
    const struct registry_settings *registry;
    struct member *const *member;
};

/** pull_for_task() - get the image @reference, with the registry credentials of the service of
 * @task if it has any. @done is called once; @err->code is 0 if the image is now on this node. */
void pull_for_task(const struct puller *by, const char *reference, uint64_t task,
                   void (*done)(void *arg, const struct sw_err *err), void *arg);

/**
 * pull_for_build() - like pull_for_task(), with credentials from the client
 * @auth:   the X-Registry-Auth header; may be NULL
 * @newest: pull from the registry even if another node has the image
 *
 * Return: 0; < 0, and @done is not called.
 */
[[nodiscard]] int pull_for_build(const struct puller *by, const char *reference, const char *auth,
                                 bool newest, void (*done)(void *arg, const struct sw_err *err),
                                 void *arg, struct sw_err *err);

#endif

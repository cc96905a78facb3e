/* SPDX-License-Identifier: Apache-2.0
 * image_source.h - an image of a task or a build: from a node that has it, else from its registry. */
#ifndef SWARM_AGENT_IMAGE_SOURCE_H
#define SWARM_AGENT_IMAGE_SOURCE_H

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

/** pull_for_task() - @task: whose service may have credentials for the registry. @done: once; @err
 * has a code of 0 when the image is here. */
void pull_for_task(const struct puller *by, const char *reference, uint64_t task,
                   void (*done)(void *arg, const struct sw_err *err), void *arg);

/**
 * pull_for_build() - the same with credentials that are known
 * @auth:   X-Registry-Auth; may be NULL
 * @newest: from the registry, whatever nodes have
 *
 * Return: 0; < 0: @done is not called.
 */
int pull_for_build(const struct puller *by, const char *reference, const char *auth, bool newest,
                   void (*done)(void *arg, const struct sw_err *err), void *arg,
                   struct sw_err *err);

#endif

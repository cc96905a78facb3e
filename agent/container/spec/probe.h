/* SPDX-License-Identifier: Apache-2.0
 * probe.h - the configuration of a health check: the container's settings, with the image's as
 * defaults. Pure. Source: Docker Engine API HealthConfig; moby daemon/commit.go (merge). */
#ifndef SWARM_AGENT_CONTAINER_SPEC_PROBE_H
#define SWARM_AGENT_CONTAINER_SPEC_PROBE_H

#include "agent/image/image.h"
#include "swarm/v1/objects.pb-c.h"

struct probe_config {  /* borrows from the container's and the image's configuration */
    char *const *test; /* "CMD", "CMD-SHELL" or "NONE", followed by the arguments */
    size_t n_test;     /* 0: there is no check */
    int64_t interval_ns, timeout_ns, start_period_ns, start_interval_ns; /* 0: the default */
    int64_t retries;
};

/** probe_merge() - merge the two; either may be NULL. */
void probe_merge(struct probe_config *out, const Swarm__V1__HealthConfig *given,
                 const struct image_config *image);
/** probe_argv() - the command to run in the container. Return: release with
 * probe_argv_free(); NULL if there is no health check. */
char **probe_argv(const struct probe_config *c, const struct image_config *image);
void probe_argv_free(char **argv);

#endif

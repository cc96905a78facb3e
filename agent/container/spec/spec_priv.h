/* SPDX-License-Identifier: Apache-2.0
 * spec_priv.h - the specification under construction, shared by the files spec*.c and
 * defaults.c. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H
#define SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H

#include "agent/container/spec/spec.h"
#include "common/base/strs.h"

struct spec {
    struct container_spec c;
    struct sw_strs owned; /* allocated here and freed with the spec */
    struct sw_strs argv, env, lower, groups, cap_add, cap_drop, volumes, rules, folders;
    struct sw_strs masked, readonly;
    struct container_mount *mounts;
    struct container_ulimit *ulimits;
    struct container_pair *sysctls;
    struct container_device *devices;
    struct container_block_limit *block_limits;
};

/** spec_keep() - hand @text over to @s. Return: @text. */
const char *spec_keep(struct spec *s, char *text);
/** spec_mounts() - fill s->c.mounts with the configured mounts, followed by the image's volumes and
 * the mounts of CDI devices. */
int spec_mounts(struct spec *s, const struct spec_input *in, struct sw_err *err);
/** spec_env() - merge the variables of links, the image, the configuration and CDI devices into
 * s->env. A later value replaces an earlier one, and a name without "=" removes it. */
void spec_env(struct spec *s, const struct spec_input *in);
/** spec_options() - apply StandaloneOptions. */
void spec_options(struct spec *s, const struct spec_input *in);
/** spec_host_options() - apply ContainerSpec.host_options, which a task has instead. */
void spec_host_options(struct spec *s, const struct spec_input *in);
/** spec_defaults() - apply the node's defaults, as the last step. @s->ulimits must have room for
 * RLIM_NLIMITS more entries. */
void spec_defaults(struct spec *s, const struct spec_input *in);

/** spec_list() - the NULL-terminated array of @l, or NULL if it is empty. */
static inline const char *const *spec_list(const struct sw_strs *l)
{
    return (const char *const *)l->v;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 * spec_priv.h - the specification under construction, shared by the files spec*.c and
 * defaults.c. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H
#define SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H

#include "agent/container/spec/spec.h"

struct strings {
    const char **v; /* NULL-terminated */
    size_t n;
};

struct spec {
    struct container_spec c;
    struct strings owned; /* allocated here and freed with the spec */
    struct strings argv, env, lower, groups, cap_add, cap_drop, volumes, rules, folders;
    struct container_mount *mounts;
    struct container_ulimit *ulimits;
    struct container_pair *sysctls;
    struct container_device *devices;
    struct container_block_limit *block_limits;
    bool failed;
};

/** spec_push() - append @text to @l. Marks @s as failed if @text is NULL or there is no memory. */
void spec_push(struct spec *s, struct strings *l, const char *text);
/** spec_keep() - make @s the owner of @text. Return: @text. */
const char *spec_keep(struct spec *s, char *text);
/** spec_mounts() - fill s->c.mounts with the configured mounts, followed by the image's volumes. */
int spec_mounts(struct spec *s, const struct spec_input *in, struct sw_err *err);
/** spec_options() - apply StandaloneOptions. */
void spec_options(struct spec *s, const struct spec_input *in);
/** spec_defaults() - apply the node's defaults, as the last step. @s->ulimits must have room for
 * RLIM_NLIMITS more entries. */
void spec_defaults(struct spec *s, const struct spec_input *in);

#endif

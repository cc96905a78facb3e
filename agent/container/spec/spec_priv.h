/* SPDX-License-Identifier: Apache-2.0
 * spec_priv.h - a specification in the making: shared by the files spec*.c. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H
#define SWARM_AGENT_CONTAINER_SPEC_SPEC_PRIV_H

#include "agent/container/spec/spec.h"

struct strings {
    const char **v; /* NULL-terminated */
    size_t n;
};

struct spec {
    struct container_spec c;
    struct strings owned; /* strings made here */
    struct strings argv, env, lower, groups, cap_add, cap_drop, volumes, rules, folders;
    struct container_mount *mounts;
    struct container_ulimit *ulimits;
    struct container_pair *sysctls;
    struct container_device *devices;
    struct container_block_limit *block_limits;
    bool failed;
};

/** spec_push() - append; @text NULL or memory gone: @s is marked as failed. */
void spec_push(struct spec *s, struct strings *l, const char *text);
/** spec_keep() - @text is owned by @s from here on. Return: it. */
const char *spec_keep(struct spec *s, char *text);
/** spec_mounts() - fill s->c.mounts: those asked for, then the image's volumes. */
int spec_mounts(struct spec *s, const struct spec_input *in, struct sw_err *err);
/** spec_options() - what only a container that belongs to no service can be asked for. */
void spec_options(struct spec *s, const struct spec_input *in);
/** spec_defaults() - the last step; @s->ulimits has room for RLIM_NLIMITS more. */
void spec_defaults(struct spec *s, const struct spec_input *in);

#endif

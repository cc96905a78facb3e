/* SPDX-License-Identifier: Apache-2.0
 * link_env.h - the variables of "docker run --link db": DB_PORT_5432_TCP_ADDR and the like. Pure.
 * Source: Docker's manual, "Legacy container links". */
#ifndef SWARM_AGENT_CONTAINER_SPEC_LINK_ENV_H
#define SWARM_AGENT_CONTAINER_SPEC_LINK_ENV_H

#include "agent/image/image.h"
#include "common/base/strs.h"
#include "swarm/v1/container.pb-c.h"

struct link_env {     /* all borrowed */
    const char *from; /* name of the container that gets the variables */
    const char *alias;
    const Swarm__V1__ContainerConfig *to;
    const struct image_config *image; /* of @to */
    uint32_t addr;                    /* of @to */
};

/** link_env_add() - append "NAME=value" entries; a later one overrides an earlier one of the same
 * name. */
void link_env_add(const struct link_env *l, struct sw_strs *out);

#endif

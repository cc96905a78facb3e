/* SPDX-License-Identifier: Apache-2.0
 * build_inputs.h - which files of this machine a build would use, without running it. The calls block.
 *
 * The ONBUILD triggers and the variables of base images are not known here. */
#ifndef SWARM_CLI_PROJECT_BUILD_INPUTS_H
#define SWARM_CLI_PROJECT_BUILD_INPUTS_H

#include "cli/base/js.h"

struct build_context {
    const json_t *build; /* the section of the Compose model */
    const char *name;    /* of an additional context; "" for the main one */
    const char *dir;     /* absolute */
};

/** build_context_ignore_file() - the path of the .dockerignore that applies. Release with sw_free(). */
char *build_context_ignore_file(const struct build_context *c);
/** build_context_select() - insert into @out up to 100 of the absolute @paths that COPY or ADD takes from @c, or with
 * @mounts also a bind mount of RUN. They need not exist. If the Dockerfile is invalid, there are none. */
void build_context_select(const struct build_context *c, const struct strv *paths, bool mounts,
                          struct strv *out);

#endif

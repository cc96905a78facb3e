/* SPDX-License-Identifier: Apache-2.0
 * builds.h - read the sections "build" of the services. */
#ifndef SWARM_CLI_DEPLOY_READ_BUILDS_H
#define SWARM_CLI_DEPLOY_READ_BUILDS_H

#include "cli/deploy/read/source.h"

/** builds_name_images() - give the services of @c that have "build" and no "image" the image "STACK-SERVICE". */
void builds_name_images(const char *stack, struct compose *c);
/** builds_read() - set s->builds, once @c is converted. Return: 0; SW_E_INVALID. */
[[nodiscard]] int builds_read(struct deploy_source *s, const struct compose *c,
                              struct stack_files *files, struct sw_err *err);

#endif

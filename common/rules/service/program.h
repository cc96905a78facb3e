/* SPDX-License-Identifier: Apache-2.0
 * program.h - whether two containers run the same program, as a service does before and after a rename. The leader
 * and the node agent must agree on that. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_PROGRAM_H
#define SWARM_COMMON_RULES_SERVICE_PROGRAM_H

#include <stdbool.h>
#include <stddef.h>

struct sw_program { /* all borrowed */
    const char *image;
    char *const *command;
    size_t n_command;
    char *const *args;
    size_t n_args;
};

/** SW_PROGRAM_OF() - a pointer to the program of the ContainerSpec @c, valid in the enclosing block. */
#define SW_PROGRAM_OF(c)                                                                           \
    (&(const struct sw_program){ (c)->image, (c)->command, (c)->n_command, (c)->args, (c)->n_args })

/** sw_program_is_same() - true if both have the same command and image name, whatever the tag. */
bool sw_program_is_same(const struct sw_program *a, const struct sw_program *b);

/** sw_program_image_name() - @image without tag and digest, and as short as it can be; for sw_free(). */
char *sw_program_image_name(const char *image);

#endif

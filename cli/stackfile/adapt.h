/* SPDX-License-Identifier: Apache-2.0
 * adapt.h - rewrites a loaded Compose project as a stack file with the same meaning, for
 * "swarm deploy". Pure. deploy/docs/reference/projects.md lists the keys that differ. */
#ifndef SWARM_CLI_STACKFILE_ADAPT_H
#define SWARM_CLI_STACKFILE_ADAPT_H

#include "cli/stackfile/compose.h"

/* Keys that adapt_project() adds to a service, for the conversion. No file can have them. */
#define ADAPT_STEP ":step" /* others wait for it to complete */
#define ADAPT_VIPS ":vips" /* the list of its static addresses */

/**
 * adapt_project() - prepare a project for compose_convert()
 * @c:   its root is the result of project_load_tree(), and is changed in place, also on failure
 * @dir: the project directory, absolute; borrowed by @c
 *
 * Each key that cannot work in a cluster adds a line to c->refusals. The project must then not be
 * deployed, but can be converted for further checks.
 *
 * Return: 0; SW_E_INVALID if it has no services, or two with one name.
 */
[[nodiscard]] int adapt_project(struct compose *c, const char *dir,
                                const struct compose_world *world, struct sw_err *err);

/** adapt_service_key() - the key that adapt_project() gives the service @key. Release with sw_free(). */
char *adapt_service_key(const char *stack, const char *key);

/** adapt_relative_mounts() - the mounts of @c whose source or device was written as a relative path, or is
 * inside the absolute @dir. Returned: {"<full service name>": {"<target>": "file:line"}}. */
json_t *adapt_relative_mounts(const struct compose *c, const char *stack, const char *dir);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * dependencies.h - the key depends_on, which becomes the label swarm.depends-on. Pure. */
#ifndef SWARM_CLI_STACKFILE_DEPENDENCIES_H
#define SWARM_CLI_STACKFILE_DEPENDENCIES_H

#include "cli/stackfile/compose.h"

/**
 * compose_dependencies() - apply depends_on, which compose_convert() ignores as Docker does
 * @wanted: the result of compose_convert() for @c, changed in place. Each service is moved behind
 *          its dependencies. "restart_with" is added: {service: [dependencies with restart: true]}.
 *
 * For a service whose completion is awaited, the restart condition defaults to "on-failure" and the
 * failure action of updates and rollbacks to "continue".
 *
 * An entry that is invalid, names an undefined service or closes a cycle is left out, with a warning
 * to @world.
 */
void compose_dependencies(const struct compose *c, const char *stack,
                          const struct compose_world *world, json_t *wanted);

/** compose_dependency_names() - append the services that @spec depends on to @out. */
void compose_dependency_names(const json_t *spec, struct strv *out);

/** compose_awaited() - the services that the specifications in the array @services depend on.
 * Return: for json_decref(); name -> whether it is a *step*, which one of them requires to complete. */
json_t *compose_awaited(const json_t *services);

/** compose_dependencies_prepare_merge() - where one of two normalized files has depends_on as a list
 * and the other as a mapping, convert the list, so that merging keeps both. @base may be NULL. */
void compose_dependencies_prepare_merge(struct yn *base, struct yn *over);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * project_priv.h - what the files of this folder share. */
#ifndef SWARM_CLI_COMPOSEFILE_PROJECT_PRIV_H
#define SWARM_CLI_COMPOSEFILE_PROJECT_PRIV_H

#include "cli/composefile/project.h"

/** resolve_variables() - give each name without a value in the mapping @variables (may be NULL) the
 * value that it has in the environment of @w, if any. */
void resolve_variables(struct yn *variables, const struct compose_world *w);
/** resolve_project() - apply profiles, defaults and env files to the merged tree @root, and check
 * its references. @inactive: receives the services that no active profile selects.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int resolve_project(struct yn *root, const struct project_options *o,
                                  json_t *inactive, struct sw_err *err);
/** pre_start_expand() - add a service to the merged @services (may be NULL) for each entry of a "pre_start",
 * and remove that key. Return: 0; SW_E_INVALID. */
[[nodiscard]] int pre_start_expand(struct yn *services, struct sw_err *err);
/** model_of() - the value @n of the row @s as part of the model. Returned. */
json_t *model_of(const struct yn *n, const struct schema *s);
/** model_add_extensions() - add the top-level "x-" keys of @root to @model, for "compose config".
 * It sorts the keys of @root. */
void model_add_extensions(json_t *model, struct yn *root);

#endif

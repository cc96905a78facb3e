/* SPDX-License-Identifier: Apache-2.0
 * spec_diff.h - the differences between two specifications in the JSON of the Engine API, for
 * "service history" and "stack diff". Pure.
 *
 * A change is an object with "Path", "Old" and "New". "Old" is absent for something that was added,
 * and "New" for something that was removed. A path names members with dots, and entries of maps and
 * lists with their key in brackets: "TaskTemplate.ContainerSpec.Env[DEBUG]".
 *
 * A member that is absent equals one that is null, empty or zero, except where the API gives zero a
 * meaning, as in StopGracePeriod. The order of a list is ignored where the orchestrator ignores it
 * (manager/view/spec_compare.h). */
#ifndef SWARM_COMMON_JSON_SPEC_DIFF_H
#define SWARM_COMMON_JSON_SPEC_DIFF_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/buf.h"

/** spec_diff() - the changes from @before to @after, either of which may be NULL. Members must be
 * spelled as the daemon writes them. Defaults that the daemon fills in are not taken into account.
 * Return: a new array, sorted by path. */
json_t *spec_diff(const json_t *before, const json_t *after);

/** spec_diff_replaces_tasks() - true if a service replaces all its tasks because of @changes. A
 * change of placement alone replaces only the tasks whose nodes no longer meet the constraints.
 * The labels of the service are not considered. */
bool spec_diff_replaces_tasks(const json_t *changes);

/** spec_diff_format() - append @change to @out as one line without a newline or other control
 * characters: "Image: web:1 -> web:2", "Env[DEBUG] added", "Args changed: argument 2 (--password)".
 * The values of variables, arguments, labels and the options of log and volume drivers are left out,
 * because they may be passwords, and the text ends up in logs. */
void spec_diff_format(struct sw_buf *out, const json_t *change);

#endif

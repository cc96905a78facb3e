/* SPDX-License-Identifier: Apache-2.0
 * values.h - which variables and secrets a deploy would leave without their value. Pure.
 *
 * A name belongs to a *scope*: VALUES_VARIABLES, VALUES_SECRETS, or the relative path of a file of "env_file".
 * What the files use is {scope: {name: use}}, where a use is true if it has a value, and otherwise its position as
 * "file:line". A file that is missing or empty has its position in place of the names. The stack's "Inputs" have
 *
 *   "Values": {scope: {name: [after, until]}}
 *
 * for each name that has had a value, so that a withdrawal and a rollback apply to it too. With [2, 4], the revisions 3 and 4
 * have the value; "until" is 0 while the last deploy has it. A name that the files no longer use keeps its value, because
 * a service of another profile may have it. Clusters store this format. @record is as in record.h. */
#ifndef SWARM_CLI_DEPLOY_READ_VALUES_H
#define SWARM_CLI_DEPLOY_READ_VALUES_H

#include "cli/base/js.h"

#define VALUES_VARIABLES "variables"
#define VALUES_SECRETS   "secrets"

constexpr size_t VALUES_BYTES_MAX = 24 << 10; /* of the 64 KiB that "Inputs" may have */

/** values_lost() - the names that had a value and have none in @uses, as {scope: {name: position}}.
 * Release with json_decref(). */
json_t *values_lost(const json_t *record, const json_t *uses);
/** values_remember() - "Values" after a deploy with @uses. Release with json_decref().
 * @n_omitted: set to the number of names with a value for which there is no room. */
json_t *values_remember(const json_t *record, const json_t *uses, size_t *n_omitted);

#endif

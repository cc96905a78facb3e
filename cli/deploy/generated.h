/* SPDX-License-Identifier: Apache-2.0
 * generated.h - secrets with the driver "generate". The leader makes their content, and refuses to replace it. */
#ifndef SWARM_CLI_DEPLOY_GENERATED_H
#define SWARM_CLI_DEPLOY_GENERATED_H

#include "cli/stackfile/compose.h"

/** stack_is_generated() - whether @spec is that of a secret with the driver "generate". */
bool stack_is_generated(const json_t *spec);
/** stack_describe_generated() - such as "32 alphanumeric characters". Release with sw_free(). */
char *stack_describe_generated(const json_t *spec);
/** stack_generated_difference() - a sentence on the options of @spec that the existing secret @stored
 * does not have. Return: release with sw_free(); NULL if there are none. */
char *stack_generated_difference(const json_t *spec, const json_t *stored);
/** stack_explain_generated() - for "stack config": say on standard error what a deploy does with the
 * generated secrets. Return: 0; SW_E_INVALID for their options. */
[[nodiscard]] int stack_explain_generated(const struct compose *c, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * claims.h - the API's part of a stack's claims (manager/storage/claims/README.md). */
#ifndef SWARM_MANAGER_API_STACK_CLAIMS_H
#define SWARM_MANAGER_API_STACK_CLAIMS_H

#include <jansson.h>

#include "manager/storage/check/check.h"

/** stack_claims_resolve() - apply the aliases to the posted @spec, and fill the empty @out.
 * @volumes: the JSON list of its image's VOLUMEs; NULL if that is not known. @is_stored: as for aliases_apply(). */
void stack_claims_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec, const char *volumes,
                          bool is_stored, struct data_facts *out);

/** stack_claims_compare_projects() - compare the members "Project" and "StackFile" of two stacks' inputs
 * (cli/deploy/read/identity.h). Each may be NULL. */
enum data_project stack_claims_compare_projects(const json_t *a, const json_t *b);

#endif

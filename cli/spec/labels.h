/* SPDX-License-Identifier: Apache-2.0
 * labels.h - present the labels in the API's JSON to common/rules/settings. */
#ifndef SWARM_CLI_SPEC_LABELS_H
#define SWARM_CLI_SPEC_LABELS_H

#include "cli/base/js.h"
#include "common/rules/settings/mistakes.h"

/** labels_of() - the member "Labels" of @spec, and for a ServiceSpec its name, mode and resources.
 * The result borrows from @spec; release it with labels_fini(). */
struct sw_labels labels_of(const json_t *spec);
void labels_fini(struct sw_labels *l);

#endif

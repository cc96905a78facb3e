/* SPDX-License-Identifier: Apache-2.0
 * check.h - the stage "check", in the client. Each check adds to the refusals, and changes nothing. */
#ifndef SWARM_CLI_DEPLOY_CHECK_CHECK_H
#define SWARM_CLI_DEPLOY_CHECK_CHECK_H

#include "cli/deploy/check/preview.h"
#include "cli/deploy/data/import.h"
#include "cli/deploy/plan/plan.h"
#include "cli/deploy/select/contexts.h"

/* Functions that take @err return 0 or an error of the client. */

/** check_shared() - warn of what another stack uses too. It refuses an object that cannot be shared, and a missing
 * external volume. */
void check_shared(const struct deploy_plan *p, const struct deploy_imports *imports);
/** check_inputs() - refuse the builds, configs and secrets that would use private files or an incomplete checkout. */
void check_inputs(const struct deploy_source *s, const struct deploy_choices *choices,
                  const struct deploy_contexts *contexts);
/** check_conflicts() - refuse the changes of networks, volumes and service modes that cannot be
 * applied, and warn of the keys that take effect in an existing service for the first time. */
[[nodiscard]] int check_conflicts(const struct deploy_plan *p, struct sw_err *err);
/** check_external_networks() - without the leader, refuse those that services cannot use. */
[[nodiscard]] int check_external_networks(const struct deploy_source *s, struct sw_err *err);
/** check_origin() - refuse another project, unless the stack's name was typed, and an older commit. */
void check_origin(const struct deploy_cluster *cluster, const struct deploy_origin *o);
/** check_values() - refuse the loss of a variable's value, or of a secret's content. */
void check_values(const struct deploy_plan *p, const struct deploy_preview *preview);
/** check_print_ports() - name the ports that become reachable from other machines. */
void check_print_ports(const struct deploy_plan *p);

#endif

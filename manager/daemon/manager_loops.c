/* SPDX-License-Identifier: Apache-2.0
 * manager_loops.c - the table of the leader's loops. manager/leader/README.md says how to add one. */
#include "manager/backup/scheduled/volume_restores.h"
#include "manager/daemon/manager_priv.h"

/* Each row needs a case in tests/sim/system/loops.c. "certificates" must start before "routes",
 * which tells it the hosts. */
static const struct leader_loop_row loops[] = {
    { "driver", &driver_loop_ops, manager_driver_new },
    { "roles", &roles_loop_ops, manager_roles_new },
    { "certificates", &cert_loop_ops, manager_certs_new },
    { "routes", &https_loop_ops, manager_https_new },
    { "backups", &backups_loop_ops, manager_backups_new },
    { "volume-restores", &volume_restores_loop_ops, manager_volume_restores_new },
    { "alerts", &alerts_loop_ops, manager_alerts_new },
    { "addresses", &address_loop_ops, address_loop_new },
    { "observed", &observed_loop_ops, observed_loop_new },
    { "stacks", &stack_loop_ops, stack_loops_new },
    { "conversions", &stack_converter_ops, stack_loops_new },
    { "stack-items", &stack_collector_ops, stack_loops_new },
    { "claims", &claims_loop_ops, claims_loop_new },
};

void manager_loops_new(struct manager *m)
{
    m->runner = runner_new(&(struct runner_options){ .loop = m->loop,
                                                     .turns = m->turns,
                                                     .view = m->view,
                                                     .proposer = m->proposer,
                                                     .rows = loops,
                                                     .n_rows = SW_ARRAY_LEN(loops),
                                                     .owner = m });
}

/* SPDX-License-Identifier: Apache-2.0
 * scenario.h - the course of one run. */
#ifndef SWARM_TESTS_SIM_SYSTEM_SCENARIO_H
#define SWARM_TESTS_SIM_SYSTEM_SCENARIO_H

/** scenario_run() - run the seed given to sim_init(), in the current directory, which must be
 * empty. Returns only if all checks pass. Call it once per process. */
void scenario_run(void);
/** scenario_replaced_leader() - the same for the fixed scenario of replaced_leader.c. */
void scenario_replaced_leader(void);
/** scenario_backups() - the same for the scheduled backups of backups.c. */
void scenario_backups(void);
/** scenario_loops() - the same for the table of loops in loops.c. */
void scenario_loops(void);
/** scenario_stacks() - the same for the deploys of stack/. */
void scenario_stacks(void);
/** scenario_cron() - the same for the scheduled jobs of cron.c. */
void scenario_cron(void);
/** scenario_https() - the same for the routes of https.c. */
void scenario_https(void);
/** scenario_exclusive() - the same for the exclusive services of exclusive_slots.c. */
void scenario_exclusive(void);
/** scenario_volumes() - the same for the services with local volumes of volume/. */
void scenario_volumes(void);
/** scenario_mounts() - the same for the services with all kinds of mounts of mounts/. */
void scenario_mounts(void);
/** scenario_combinations() - the same for the combinations of settings of combination/. */
void scenario_combinations(void);
/** scenario_driven() - the same for the commands on standard input; see driven/. */
void scenario_driven(void);

/** scenario_choose_plan() - choose cluster.plan and the settings of the network at random. */
void scenario_choose_plan(void);
/** scenario_form_cluster() - start the managers and workers of cluster.plan. */
void scenario_form_cluster(void);
/** scenario_settle() - run until the cluster is at rest and passes all checks. */
void scenario_settle(void);
/** scenario_settle_with() - likewise, with @check in place of those checks. */
void scenario_settle_with(void (*check)(void));

#endif

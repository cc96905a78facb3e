/* SPDX-License-Identifier: Apache-2.0
 * scenario.h - the course of one run. */
#ifndef SWARM_TESTS_SIM_SYSTEM_SCENARIO_H
#define SWARM_TESTS_SIM_SYSTEM_SCENARIO_H

/** scenario_run() - run the seed given to sim_init(), in the current directory, which must be
 * empty. Returns only if all checks pass. Call it once per process. */
void scenario_run(void);

#endif

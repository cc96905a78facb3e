/* SPDX-License-Identifier: Apache-2.0
 * check.h - the oracles of this scenario; README.md describes them. A check that fails calls
 * sim_fail(). */
#ifndef SWARM_TESTS_SIM_SYSTEM_COMBINATION_CHECK_H
#define SWARM_TESTS_SIM_SYSTEM_COMBINATION_CHECK_H

/** check_deploys_start() - check C1 and C2 at each committed change from now on. */
void check_deploys_start(void);

/** check_drain_start(), check_drain_stop() - check C3 between the two calls. Nothing but one drain
 * may happen in that time. */
void check_drain_start(void);
void check_drain_stop(void);

/** check_jobs_start() - record the runs of jobs from now on. */
void check_jobs_start(void);
/** check_jobs_reset() - only runs that start after this call count as progress. */
void check_jobs_reset(void);
/** check_jobs() - C6. */
void check_jobs(void);

/** check_progress() - C4, C5 and C7. */
void check_progress(void);

/** check_problems_start() - let the product search the committed state for problems from now on. */
void check_problems_start(void);
/** check_problems() - C8. */
void check_problems(void);
/** check_outages() - C10. Nothing may have been changed for more than ten minutes. */
void check_outages(void);
/** check_alerts() - the leader has announced exactly the open problems. Needs a webhook. */
void check_alerts(void);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * state.h - questions that the oracles ask about the committed state. The answers use no code of the
 * scheduler or the orchestrator. All pointers are borrowed. */
#ifndef SWARM_TESTS_SIM_SYSTEM_COMBINATION_STATE_H
#define SWARM_TESTS_SIM_SYSTEM_COMBINATION_STATE_H

#include "tests/sim/oracle.h"
#include "tests/sim/system/cluster.h"

#define UPDATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x
#define RUN(x)    SWARM__V1__CRON_RUN__STATE__##x

#define each_service(s) for (const struct view_service *s = NULL; (s = service_after(s)) != NULL;)
#define each_task(t, s) for (const struct view_task *t = NULL; (t = task_after(s, t)) != NULL;)
const struct view_service *service_after(const struct view_service *s);
const struct view_task *task_after(const struct view_service *s, const struct view_task *t);

/** age_ns() - how long ago the wall clock showed @time_ns. */
int64_t age_ns(uint64_t time_ns);

bool label_is(const Swarm__V1__Service *s, const char *key, const char *value);
/** label_number() - the number with which the value starts; 0 if the label is absent. */
uint64_t label_number(const Swarm__V1__Service *s, const char *key);

bool is_replicated(const Swarm__V1__Service *s);
bool is_global_job(const Swarm__V1__Service *s);
bool is_updating(const Swarm__V1__Service *s); /* or rolling back */
bool awaits_promotion(const Swarm__V1__Service *s);
bool is_paused_by_failure(const Swarm__V1__Service *s);
/** update_parallelism() - of the rollback if one is in progress; UINT32_MAX for no limit. */
uint64_t update_parallelism(const Swarm__V1__Service *s);
/** oldest_run_ns() - the age of the oldest active run of a job with a schedule; 0 if it has none. */
int64_t oldest_run_ns(const Swarm__V1__Service *s);

const char *service_image(const Swarm__V1__Service *s);
const char *task_image(const struct view_task *t);
bool is_bad_image(const char *image);

bool is_drained(const struct view_node *n);
/** is_live() - @t should run, has not ended, and is not on a node that is down. */
bool is_live(const struct view_task *t);
/** is_serving() - @t is live and runs, and has passed its health check. */
bool is_serving(const struct view_task *t);
/** will_fail() - @t is live and has a bad image. */
bool will_fail(const struct view_task *t);
bool has_failed(const Swarm__V1__Task *t);
bool in_same_slot(const struct view_task *a, const struct view_task *b);

/** node_fits() - true if @n could take one more task of @s with the specification @spec. */
bool node_fits(const struct node *n, const struct view_service *s, const Swarm__V1__TaskSpec *spec);
/** fits_nowhere() - @t is live and pending, and no node could take it. */
bool fits_nowhere(const struct view_task *t);
bool dependencies_are_met(const struct view_service *s);
/** awaits_dependency() - @t is live and waits for a dependency that is not met. */
bool awaits_dependency(const struct view_task *t);
/** is_blocked() - @t fits nowhere, or waits for a dependency. */
bool is_blocked(const struct view_task *t);

/** count_tasks() - the number of tasks of @s for which @test is true. */
unsigned count_tasks(const struct view_service *s, bool (*test)(const struct view_task *t));
/** note_state() - print all services and their tasks, in verbose mode. */
void note_state(void);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * program.h - what the program of a container does with "--driven", by its variables. tests/life/release_files.py has the real one. */
#ifndef SWARM_TESTS_SIM_SYSTEM_DRIVEN_PROGRAM_H
#define SWARM_TESTS_SIM_SYSTEM_DRIVEN_PROGRAM_H

#include "tests/sim/system/cluster.h"

struct program { /* times are negative if the variable is not set */
    int64_t
        exit_ns; /* EXIT_S: it exits this long after its start, in the first EXITS starts of its replica */
    int status;       /* STATUS, or 1 */
    int64_t start_ns; /* START_S: its health check passes after this time */
    int64_t job_ns;   /* JOB_S: it ends this long after its stop signal */
};

/** program_of() - that of the container @c. */
struct program program_of(const Swarm__V1__ContainerSpec *c);
/** program_start() - likewise, and count a start of the task with the key @task. */
struct program program_start(const Swarm__V1__ContainerSpec *c, uint64_t task);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * sim_cluster - run simulated clusters, one for each seed.
 *
 *   sim_cluster [--seed FIRST] [--seeds COUNT] [--steps USER_ACTIONS] [-v]
 *
 * Each seed runs in a child process, so that a failure says how to repeat it and the rest goes on.
 *
 * The seed selects whether the leader changes, and these properties:
 *
 * - calm: nothing fails and there is one update at a time, so that availability (O7) can be
 *   checked.
 * - steady: services do not fail by themselves, so no restart hides something that the loops
 *   forgot.
 * - crowded: many other writes happen during a round, so many transactions conflict. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/parse.h"
#include "tests/sim/world.h"

static size_t count_tasks_to_drain(const struct view *v)
{
    size_t n = 0;

    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *vt = view_as_task(sw_list_entry(l, struct view_object, link));

        n += vt->t->desired == TASK_STATE(RUNNING) && vt->node != NULL &&
             vt->node->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
    }
    return n;
}

/* A drain waits five minutes for each replacement that cannot start, so it gets more time for as long
 * as it makes progress. */
static void run_until_rest(struct world *w)
{
    const int64_t period_ns = MODEL_S(900); /* long enough for the slowest rolling update */
    int64_t end_ns = w->m.now_ns;
    size_t before;

    do {
        before = count_tasks_to_drain(w->m.view);
        end_ns += period_ns;
        world_run(w, end_ns, UINT64_MAX / 2);
    } while (count_tasks_to_drain(w->m.view) < before);
}

static void run(uint64_t seed, uint64_t steps, bool verbose)
{
    static struct world w;

    if (verbose)
        setvbuf(stdout, NULL, _IONBF, 0);

    world_init(&w, seed, verbose);
    world_run(&w, INT64_MAX / 2, steps);
    action_make_peace(&w);
    run_until_rest(&w);
    oracle_quiescent(w.oracle);
    if (verbose)
        printf("seed %lu: %lu actions, %lu rounds, %lu leaders, %lu conflicts, %lu transactions\n",
               (unsigned long)seed, (unsigned long)w.actions, (unsigned long)w.rounds,
               (unsigned long)w.leaders, (unsigned long)w.m.conflicts, (unsigned long)w.m.index);
    world_fini(&w);
}

static bool run_apart(uint64_t seed, uint64_t steps, bool verbose)
{
    int status = 0;
    pid_t pid;

    fflush(NULL);
    pid = fork();
    if (pid == 0) {
        run(seed, steps, verbose);
        exit(0);
    }
    if (pid < 0 || waitpid(pid, &status, 0) != pid)
        return false;
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return true;
    fprintf(stderr, "FAILED: sim_cluster --seed %lu --steps %lu -v\n", (unsigned long)seed,
            (unsigned long)steps);
    return false;
}

int main(int argc, char **argv)
{
    uint64_t first = 1;
    uint64_t count = 1;
    uint64_t steps = 60;
    bool verbose = false;
    unsigned failures = 0;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "-v") == 0)
            verbose = true;
        else if (i + 1 < argc && strcmp(argv[i], "--seed") == 0)
            first = sw_uint_or(argv[++i], 0);
        else if (i + 1 < argc && strcmp(argv[i], "--seeds") == 0)
            count = sw_uint_or(argv[++i], 0);
        else if (i + 1 < argc && strcmp(argv[i], "--steps") == 0)
            steps = sw_uint_or(argv[++i], 0);
        else
            return fprintf(stderr, "usage: sim_cluster [--seed N] [--seeds COUNT] [--steps M] "
                                   "[-v]\n"),
                   2;
    }
    for (uint64_t seed = first; seed < first + count && failures < 10; seed++)
        failures += !run_apart(seed, steps, verbose);
    printf("%lu seeds of %lu steps, %u failed\n", (unsigned long)count, (unsigned long)steps,
           failures);
    return failures > 0;
}

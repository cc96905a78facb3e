/* SPDX-License-Identifier: Apache-2.0
 * main.c - sim_system: runs each seed in a child process with a temporary directory.
 *
 * The trace includes every byte that is received. --replay fills newly allocated memory with a
 * pattern in the second run, so it also fails if uninitialized memory is sent.
 *
 * What is replaced at link time, and by what:
 *
 * - libuv's loop, timers and work queue; the clocks; the random sources: events in simulated
 *   time (machine.c, libuv.c)
 * - TCP: connections with latency, retransmission and flow control (network.c)
 * - libraft's files: a disk in memory on which writes take time (disk.c)
 * - agent/container: containers that start, fail and stop after random delays (containers.c)
 * - agent/volume, agent/storage/move: copies in memory, with the real check of claims
 *   (volume/copies.c, volume/moves.c)
 * - agent/cluster/mounts: the true writes, which are noticed after a delay (volume/tasks.c)
 * - agent/cluster/member: the few lines that connect session and worker, promote and demote
 *   (agent.c, role.c)
 * - the kernel half of agent/net, and swarm-netd: a record of the tables and keys that they
 *   would get (tables.c)
 * - the manager's Unix sockets and HTTP parser: direct calls of its router (client.c)
 *
 * wrap.h lists the functions that are redirected. If the product begins to use another function
 * of libuv, it must be added to libuv.c. */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/parse.h"
#include "common/io/remove.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/scenario.h"
#include "tests/sim/system/volume/workload.h"

#define CPU_SECONDS_MAX 600 /* for one seed; ends a loop that never returns to the simulator */

static const char usage[] =
    "usage: sim_system [--seed N] [--seeds COUNT] [--replay] [--keep-going] [--summary] [-v]\n"
    "                  [--replaced-leader] [--cron] [--https] [--exclusive] [--volumes] "
    "[--combinations]\n"
    "                  [--backups] [--loops] [--mounts] [--stacks] [--driven]\n"
    "  --seed N        the first seed (default 1)\n"
    "  --seeds COUNT   how many consecutive seeds to run (default 1)\n"
    "  --replay        run each seed twice and compare the hashes of the traces\n"
    "  --keep-going    continue after a seed has failed\n"
    "  --summary       print a line for each seed that passes\n"
    "  -v              print all faults, requests, changes and log lines\n"
    "  --replaced-leader  run a fixed scenario instead of random faults\n"
    "  --https         run only services with routes, and check what the proxies get\n"
    "  --exclusive     run only exclusive services, with many partitions\n"
    "  --volumes       run services with local volumes, and check their data\n"
    "  --mounts        run them with further kinds of mounts, and rename them\n"
    "  --combinations  run services with random combinations of settings, and check progress\n"
    "  --backups       run only scheduled backups, and check what the leader records\n"
    "  --loops         refuse the commits of each loop of the leader, and change the leader\n"
    "  --stacks        deploy and roll back a stack, and kill the leader meanwhile\n"
    "  --driven        take commands from standard input, as tests/life/run sends them\n"
    "  --cron          run scheduled jobs instead of the random operator\n";

static const struct scenario {
    const char *option;
    void (*run)(void);
} scenarios[] = {
    { "", scenario_run },
    { "replaced-leader", scenario_replaced_leader },
    { "backups", scenario_backups },
    { "loops", scenario_loops },
    { "stacks", scenario_stacks },
    { "cron", scenario_cron },
    { "https", scenario_https },
    { "exclusive", scenario_exclusive },
    { "volumes", scenario_volumes },
    { "mounts", scenario_mounts },
    { "combinations", scenario_combinations },
    { "driven", scenario_driven },
};

struct options {
    uint64_t seed, seeds;
    bool replay, keep_going, summary, verbose;
    const struct scenario *scenario;
};

static void print_summary(void)
{
    printf("seed %" PRIu64 " passed: managers=%u nodes=%u seconds=%" PRId64 " events=%" PRIu64
           " faults=%u entries=%u restores=%u sessions=%u containers=%u updates=%u operations=%u"
           " promotions=%u demotions=%u refusals=%u rejoins=%u backups_restored=%d"
           " rollbacks=%u",
           sim.seed, cluster.n_managers, cluster.n_nodes, sim.now_ns / SIM_S(1), sim.steps,
           cluster.count.faults, cluster.count.entries, cluster.count.restores,
           cluster.count.sessions, cluster.count.containers, cluster.count.updates,
           cluster.count.operations, cluster.count.promotions, cluster.count.demotions,
           cluster.count.refusals, cluster.count.rejoins, cluster.restored_ns != 0,
           cluster.count.rollbacks);
    volume_workload_print_counts();
    printf(" trace=%016" PRIx64 "\n", sim.trace);
}

/* The child ends with _exit(): killed processes leave their memory behind, so a leak check would
 * mean nothing. */
static void run_child(const struct options *o, uint64_t seed, const char *dir, uint64_t *trace)
{
    const struct rlimit cpu = { CPU_SECONDS_MAX, CPU_SECONDS_MAX };

    sim_init(seed, o->verbose);
    if (setrlimit(RLIMIT_CPU, &cpu) < 0 || chdir(dir) < 0)
        sim_fail("cannot set up the run: %s", strerror(errno));
    o->scenario->run();
    *trace = sim.trace;
    if (o->summary)
        print_summary();
    _exit(0);
}

/* @trace: in memory that is shared with the child. */
static bool run_seed(const struct options *o, uint64_t seed, uint64_t *trace)
{
    const char *tmp = getenv("TMPDIR");
    struct sw_err err;
    char dir[512];
    int status = -1;
    pid_t pid;

    (void)snprintf(dir, sizeof(dir), "%s/sim_system.XXXXXX", tmp != NULL ? tmp : "/tmp");
    if (mkdtemp(dir) == NULL) {
        perror(dir);
        return false;
    }
    pid = fork();
    if (pid == 0)
        run_child(o, seed, dir, trace);
    if (pid < 0 || waitpid(pid, &status, 0) < 0)
        perror("run a seed");
    else if (WIFSIGNALED(status))
        printf("seed %" PRIu64 ": %s\n", seed, strsignal(WTERMSIG(status)));
    if (sw_remove_tree(dir, &err) < 0)
        fprintf(stderr, "%s\n", err.msg);
    return status == 0;
}

static bool check_seed(const struct options *o, uint64_t seed, uint64_t *traces)
{
    bool passed;

    if (!run_seed(o, seed, &traces[0]))
        return false;
    if (!o->replay)
        return true;
    /* Moves the second run's memory, so that an order that depends on addresses is noticed. */
    for (size_t size = 8; size < 4096; size += 40)
        traces[1] = (uintptr_t)realloc(NULL, size);
    /* Uninitialized memory that is sent to another node then changes the trace. */
    (void)mallopt(M_PERTURB, 0x5a);
    passed = run_seed(o, seed, &traces[1]);
    (void)mallopt(M_PERTURB, 0);
    if (!passed)
        return false;
    if (traces[0] != traces[1])
        printf("seed %" PRIu64 ": two runs have different traces\n", seed);
    return traces[0] == traces[1];
}

static bool parse_number(const char *text, uint64_t *out)
{
    return text[0] >= '0' && text[0] <= '9' && sw_uint_parse(text, UINT64_MAX, out) == 0;
}

static const struct scenario *find_scenario(const char *option)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(scenarios); i++) {
        if (strcmp(scenarios[i].option, option) == 0)
            return &scenarios[i];
    }
    abort();
}

static bool parse_options(int argc, char **argv, struct options *o)
{
    static const struct option known[] = {
        { "seed", required_argument, NULL, 's' },
        { "seeds", required_argument, NULL, 'n' },
        { "replay", no_argument, NULL, 'r' },
        { "keep-going", no_argument, NULL, 'k' },
        { "summary", no_argument, NULL, 'm' },
        { "replaced-leader", no_argument, NULL, 'c' },
        { "backups", no_argument, NULL, 'c' },
        { "loops", no_argument, NULL, 'c' },
        { "stacks", no_argument, NULL, 'c' },
        { "cron", no_argument, NULL, 'c' },
        { "https", no_argument, NULL, 'c' },
        { "exclusive", no_argument, NULL, 'c' },
        { "volumes", no_argument, NULL, 'c' },
        { "mounts", no_argument, NULL, 'c' },
        { "combinations", no_argument, NULL, 'c' },
        { "driven", no_argument, NULL, 'c' },
        { NULL, 0, NULL, 0 },
    };
    int index = 0;
    int c;

    while ((c = getopt_long(argc, argv, "v", known, &index)) != -1) {
        if (c == '?' || (c == 's' && !parse_number(optarg, &o->seed)) ||
            (c == 'n' && !parse_number(optarg, &o->seeds)))
            return false;
        o->replay |= c == 'r';
        o->keep_going |= c == 'k';
        o->summary |= c == 'm';
        if (c == 'c')
            o->scenario = find_scenario(known[index].name);
        o->verbose |= c == 'v';
    }
    return optind == argc;
}

int main(int argc, char **argv)
{
    struct options o = { .seed = 1, .seeds = 1, .scenario = scenarios };
    uint64_t *traces =
        mmap(NULL, 2 * sizeof(*traces), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    uint64_t failed = 0;

    if (!parse_options(argc, argv, &o) || traces == MAP_FAILED) {
        fputs(usage, stderr);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    for (uint64_t i = 0; i < o.seeds && (failed == 0 || o.keep_going); i++) {
        if (check_seed(&o, o.seed + i, traces))
            continue;
        printf("FAILED; to repeat it: %s --seed %" PRIu64 "%s%s -v\n", argv[0], o.seed + i,
               o.scenario->option[0] != '\0' ? " --" : "", o.scenario->option);
        failed++;
    }
    return failed != 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * world.h - a worker whose containers, networks, images and clocks are a test's.
 *
 * What it orders is written down; the test answers, order by order, or lets time pass
 * (test_clock.h). What the sandbox and the network are promised (the pid of the right container,
 * its hosts before the start) is checked as it comes. */
#ifndef SWARM_TESTS_UNIT_AGENT_WORKER_WORLD_H
#define SWARM_TESTS_UNIT_AGENT_WORKER_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/sandbox/container.h"
#include "agent/worker/worker.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_heap.h"

#define STATE(x)     SWARM__V1__TASK_STATE__TASK_##x
#define TEXT(s)      ((char[]){ s })
#define WORLD_BODIES 64

enum world_network {
    WORLD_DETACHED,
    WORLD_ATTACHING, /* net_attach() or net_readopt() is in progress */
    WORLD_ATTACHED,
    WORLD_ORPHANED, /* attached by a previous swarmd and not yet passed to net_readopt() */
};

/* A container as the kernel has it: it outlives the worker. */
struct world_body {
    char id[CONTAINER_ID_CHARS + 1];
    pid_t pid;
    enum container_state state;
    struct container_exit exit;
    bool hosts, resolv_conf; /* were written */
    bool removed;
    bool start_sent; /* the shim has a start request that it has not carried out */
    enum world_network network;
    size_t n_networks;        /* attachments of the last net_attach() or net_change() */
    bool ports_back;          /* its shim was told to close them */
    struct container *handle; /* the worker's; NULL: it has none */
};

struct world {
    struct test_heap heap;
    char dir[64];
    struct volumes *volumes;  /* a test's, from the next world_begin() on */
    struct event_log *events; /* of the next world_begin(); NULL: nobody listens */
    struct ctr_table *ctr_table;
    struct worker *worker;
    char orders[2048]; /* "create, attach 5:10.0.0.2, start, " */
    char told[512];    /* statuses, of all tasks: "PREPARING, READY, " */
    char why[512];     /* the last one's error, */
    int exit_code;     /* exit status */
    int64_t told_ns;   /* and time */
    char output[2048]; /* ... and what it printed */
    bool interrupted;
    bool has_log;
    struct container_log *log; /* that is being read */
    struct world_body body[WORLD_BODIES];
    size_t n_bodies;
    char mounted[128];        /* options of the last container's first file system */
    uint16_t taken_by_others; /* a port, whose next one is free */
    bool no_image;            /* it has to be fetched */
    bool in_vain;             /* ... which does not bring it */
    bool is_silent;           /* no shim answers who is asked for its container */
    bool has_net_results;     /* net_result_of() and net_change() work for attached containers */
    bool refuse_next;         /* the next create, start, stop, attach or remove fails at once */
    unsigned begun;           /* the worker's start is done: so often */
    unsigned left;            /* worker_forget_all() is */
    struct order *open;       /* what waits for an answer */
    struct container_exec *probe; /* the health check that runs */
    /* one task, as the managers send it */
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
};

extern struct world world; /* there is one at a time */

/* For tests: a world each, whose worker has begun and has no task. */
int world_setup(void **state);
int world_teardown(void **state);
#define WORLD_CASE(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)

/** world_begin(), world_end() - the start of worker and containers, whose questions are not
 * answered yet, and its end; containers live on. */
void world_begin(struct world *w);
void world_end(struct world *w);

/** world_settle() - everything that is ordered is done, and what comes of it, at once. */
void world_settle(struct world *w);
/** world_answer() - what was ordered first is done; world_fail(): it cannot be. */
void world_answer(struct world *w);
void world_fail(struct world *w, int code, const char *why);
/** world_answer_now() - as world_answer(), and what comes of it has to wait for its turn. */
void world_answer_now(struct world *w);
/** world_answer_nth() - complete the @nth pending request, counted from 0 and modulo their number, or
 * an earlier one of the same sandbox. Timers do not fire. @err: code 0 for success. */
void world_answer_nth(struct world *w, unsigned nth, const struct sw_err *err);
/** world_exit_now() - like world_exit(), but timers do not fire. */
void world_exit_now(struct world_body *b, int code);
/** world_start_late() - the shim carries out, or fails, a start that a previous swarmd requested. */
void world_start_late(struct world_body *b, const struct sw_err *err);
/** world_exit() - a container's process ends by itself. */
void world_exit(struct world_body *b, int code);
/** world_log() - the log that is being read has this line next; NULL: it ends. */
void world_log(struct world *w, const char *line);
/** world_probe() - the health check that runs says @text and ends. */
void world_probe(struct world *w, int code, const char *text);

/** world_assign() - the managers want w->task in the state @desired. */
void world_assign(struct world *w, Swarm__V1__TaskState desired);
/** world_run() - w->task is brought to RUNNING, and what was ordered and told for it forgotten. */
struct world_body *world_run(struct world *w);

/** world_ordered() - what was ordered since the last call is @want; world_told(): the same. */
void world_ordered(struct world *w, const char *want);
void world_told(struct world *w, const char *want);

#endif

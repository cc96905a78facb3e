/* SPDX-License-Identifier: Apache-2.0
 * world.h - a real worker and container table on a fake sandbox, network, image store and clock.
 *
 * The fakes record each call. An asynchronous call stays pending until the test completes it or
 * makes it fail, and time passes only with test_clock_pass(). The fakes also check what they are
 * entitled to, such as the right pid for an attach and a hosts file before the start. */
#ifndef SWARM_TESTS_UNIT_AGENT_CLUSTER_WORKER_WORLD_H
#define SWARM_TESTS_UNIT_AGENT_CLUSTER_WORKER_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/cluster/worker/worker.h"
#include "agent/sandbox/container.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_heap.h"

#define STATE(x)        SWARM__V1__TASK_STATE__TASK_##x
#define TEXT(s)         ((char[]){ s })
#define WORLD_SANDBOXES 64

enum world_network {
    WORLD_DETACHED,
    WORLD_ATTACHING, /* net_attach() or net_readopt() is in progress */
    WORLD_ATTACHED,
    WORLD_ORPHANED, /* attached by a previous swarmd and not yet passed to net_readopt() */
};

/* A sandbox as the kernel sees it. It outlives the worker. */
struct world_sandbox {
    char id[CONTAINER_ID_CHARS + 1];
    pid_t pid;
    enum container_state state;
    struct container_exit exit;
    bool hosts, resolv_conf; /* these files were written */
    bool removed;
    bool start_sent; /* the shim has a start request that it has not carried out */
    enum world_network network;
    size_t n_networks;        /* attachments of the last net_attach() or net_change() */
    bool ports_closed;        /* its shim was asked to close its IPv6 sockets */
    struct container *handle; /* held by swarmd, or NULL */
};

struct world {
    struct test_heap heap;
    char dir[64];
    struct volumes *volumes;  /* for the next world_begin(), or NULL */
    struct event_log *events; /* for the next world_begin(), or NULL */
    /* likewise */
    bool (*find_written)(void *arg, const struct worker_task *t, int64_t since_ns,
                         struct sw_strs *out);
    char *image_volume; /* the VOLUME of the image, which then has no layers; or NULL */
    char *image_port;   /* its EXPOSE; or NULL */
    struct ctr_table *ctr_table;
    struct worker *worker;
    char calls[2048];    /* "create, attach 5:10.0.0.2, start, " */
    char states[512];    /* the reported states of all tasks: "PREPARING, READY, " */
    char why[512];       /* the error of the last status */
    int exit_code;       /* its exit code */
    int64_t reported_ns; /* its timestamp */
    char output[2048];   /* its log tail */
    bool interrupted;
    bool paused;       /* of every container */
    int64_t paused_ns; /* for how long it has been paused in all */
    bool has_log;
    struct container_log *log; /* the open log reader */
    struct world_sandbox sandbox[WORLD_SANDBOXES];
    size_t n_sandboxes;
    char mounted[128];         /* options of the last container's first file system */
    uint16_t taken_by_others;  /* a port that is in use; the next higher one is free */
    bool no_image;             /* the image is missing and has to be fetched */
    bool fetch_brings_nothing; /* a successful fetch does not bring it either */
    bool is_silent;            /* the shims do not answer container_adopt() */
    bool has_net_results;      /* net_result_of() and net_change() work for attached containers */
    bool refuse_next;          /* the next create, start, stop or attach fails at once */
    unsigned begun;            /* how often worker_start() has completed */
    unsigned left;             /* how often worker_forget_all() has completed */
    struct pending *open;      /* the pending requests, oldest first */
    struct container_exec *probe; /* the running health checks, latest first */
    /* one task, as the managers send it */
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
};

extern struct world world; /* the only instance */

/* Each test begins with a worker that has started and has no tasks. */
int world_setup(void **state);
int world_teardown(void **state);
#define WORLD_CASE(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)

/** world_begin(), world_end() - simulate the start and the exit of swarmd. The requests of adoption
 * are still pending after world_begin(). Sandboxes survive world_end(). */
void world_begin(struct world *w);
void world_end(struct world *w);

/** world_settle() - complete all pending requests and those that follow from them, without letting
 * time pass. */
void world_settle(struct world *w);
/** world_answer() - complete the oldest pending request; world_fail() makes it fail. */
void world_answer(struct world *w);
void world_fail(struct world *w, int code, const char *why);
/** world_answer_now() - like world_answer(), but timers do not fire. */
void world_answer_now(struct world *w);
/** world_answer_nth() - complete the @nth pending request, counted from 0 and modulo their number, or
 * an earlier one of the same sandbox. Timers do not fire. @err: code 0 for success. */
void world_answer_nth(struct world *w, unsigned nth, const struct sw_err *err);
/** world_exit_now() - like world_exit(), but timers do not fire. */
void world_exit_now(struct world_sandbox *b, int code);
/** world_start_late() - the shim carries out, or fails, a start that a previous swarmd requested. */
void world_start_late(struct world_sandbox *b, const struct sw_err *err);
/** world_exit() - the process of a sandbox exits by itself. */
void world_exit(struct world_sandbox *b, int code);
/** world_log() - give the open log reader one line, or the end of the log if @line is NULL. */
void world_log(struct world *w, const char *line);
/** world_probe() - the latest running health check prints @text and exits. */
void world_probe(struct world *w, int code, const char *text);

/** world_assign() - assign w->task with the desired state @desired. */
void world_assign(struct world *w, Swarm__V1__TaskState desired);
/** world_run() - bring w->task to RUNNING, and clear the recorded calls and states. */
struct world_sandbox *world_run(struct world *w);

/** world_expect_calls(), world_expect_states() - compare what was recorded with @want, and clear
 * it. */
void world_expect_calls(struct world *w, const char *want);
void world_expect_states(struct world *w, const char *want);

#endif

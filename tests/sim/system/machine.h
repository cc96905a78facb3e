/* SPDX-License-Identifier: Apache-2.0
 * machine.h - simulated time, hosts and processes.
 *
 * Everything that happens is an event with a time. Events run one at a time, in order of time and
 * then of creation. An event may belong to a process: it is then dropped if the process has been
 * killed and postponed while the process is paused, and the code that it runs sees the clocks of
 * that process's host. A killed process is never cleaned up. Its memory is abandoned, which is why
 * each seed runs in an operating system process of its own. */
#ifndef SWARM_TESTS_SIM_SYSTEM_MACHINE_H
#define SWARM_TESTS_SIM_SYSTEM_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "common/base/list.h"

#define SIM_US(x) ((int64_t)(x)*1000)
#define SIM_MS(x) ((int64_t)(x)*1000000)
#define SIM_S(x)  ((int64_t)(x)*1000000000)

#define SIM_HOSTS_MAX 1024

struct disk;
struct sim_event;

struct host {
    unsigned index;
    char name[16];
    char address[16];
    bool powered;
    int64_t wall_offset_ns; /* error of its wall clock */
    int64_t mono_offset_ns; /* a whole number of milliseconds */
    struct disk *disk;
};

struct process {
    uv_loop_t loop; /* only its address is used */
    struct host *host;
    const char *program;
    bool dead;
    int64_t paused_until_ns;
    unsigned writes_left; /* if not 0, it crashes at that write to the disk */
    bool power_fails;     /* that crash is a power failure */
    bool crashed;         /* it has happened */
    char last_error[256]; /* from its log */
    struct sw_list sockets;
    struct sw_list hooks; /* started check and prepare handles */
    /** on_exit() - it has crashed or called _Exit(). Runs outside of its code. */
    void (*on_exit)(struct process *p);
    void *owner;
};

struct sim {
    uint64_t seed;
    bool verbose;
    int64_t now_ns; /* since the start of the run */
    uint64_t steps;
    uint64_t trace;          /* hash of everything that has happened */
    struct process *current; /* NULL in the simulator's own code */
};

extern struct sim sim;

void sim_init(uint64_t seed, bool verbose);
/** sim_run() - run all events of the next @ns nanoseconds. */
void sim_run(int64_t ns);

/** sim_post() - call @fn in @p, which may be NULL, after @delay_ns. Return: a handle for
 * sim_cancel(), valid until @fn is called. */
struct sim_event *sim_post(struct process *p, int64_t delay_ns, void (*fn)(void *arg), void *arg);
/** sim_cancel() - cancel *@e, if it is not NULL, and set it to NULL. */
void sim_cancel(struct sim_event **e);

uint64_t sim_below(uint64_t n); /* 0 .. n - 1 */
int64_t sim_between(int64_t low, int64_t high);
/** sim_spread() - a number from @low > 0 to @high, with every order of magnitude equally likely. */
int64_t sim_spread(int64_t low, int64_t high);
bool sim_chance(unsigned percent);
/** SIM_PICK() - one of the given strings. */
#define SIM_PICK(...)                                                                              \
    ((const char *const[]){ __VA_ARGS__ })[sim_below(                                              \
        sizeof((const char *const[]){ __VA_ARGS__ }) / sizeof(const char *))]

/** sim_alloc() - zeroed memory from calloc(); aborts if there is none. */
void *sim_alloc(size_t size) __attribute__((returns_nonnull));
void sim_trace(const void *bytes, size_t len);
/** sim_note() - print a line with the time and the process, in verbose mode. */
void sim_note(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/** sim_fail() - a check has failed: print why and end the run. */
void sim_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2), noreturn));
/** sim_try() - call @check. Return: NULL, or the message of its sim_fail(), which does not end the
 * run in this case. The message is valid until the next failure. */
const char *sim_try(void (*check)(void));

int64_t host_wall_ns(const struct host *h); /* @h NULL: the true time */
int64_t host_mono_ns(const struct host *h);

struct process *process_new(struct host *h, const char *program, void (*on_exit)(struct process *p),
                            void *owner);
/** process_kill() - like SIGKILL. @p may be NULL or dead. If its host has power, the peers of its
 * connections are told. */
void process_kill(struct process *p);
/** process_may_crash() - the current process is about to write to its disk, or has just done so.
 * Does not return if a crash was planned for this point. */
void process_may_crash(void);

/* libuv.c */
/** libuv_end_turn() - run the check and prepare handles of @p. */
void libuv_end_turn(struct process *p);
void libuv_handle_init(uv_loop_t *loop, void *handle, uv_handle_type type);

#endif

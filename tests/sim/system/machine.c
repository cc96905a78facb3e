/* SPDX-License-Identifier: Apache-2.0
 * machine.c - the event queue, and the replacements for the clocks, the random sources, the log and
 * _Exit(). */
#include "tests/sim/system/machine.h"

#include <setjmp.h>
#include <sodium.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/log/log.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/wrap.h"

#define EPOCH_NS       SIM_S(1800000000) /* the wall clock at the start of a run */
#define BUSY_STEPS_MAX 3000000           /* in one simulated second */

struct sim_event {
    struct process *process;
    void (*fn)(void *arg); /* NULL: cancelled */
    void *arg;
};

struct slot {
    int64_t at_ns;
    uint64_t order;
    struct sim_event *event;
};

struct sim sim;

static struct slot *heap;
static size_t heap_len, heap_cap;
static uint64_t order;
static uint64_t scenario_random; /* the simulator's choices */
static uint64_t product_random;  /* what the code under test receives */
static jmp_buf exited;
static jmp_buf *trying;
static char failure[1024];

/* ---- random numbers -------------------------------------------------------------------------- */

static uint64_t next_random(uint64_t *state)
{
    *state += 0x9e3779b97f4a7c15u;
    return sw_hash_u64(*state);
}

uint64_t sim_below(uint64_t n)
{
    return next_random(&scenario_random) % n;
}

int64_t sim_between(int64_t low, int64_t high)
{
    return low + (int64_t)sim_below((uint64_t)(high - low) + 1);
}

int64_t sim_spread(int64_t low, int64_t high)
{
    int doublings = 63 - __builtin_clzll((uint64_t)(high / low));
    int64_t from = low << sim_below((uint64_t)doublings + 1);

    return sim_between(from, SW_MIN(2 * from, high));
}

bool sim_chance(unsigned percent)
{
    return sim_below(100) < percent;
}

static void fill_random(void *out, size_t len)
{
    for (size_t at = 0; at < len; at += sizeof(uint64_t)) {
        uint64_t r = next_random(&product_random);

        memcpy((char *)out + at, &r, SW_MIN(sizeof(r), len - at));
    }
}

static uint32_t sodium_random(void)
{
    return (uint32_t)next_random(&product_random);
}

static const char *sodium_name(void)
{
    return "simulated";
}

ssize_t __wrap_getrandom(void *out, size_t len, unsigned flags)
{
    (void)flags;
    fill_random(out, len);
    return (ssize_t)len;
}

/* ---- clocks ---------------------------------------------------------------------------------- */

int64_t host_wall_ns(const struct host *h)
{
    return EPOCH_NS + sim.now_ns + (h != NULL ? h->wall_offset_ns : 0);
}

int64_t host_mono_ns(const struct host *h)
{
    return sim.now_ns + (h != NULL ? h->mono_offset_ns : 0);
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
    const struct host *h = sim.current != NULL ? sim.current->host : NULL;
    int64_t ns = clock == CLOCK_REALTIME ? host_wall_ns(h) : host_mono_ns(h);

    *out = (struct timespec){ .tv_sec = ns / SIM_S(1), .tv_nsec = ns % SIM_S(1) };
    return 0;
}

/* ---- output ---------------------------------------------------------------------------------- */

static __attribute__((format(printf, 1, 0))) void print_line(const char *fmt, va_list ap)
{
    const struct process *p = sim.current;

    printf("%11.6f %s%s%s: ", (double)sim.now_ns / 1e9, p != NULL ? p->host->name : "",
           p != NULL ? " " : "", p != NULL ? p->program : "simulator");
    vprintf(fmt, ap);
    putchar('\n');
}

void sim_note(const char *fmt, ...)
{
    va_list ap;

    if (!sim.verbose)
        return;
    va_start(ap, fmt);
    print_line(fmt, ap);
    va_end(ap);
}

void __wrap_sw_log(enum sw_log_level level, const char *fmt, ...)
{
    va_list ap;

    if (level == SW_LOG_ERROR && sim.current != NULL) {
        va_start(ap, fmt);
        (void)vsnprintf(sim.current->last_error, sizeof(sim.current->last_error), fmt, ap);
        va_end(ap);
    }
    if (!sim.verbose)
        return;
    va_start(ap, fmt);
    print_line(fmt, ap);
    va_end(ap);
}

void sim_fail(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(failure, sizeof(failure), fmt, ap);
    va_end(ap);
    if (trying != NULL)
        longjmp(*trying, 1);
    printf("seed %llu at %.6f s: %s\n", (unsigned long long)sim.seed, (double)sim.now_ns / 1e9,
           failure);
    (void)fflush(stdout);
    _exit(1);
}

const char *sim_try(void (*check)(void))
{
    jmp_buf here;

    if (setjmp(here) != 0) {
        trying = NULL;
        return failure;
    }
    trying = &here;
    check();
    trying = NULL;
    return NULL;
}

void sim_trace(const void *bytes, size_t len)
{
    sim.trace = sw_hash_u64(sim.trace ^ sw_hash_bytes(bytes, len));
}

void *sim_alloc(size_t size)
{
    void *p = calloc(1, size);

    if (p == NULL)
        abort();
    return p;
}

/* ---- processes ------------------------------------------------------------------------------- */

struct process *process_new(struct host *h, const char *program, void (*on_exit)(struct process *p),
                            void *owner)
{
    struct process *p = sim_alloc(sizeof(*p));

    p->host = h;
    p->program = program;
    p->on_exit = on_exit;
    p->owner = owner;
    sw_list_init(&p->sockets);
    sw_list_init(&p->hooks);
    return p;
}

void process_kill(struct process *p)
{
    if (p == NULL || p->dead)
        return;
    p->dead = true;
    network_close_all(p);
}

void process_may_crash(void)
{
    struct process *p = sim.current;

    if (p == NULL || p->writes_left == 0 || --p->writes_left > 0)
        return;
    sim_note("fault: crash at a write");
    p->crashed = true;
    longjmp(exited, 1);
}

void __wrap__Exit(int status)
{
    if (sim.current == NULL)
        _exit(status);
    sim_note("exit status %d", status);
    longjmp(exited, 1);
}

/* ---- events ---------------------------------------------------------------------------------- */

static bool is_earlier(const struct slot *a, const struct slot *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

static void heap_push(int64_t at_ns, struct sim_event *e)
{
    struct slot s = { at_ns, ++order, e };
    size_t i;

    if (heap_len == heap_cap) {
        heap_cap = heap_cap != 0 ? 2 * heap_cap : 1024;
        heap = realloc(heap, heap_cap * sizeof(*heap));
        if (heap == NULL)
            abort();
    }
    for (i = heap_len++; i > 0 && is_earlier(&s, &heap[(i - 1) / 2]); i = (i - 1) / 2)
        heap[i] = heap[(i - 1) / 2];
    heap[i] = s;
}

static struct slot heap_pop(void)
{
    struct slot top = heap[0];
    struct slot last = heap[--heap_len];
    size_t i = 0;

    for (size_t k = 1; k < heap_len; i = k, k = 2 * i + 1) {
        if (k + 1 < heap_len && is_earlier(&heap[k + 1], &heap[k]))
            k++;
        if (is_earlier(&last, &heap[k]))
            break;
        heap[i] = heap[k];
    }
    heap[i] = last;
    return top;
}

struct sim_event *sim_post(struct process *p, int64_t delay_ns, void (*fn)(void *arg), void *arg)
{
    struct sim_event *e = sim_alloc(sizeof(*e));

    *e = (struct sim_event){ p, fn, arg };
    heap_push(sim.now_ns + delay_ns, e);
    return e;
}

void sim_cancel(struct sim_event **e)
{
    if (*e != NULL)
        (*e)->fn = NULL;
    *e = NULL;
}

static void count_step(const struct process *p)
{
    static int64_t second;
    static uint64_t steps_before;

    sim.steps++;
    sim.trace = sw_hash_u64(sim.trace + (uint64_t)sim.now_ns + (p != NULL ? p->host->index : 0));
    if (second != sim.now_ns / SIM_S(1)) {
        second = sim.now_ns / SIM_S(1);
        steps_before = sim.steps;
    }
    if (sim.steps - steps_before > BUSY_STEPS_MAX)
        sim_fail("busy loop: more than %d events in one second", BUSY_STEPS_MAX);
}

/* The events of a dead process are not freed, because sim_cancel() may still be called for them. */
static void step(void)
{
    struct slot s = heap_pop();
    struct sim_event e = *s.event;

    if (e.fn != NULL && e.process != NULL && e.process->dead)
        return;
    if (e.fn != NULL && e.process != NULL && e.process->paused_until_ns > s.at_ns) {
        heap_push(e.process->paused_until_ns, s.event);
        return;
    }
    free(s.event);
    if (e.fn == NULL)
        return;
    sim.now_ns = s.at_ns;
    count_step(e.process);
    sim.current = e.process;
    e.fn(e.arg);
    if (e.process != NULL && !e.process->dead)
        libuv_end_turn(e.process);
    sim.current = NULL;
}

void sim_run(int64_t ns)
{
    const volatile int64_t until_ns = sim.now_ns + ns;

    if (setjmp(exited) != 0) {
        struct process *p = sim.current;

        sim.current = NULL;
        p->on_exit(p);
    }
    while (heap_len > 0 && heap[0].at_ns <= until_ns)
        step();
    sim.now_ns = until_ns;
}

void sim_init(uint64_t seed, bool verbose)
{
    static randombytes_implementation source = { .implementation_name = sodium_name,
                                                 .random = sodium_random,
                                                 .buf = fill_random };

    sim = (struct sim){ .seed = seed, .verbose = verbose };
    scenario_random = sw_hash_u64(2 * seed);
    product_random = sw_hash_u64(2 * seed + 1);
    if (randombytes_set_implementation(&source) < 0 || sodium_init() < 0)
        sim_fail("cannot initialize libsodium");
    /* There is only one thread, so SQLite's mutexes would only cost time. */
    if (sqlite3_config(SQLITE_CONFIG_SINGLETHREAD) != SQLITE_OK)
        sim_fail("cannot configure SQLite");
    sw_log_init("sim", verbose ? SW_LOG_DEBUG : SW_LOG_ERROR);
}

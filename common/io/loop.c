/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/loop.h"

#include <inttypes.h>
#include <poll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/time.h"
#include "common/log/log.h"

#define SLOW_NS      (250 * SW_NS_PER_MS)
#define LOG_EVERY_NS (60 * SW_NS_PER_S)

const uint64_t sw_loop_bounds_ns[SW_LOOP_BUCKETS] = {
    100 * SW_NS_PER_US, 250 * SW_NS_PER_US, 500 * SW_NS_PER_US, 1 * SW_NS_PER_MS,
    2 * SW_NS_PER_MS,   5 * SW_NS_PER_MS,   10 * SW_NS_PER_MS,  20 * SW_NS_PER_MS,
    50 * SW_NS_PER_MS,  100 * SW_NS_PER_MS, 250 * SW_NS_PER_MS, 500 * SW_NS_PER_MS,
    1 * SW_NS_PER_S,    UINT64_MAX,
};

static struct sw_loop_stats private_stats;
static struct sw_loop_stats *stats = &private_stats;

struct slow_log {
    uint64_t next_ns; /* no line before this time */
    unsigned skipped; /* slow turns since the last line */
};

void sw_loop_stats_publish(void)
{
    int fd = memfd_create(SW_LOOP_MEMFD, MFD_CLOEXEC);
    void *shared = MAP_FAILED;

    if (fd < 0)
        return;
    if (ftruncate(fd, sizeof(*stats)) == 0)
        shared = mmap(NULL, sizeof(*stats), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED)
        (void)close(fd);
    else
        stats = shared; /* the descriptor stays open for readers */
}

const struct sw_loop_stats *sw_loop_stats(void)
{
    return stats;
}

static uint64_t thread_cpu_ns(void)
{
    struct timespec t = { 0 };

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)(t.tv_sec * SW_NS_PER_S + t.tv_nsec);
}

static void record(struct sw_loop_histogram *h, uint64_t ns, uint64_t end_ns)
{
    unsigned bucket = 0;

    while (ns > sw_loop_bounds_ns[bucket])
        bucket++;
    h->turns[bucket]++;
    h->total_ns += ns;
    if (ns > h->longest_ns) {
        h->longest_ns = ns;
        h->longest_end_ns = end_ns;
    }
}

static void log_slow(struct slow_log *l, uint64_t wall_ns, uint64_t cpu_ns, uint64_t now_ns)
{
    if (now_ns < l->next_ns) {
        l->skipped++;
        return;
    }
    log_info("slow event loop turn wall_ms=%" PRIu64 " cpu_ms=%" PRIu64 " not_logged=%u",
             (uint64_t)(wall_ns / SW_NS_PER_MS), (uint64_t)(cpu_ns / SW_NS_PER_MS), l->skipped);
    l->next_ns = now_ns + LOG_EVERY_NS;
    l->skipped = 0;
}

/* The wait is outside uv_run(), so that it is known when a turn begins. uv_metrics_idle_time() is no
 * substitute, because it omits a wait that a signal has interrupted. */
static void wait_for_events(uv_loop_t *loop)
{
    struct pollfd backend = { .fd = uv_backend_fd(loop), .events = POLLIN };
    int timeout_ms;

    uv_update_time(loop);
    timeout_ms = uv_backend_timeout(loop); /* 0 while libuv has descriptors to register */
    if (timeout_ms != 0)
        (void)poll(&backend, 1, timeout_ms);
}

void sw_loop_run(struct uv_loop_s *loop, const bool *stop)
{
    struct slow_log slow = { 0 };
    uint64_t cpu_ns = thread_cpu_ns();

    for (;;) {
        /* Waiting takes almost no processor time, so that clock is read only once per turn. */
        uint64_t cpu_before_ns = cpu_ns;
        uint64_t start_ns = uv_hrtime();
        bool alive = uv_run(loop, UV_RUN_NOWAIT) != 0;
        uint64_t end_ns = uv_hrtime();

        cpu_ns = thread_cpu_ns();
        record(&stats->cpu, cpu_ns - cpu_before_ns, end_ns);
        record(&stats->wall, end_ns - start_ns, end_ns);
        if (end_ns - start_ns >= SLOW_NS)
            log_slow(&slow, end_ns - start_ns, cpu_ns - cpu_before_ns, end_ns);
        if (!alive || (stop != NULL && *stop))
            return;
        wait_for_events(loop);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/private.h"

#include <malloc.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

#define ALL_IN_USE (MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)

static bool locked;

void sw_private_memory(void)
{
    struct rlimit limit;

    if (SW_SANITIZED) /* LeakSanitizer needs ptrace. */
        return;
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    locked = getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY &&
             mlockall(ALL_IN_USE) == 0;
}

void sw_private_unlocked(void (*release)(void))
{
    if (locked)
        (void)munlockall();
    release();
    if (locked)
        (void)mlockall(ALL_IN_USE);
}

/* ---- glibc's allocator; declared in alloc.h, whose other functions are portable ---- */

constexpr int THRESHOLD_BYTES = 128 << 10;
constexpr int TRANSFER_THRESHOLD_BYTES = 2 << 20; /* more than the queues of a transfer hold */

static unsigned n_transfers;

static void set_thresholds(int bytes)
{
    (void)mallopt(M_MMAP_THRESHOLD, bytes);
    (void)mallopt(M_TRIM_THRESHOLD, bytes);
}

void sw_heap_begin_transfer(void)
{
    if (n_transfers++ == 0)
        set_thresholds(TRANSFER_THRESHOLD_BYTES);
}

void sw_heap_end_transfer(void)
{
    if (--n_transfers == 0)
        set_thresholds(THRESHOLD_BYTES);
}

void sw_heap_frugal(void)
{
    (void)mallopt(M_ARENA_MAX, 1); /* worker threads allocate little: no heap of their own */
    /* libc's values, but fixed: it would raise them with the first large block that is freed. */
    set_thresholds(THRESHOLD_BYTES);
    /* libc merges all of its fast bins at once, which takes 100 ms after a million frees. */
    (void)mallopt(M_MXFAST, 0);
}

static void trim(void)
{
    (void)malloc_trim(0);
}

void sw_heap_trim(void)
{
    sw_private_unlocked(trim);
}

void sw_heap_discard(void *p, size_t len)
{
    const size_t step = (size_t)4 << 20; /* other threads cannot map memory during each call */
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t at = (page - (uintptr_t)p % page) % page;

    while (at + page <= len) {
        size_t n = len - at < step ? (len - at) / page * page : step;

        if (madvise((char *)p + at, n, MADV_DONTNEED) < 0 &&
            madvise((char *)p + at, n, MADV_DONTNEED_LOCKED) < 0)
            return; /* locked memory before Linux 5.18: it is returned when it is freed */
        at += n;
    }
}

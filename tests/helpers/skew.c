/* SPDX-License-Identifier: Apache-2.0
 * skew.c - an LD_PRELOAD library that offsets the wall clock by SWARM_TEST_SKEW_S seconds.
 *
 * If that variable is an absolute path, the offset is read from the file and can be changed while
 * the program runs. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES 32

static int (*real)(clockid_t id, struct timespec *ts);
static const char *text;

/* Runs before main(), because some programs later confine themselves and can no longer open files
 * or ask the kernel for the time. */
__attribute__((constructor)) static void start(void)
{
    void *map;
    int fd;

    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    text = getenv("SWARM_TEST_SKEW_S");
    if (text == NULL || text[0] != '/')
        return;
    fd = open(text, O_RDONLY | O_CLOEXEC);
    map = fd >= 0 ? mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (map == MAP_FAILED)
        abort(); /* the test would be meaningless without the offset */
    text = map;
    (void)close(fd);
}

int clock_gettime(clockid_t id, struct timespec *ts)
{
    int r;

    if (real == NULL)
        start(); /* called from an earlier constructor of another library */
    r = real(id, ts);
    if (r == 0 && text != NULL && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE))
        ts->tv_sec += (time_t)strtoll(text, NULL, 10);
    return r;
}

time_t time(time_t *out)
{
    struct timespec ts;

    (void)clock_gettime(CLOCK_REALTIME, &ts);
    if (out != NULL)
        *out = ts.tv_sec;
    return ts.tv_sec;
}

int gettimeofday(struct timeval *restrict tv, void *restrict tz)
{
    struct timespec ts;

    (void)tz;
    (void)clock_gettime(CLOCK_REALTIME, &ts);
    tv->tv_sec = ts.tv_sec;
    tv->tv_usec = ts.tv_nsec / 1000;
    return 0;
}

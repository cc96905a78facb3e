/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/usage.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/time.h"

int64_t usage_cpu(struct usage *u, const char *stat, unsigned cpus)
{
    /* user nice system idle iowait irq softirq steal; guest time is part of user */
    uint64_t t[8];
    uint64_t busy;
    uint64_t total = 0;
    double share = 0;

    if (sscanf(stat,
               "cpu %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64
               " %" SCNu64 " %" SCNu64,
               &t[0], &t[1], &t[2], &t[3], &t[4], &t[5], &t[6], &t[7]) != 8)
        return 0;
    for (int i = 0; i < 8; i++)
        total += t[i];
    busy = total - t[3] - t[4] - t[7];
    if (u->total != 0 && total > u->total && busy >= u->busy)
        share = (double)(busy - u->busy) / (double)(total - u->total);
    u->busy = busy;
    u->total = total;
    return (int64_t)(share * (double)cpus * (double)SW_NS_PER_S);
}

static bool field(const char *text, const char *name, int64_t *out)
{
    const char *p = strstr(text, name);

    return p != NULL && sscanf(p + strlen(name), " %" SCNd64 " kB", out) == 1;
}

int64_t usage_memory(const char *meminfo)
{
    int64_t total;
    int64_t available;

    if (!field(meminfo, "MemTotal:", &total) || !field(meminfo, "MemAvailable:", &available) ||
        available < 0 || available > total || total > INT64_MAX / 1024)
        return 0;
    return (total - available) * 1024;
}

/* The beginning of a file of /proc; "" when it can't be read. */
static void read_head(const char *path, char *out, size_t size)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd >= 0 ? read(fd, out, size - 1) : 0;

    out[n > 0 ? n : 0] = '\0';
}

void usage_sample(struct usage *u, int64_t *nano_cpus, int64_t *memory_bytes)
{
    char text[2048];

    read_head("/proc/stat", text, 512); /* its first line */
    *nano_cpus = usage_cpu(u, text, (unsigned)get_nprocs());
    read_head("/proc/meminfo", text, sizeof(text));
    *memory_bytes = usage_memory(text);
}

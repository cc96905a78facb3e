/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/ulimit.h"

#include <string.h>
#include <sys/resource.h>

#include "common/base/macro.h"

static const struct {
    const char *name;
    int resource;
} limits[] = {
    { "core", RLIMIT_CORE },         { "cpu", RLIMIT_CPU },
    { "data", RLIMIT_DATA },         { "fsize", RLIMIT_FSIZE },
    { "locks", RLIMIT_LOCKS },       { "memlock", RLIMIT_MEMLOCK },
    { "msgqueue", RLIMIT_MSGQUEUE }, { "nice", RLIMIT_NICE },
    { "nofile", RLIMIT_NOFILE },     { "nproc", RLIMIT_NPROC },
    { "rss", RLIMIT_RSS },           { "rtprio", RLIMIT_RTPRIO },
    { "rttime", RLIMIT_RTTIME },     { "sigpending", RLIMIT_SIGPENDING },
    { "stack", RLIMIT_STACK },
};

int ulimit_resource(const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(limits); i++) {
        if (strcmp(limits[i].name, name) == 0)
            return limits[i].resource;
    }
    return -1;
}

const char *ulimit_name(uint32_t resource)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(limits); i++) {
        if ((uint32_t)limits[i].resource == resource)
            return limits[i].name;
    }
    return "?";
}

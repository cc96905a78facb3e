/* SPDX-License-Identifier: Apache-2.0
 * problems.c - the node problems of a running proxy. */
#include <sys/stat.h>

#include "agent/base/problem/problem.h"
#include "agent/https/proxy/container.h"
#include "agent/https/proxy/priv.h"
#include "common/rules/route.h"

#define RESTART "run \"swarm service restart " SW_PROXY_SERVICE "\""

/* @path: relative to the directory of the process in /proc. */
static bool was_replaced(const struct proxy_instance *i, const char *path)
{
    struct stat file;

    return fstatat(i->proc_fd, path, &file, 0) == 0 && file.st_nlink == 0;
}

/* Return: NULL if the proxy needs no restart. */
static const char *describe_outdated(const struct proxy *p, const struct proxy_instance *i)
{
    if (was_replaced(i, "exe"))
        return "HAProxy was updated, but the previous version is still running: " RESTART;
    if (proxy_items_get(&p->desired.items, PROXY_VALUE, PROXY_HAS_HASHES) != NULL &&
        was_replaced(i, "root/" PROXY_VERIFIER))
        return "the HTTPS proxy still verifies passwords with the previous " PROXY_VERIFIER
               ": " RESTART;
    return NULL;
}

void proxy_problems_check(const struct proxy *p)
{
    const struct proxy_instance *i = proxy_serving(p);
    size_t it = 0;
    const struct proxy_entry *rejected =
        i != NULL ? sw_map_next(&i->plan.actual.rejected, &it) : NULL;
    const char *outdated = i != NULL ? describe_outdated(p, i) : NULL;

    if (rejected != NULL)
        problem_set("proxy-certificate", 0, PROBLEM_WARNING,
                    "HAProxy refuses the certificate for %.100s: check that its key and signatures "
                    "are strong enough for this node's OpenSSL",
                    rejected->value);
    else
        problem_clear("proxy-certificate", 0);
    if (i != NULL && i->plan.out_of_backends)
        problem_set(
            "proxy-backends", 0, PROBLEM_WARNING,
            "the HTTPS proxy has no spare backend, so new routes answer 503: if this lasts, "
            "see \"swarm service ps " SW_PROXY_SERVICE "\"");
    else
        problem_clear("proxy-backends", 0);
    if (outdated != NULL)
        problem_set("proxy-outdated", 0, PROBLEM_WARNING, "%s", outdated);
    else
        problem_clear("proxy-outdated", 0);
}

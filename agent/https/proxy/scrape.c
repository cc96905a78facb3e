/* SPDX-License-Identifier: Apache-2.0
 * scrape.c - reads the counters of the routes for one request of Prometheus. */
#include "agent/https/proxy/model/stats.h"
#include "agent/https/proxy/priv.h"
#include "agent/https/proxy/runtime.h"
#include "common/base/alloc.h"

struct proxy_scrape {
    int socket;
    struct proxy_stats *stats;
};

struct proxy_scrape *proxy_scrape_new(const struct proxy *p)
{
    const struct proxy_instance *i = p != NULL ? proxy_serving(p) : NULL;
    struct proxy_scrape *s;
    struct sw_err ignored;
    int socket;

    if (i == NULL || i->failures > 0 || (socket = proxy_runtime_open(i->proc_fd, &ignored)) < 0)
        return NULL;
    s = sw_malloc(sizeof(*s));
    *s = (struct proxy_scrape){ socket, proxy_stats_new(&p->desired.items) };
    return s;
}

void proxy_scrape_write(struct proxy_scrape *s, struct sw_buf *out)
{
    SW_CLEANUP(sw_free_ptr) char *reply = NULL;
    struct sw_err ignored;

    if (s != NULL && proxy_runtime_call(s->socket, PROXY_STATS_COMMAND, &reply, &ignored) == 0)
        proxy_stats_write(s->stats, reply, out);
}

void proxy_scrape_free(struct proxy_scrape *s)
{
    if (s == NULL)
        return;
    sw_close_ptr(&s->socket);
    proxy_stats_free(s->stats);
    sw_free(s);
}

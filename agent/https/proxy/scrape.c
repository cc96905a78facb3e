/* SPDX-License-Identifier: Apache-2.0
 * scrape.c - reads the counters of the routes for Prometheus and for the leader. */
#include "agent/https/proxy/model/stats.h"
#include "agent/https/proxy/priv.h"
#include "agent/https/proxy/runtime.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

#define REPORT_ROUTES 64 /* with the longest names, they fill half of what a leader accepts */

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

static int read_counters(void *data, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *reply = NULL;
    struct proxy_scrape *s = data;

    if (proxy_runtime_call(s->socket, PROXY_STATS_COMMAND, &reply, err) < 0)
        return err->code;
    proxy_stats_read(s->stats, reply);
    return 0;
}

void proxy_scrape_write(struct proxy_scrape *s, struct sw_buf *out)
{
    struct sw_err ignored;

    if (s != NULL && read_counters(s, &ignored) == 0)
        proxy_stats_write(s->stats, out);
}

void proxy_scrape_free(struct proxy_scrape *s)
{
    if (s == NULL)
        return;
    sw_close_ptr(&s->socket);
    proxy_stats_free(s->stats);
    sw_free(s);
}

static void job_free(void *data)
{
    proxy_scrape_free(data);
}

static void job_done(void *arg, void *data, const struct sw_err *err)
{
    struct proxy_scrape *s = data;
    struct proxy_instance *i = arg;
    Swarm__V1__HttpsRequests *requests[REPORT_ROUTES];
    size_t n = REPORT_ROUTES;

    i->stats_job = NULL;
    if (err != NULL)
        return;
    for (size_t it = 0; i->stats != NULL && n == REPORT_ROUTES;) {
        n = 0;
        while (n < REPORT_ROUTES &&
               (requests[n] = proxy_stats_next_requests(s->stats, i->stats, &it)) != NULL)
            n++;
        if (n > 0)
            proxy_stream_report_requests(i->proxy, requests, n);
    }
    proxy_stats_free(i->stats);
    i->stats = sw_steal(s->stats);
}

void proxy_scrape_report(struct proxy *p)
{
    struct proxy_instance *i = proxy_serving(p);
    struct proxy_scrape *s = i != NULL && i->stats_job == NULL ? proxy_scrape_new(p) : NULL;
    const struct sw_work_ops ops = { .work = read_counters,
                                     .done = job_done,
                                     .free = job_free,
                                     .data = s,
                                     .arg = i,
                                     .what = "read the counters of routes" };
    struct sw_err ignored;

    if (s != NULL && sw_work_start(&i->stats_job, p->o.loop, &ops, &ignored) < 0)
        proxy_scrape_free(s);
}

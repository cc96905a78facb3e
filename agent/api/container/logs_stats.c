/* SPDX-License-Identifier: Apache-2.0
 * logs_stats.c - the streaming routes GET /containers/{id}/logs and GET /containers/{id}/stats. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "agent/api/api_priv.h"
#include "agent/container/ctr.h"
#include "agent/container/log/log_options.h"
#include "agent/net/net.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/http/logs.h"
#include "common/io/timer.h"

/* ---- logs ------------------------------------------------------------------------------------ */

struct reading {
    struct http_request *req;
    struct container_log *log;
    struct docker_log_query q;
    char *attributes; /* NULL: none */
    bool tty;
    bool waiting; /* for the client to take what was sent */
};

static void reading_end(struct reading *r)
{
    sw_free(r->attributes);
    container_log_close(r->log);
    sw_free(r);
}

/* Return: as docker_log_write(). */
static size_t write_entry(struct reading *r, const struct container_log_entry *e)
{
    const char *attributes = r->attributes != NULL ? r->attributes : "";
    char prefix[SW_RFC3339_MAX + LOG_ATTRIBUTES_MAX + 2];
    char time[SW_RFC3339_MAX] = "";
    bool begins = !e->continued;

    if (r->q.timestamps && begins)
        sw_rfc3339_fixed(e->ns, time);
    /* with details, clients split at the space after the attributes even if there are none */
    (void)snprintf(prefix, sizeof(prefix), "%s%s%s%s", time, time[0] != '\0' ? " " : "",
                   r->q.details && begins ? attributes : "", r->q.details && begins ? " " : "");
    return docker_log_write(r->req, e->stream == CONTAINER_STDERR ? 2 : 1, r->tty, prefix, e->p,
                            e->len);
}

static void on_entries(struct container_log *log, int status,
                       const struct container_log_entry *entries, size_t n, void *data)
{
    struct reading *r = data;
    size_t unsent = 0;

    (void)log;
    if (n == 0) {
        if (status < 0)
            http_abort(r->req);
        else
            http_stream_end(r->req);
        reading_end(r);
        return;
    }
    for (size_t i = 0; i < n; i++)
        unsent = write_entry(r, &entries[i]);
    r->waiting = unsent > HTTP_STREAM_HIGH;
    if (!r->waiting)
        container_log_next(r->log, on_entries, r);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct reading *r = arg;

    (void)req;
    if (!r->waiting)
        return;
    r->waiting = false;
    container_log_next(r->log, on_entries, r);
}

static void on_reader_gone(struct http_request *req, void *arg)
{
    http_abort(req);
    reading_end(arg);
}

void api_stream_log(struct http_request *req, const struct agent_api *a, const char *bundle,
                    bool tty, const char *attributes)
{
    struct reading *r = sw_calloc(1, sizeof(*r));
    struct container_log_options o;
    struct sw_err err;
    int rc = docker_log_query(req, &r->q, &err);

    if (rc == 0) {
        o = (struct container_log_options){ .out = r->q.want_stdout,
                                            .err = r->q.want_stderr,
                                            .follow = r->q.follow,
                                            .since_ns = r->q.since_ns,
                                            .until_ns = r->q.until_ns,
                                            .tail = r->q.tail };
        rc = container_log_open(&r->log, a->host, bundle, &o, &err);
    }
    if (rc < 0) {
        sw_free(r);
        http_reply_err(req, &err);
        return;
    }
    r->req = req;
    r->tty = tty;
    r->attributes = sw_strdup(attributes);
    docker_log_start(req, r->tty);
    http_on_close(req, on_reader_gone, r);
    http_on_drain(req, on_drain, r);
    container_log_next(r->log, on_entries, r);
}

static void on_logs(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    SW_CLEANUP(sw_free_ptr) char *attributes = NULL;
    const struct ctr *ctr;
    struct docker_log_query q;
    struct container_ref c = { 0 };
    struct sw_err err;

    if (docker_log_query(req, &q, &err) < 0 ||
        api_container_find(a, http_arg(req, "id"), &c, &err) < 0 ||
        ((ctr = ctr_table_find(a->ctr_table, c.id)) != NULL && ctr_log_readable(ctr, &err) < 0)) {
        http_reply_err(req, &err);
        return;
    }
    if (q.details && ctr != NULL)
        attributes = ctr_log_attributes(ctr);
    api_stream_log(req, a, c.bundle, c.tty, attributes);
}

/* ---- stats --------------------------------------------------------------------------------------
 * Clients compute shares from two readings, so a single answer takes two, a second apart. */

#define STATS_MS 1000

struct reading_of_cpu {
    int64_t at_ns; /* 0: none */
    struct container_stats c;
    uint64_t system_ns; /* of all processors together */
};

struct watch {
    const struct agent_api *n;
    struct http_request *req; /* NULL: the client left while counters were read */
    struct sw_timer timer;
    char id[CONTAINER_ID_CHARS + 1];
    char name[300];
    struct reading_of_cpu now, before;
    bool follow;
    bool counting; /* net_counters() has not answered yet */
};

static uint64_t system_ns(void)
{
    unsigned long long v[8] = { 0 };
    unsigned long long sum = 0;
    FILE *f = fopen("/proc/stat", "re");

    if (f == NULL)
        return 0;
    if (fscanf(f, "cpu %llu %llu %llu %llu %llu %llu %llu %llu", &v[0], &v[1], &v[2], &v[3], &v[4],
               &v[5], &v[6], &v[7]) < 4)
        memset(v, 0, sizeof(v));
    fclose(f);
    for (size_t i = 0; i < SW_ARRAY_LEN(v); i++)
        sum += v[i];
    return sum * (uint64_t)(SW_NS_PER_S / sysconf(_SC_CLK_TCK));
}

static json_t *cpu_json(const struct reading_of_cpu *r)
{
    const struct container_stats *c = &r->c;

    return json_pack("{s:{s:I,s:I,s:I},s:I,s:i,s:{s:I,s:I,s:I}}", "cpu_usage", "total_usage",
                     (json_int_t)c->cpu_ns, "usage_in_kernelmode", (json_int_t)c->cpu_system_ns,
                     "usage_in_usermode", (json_int_t)c->cpu_user_ns, "system_cpu_usage",
                     (json_int_t)r->system_ns, "online_cpus", r->at_ns != 0 ? get_nprocs() : 0,
                     "throttling_data", "periods", (json_int_t)c->cpu_periods, "throttled_periods",
                     (json_int_t)c->cpu_throttled_periods, "throttled_time",
                     (json_int_t)c->cpu_throttled_ns);
}

static json_t *memory_json(const struct container_stats *c)
{
    const uint64_t node_bytes = sw_node_memory_bytes();

    /* What is cache and can go at once has another name in each version of control groups. */
    return json_pack("{s:I,s:I,s:I,s:{s:I,s:I,s:I,s:I}}", "usage", (json_int_t)c->memory_bytes,
                     "max_usage", (json_int_t)c->memory_peak_bytes, "limit",
                     (json_int_t)SW_MIN(c->memory_limit_bytes, node_bytes), "stats", "cache",
                     (json_int_t)c->memory_cache_bytes, "rss", (json_int_t)c->memory_rss_bytes,
                     "inactive_file", (json_int_t)c->memory_inactive_file_bytes,
                     "total_inactive_file", (json_int_t)c->memory_inactive_file_bytes);
}

static json_t *disk_json(const struct container_stats *c)
{
    if (c->blk_read_bytes == 0 && c->blk_write_bytes == 0)
        return json_pack("{s:[]}", "io_service_bytes_recursive");
    return json_pack("{s:[{s:i,s:i,s:s,s:I},{s:i,s:i,s:s,s:I}]}", "io_service_bytes_recursive",
                     "major", 0, "minor", 0, "op", "read", "value", (json_int_t)c->blk_read_bytes,
                     "major", 0, "minor", 0, "op", "write", "value",
                     (json_int_t)c->blk_write_bytes);
}

static json_t *networks_json(const struct net_counters *n, size_t count)
{
    json_t *o = json_object();

    for (size_t i = 0; i < count; i++)
        (void)json_object_set_new(
            o, n[i].name,
            json_pack("{s:I,s:I,s:I,s:I,s:I,s:I,s:I,s:I}", "rx_bytes", (json_int_t)n[i].rx_bytes,
                      "rx_packets", (json_int_t)n[i].rx_packets, "rx_errors",
                      (json_int_t)n[i].rx_errors, "rx_dropped", (json_int_t)n[i].rx_dropped,
                      "tx_bytes", (json_int_t)n[i].tx_bytes, "tx_packets",
                      (json_int_t)n[i].tx_packets, "tx_errors", (json_int_t)n[i].tx_errors,
                      "tx_dropped", (json_int_t)n[i].tx_dropped));
    return o;
}

static void watch_free(struct watch *w)
{
    sw_timer_fini(&w->timer);
    sw_free(w);
}

static void watch_end(struct watch *w)
{
    http_stream_end(w->req);
    watch_free(w);
}

/* One object. Of a container that has ended only the names are known. */
static void tell(struct watch *w, const struct net_counters *n, size_t count)
{
    char read[SW_RFC3339_MAX];
    char preread[SW_RFC3339_MAX];
    const struct container_stats *c = &w->now.c;
    json_t *o;

    sw_rfc3339(w->now.at_ns, read);
    sw_rfc3339(w->before.at_ns, preread);
    o = json_pack("{s:s,s:s,s:s,s:s,s:i,s:{},s:o,s:o}", "id", w->id, "name", w->name, "read", read,
                  "preread", preread, "num_procs", 0, "storage_stats", "cpu_stats",
                  cpu_json(&w->now), "precpu_stats", cpu_json(&w->before));
    if (w->now.at_ns != 0) {
        (void)json_object_set_new(o, "memory_stats", memory_json(c));
        (void)json_object_set_new(o, "blkio_stats", disk_json(c));
        (void)json_object_set_new(o, "networks", networks_json(n, count));
        (void)json_object_set_new(
            o, "pids_stats",
            json_pack("{s:I,s:I}", "current", (json_int_t)c->pids, "limit",
                      (json_int_t)(c->pids_limit == UINT64_MAX ? 0 : c->pids_limit)));
    }
    (void)http_stream_json(w->req, o);
}

static void on_counters(void *arg, const struct net_counters *n, size_t count)
{
    struct watch *w = arg;

    w->counting = false;
    if (w->req == NULL) {
        watch_free(w);
        return;
    }
    tell(w, n, count);
    if (w->follow)
        sw_timer_start(&w->timer, STATS_MS);
    else
        watch_end(w);
}

/* Return: false when the container does not run. */
static bool take(struct watch *w)
{
    struct container_ref c = { 0 };
    struct sw_err err;

    w->before = w->now;
    memset(&w->now, 0, sizeof(w->now));
    if (api_container_find(w->n, w->id, &c, &err) < 0 || c.container == NULL ||
        container_stats(c.container, &w->now.c, &err) < 0)
        return false;
    w->now.at_ns = sw_now_ns();
    w->now.system_ns = system_ns();
    return true;
}

static void on_tick(void *arg)
{
    struct watch *w = arg;

    if (!take(w)) {
        tell(w, NULL, 0);
        watch_end(w);
        return;
    }
    w->counting = true;
    net_counters(w->n->net, w->id, on_counters, w);
}

static void on_watcher_gone(struct http_request *req, void *arg)
{
    struct watch *w = arg;

    http_abort(req);
    w->req = NULL;
    if (!w->counting)
        watch_free(w);
}

static void on_stats(struct http_request *req, void *arg)
{
    const char *name = http_arg(req, "id");
    const struct agent_api *n = arg;
    struct container_ref c = { 0 };
    struct sw_err err;
    struct watch *w;

    if (api_container_find(n, name, &c, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = sw_calloc(1, sizeof(*w));
    sw_timer_init(&w->timer, n->loop, on_tick, w);
    w->n = n;
    w->req = req;
    w->follow = http_query_bool(req, "stream", true);
    memcpy(w->id, c.id, sizeof(w->id));
    memcpy(w->name, c.name, sizeof(w->name));
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_watcher_gone, w);
    if (w->follow || http_query_bool(req, "one-shot", false) || !take(w))
        sw_timer_start(&w->timer, 0);
    else
        sw_timer_start(&w->timer, STATS_MS);
}

static const struct http_route routes[] = {
    { "GET", "/containers/{id:.*}/logs", on_logs, HTTP_BODY_WHOLE, 0 },
    { "GET", "/containers/{id:.*}/stats", on_stats, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_logs_stats = { routes, SW_ARRAY_LEN(routes) };

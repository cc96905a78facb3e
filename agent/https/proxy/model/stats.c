/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/stats.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/metrics/text.h"
#include "proto/pb.h"

/* The indexes of gpc. */
enum {
    UPGRADES,
    SUCCESSES,
    REDIRECTS,
    CLIENT_ERRORS,
    FASTEST = 5,
    SLOWEST = 16,
    TASK_ERRORS,
    PROXY_ERRORS,
    UNANSWERED,
    COUNTERS
};

#define LONG_POLL_SHARE                                                                            \
    10 /* a route has long polls if one of this many responses takes over 10 s */

static const char *const classes[] = { "1xx", "2xx", "3xx", "4xx", "5xx" };
static const char *const bounds[] = { "0.005", "0.01", "0.025", "0.05", "0.1", "0.25",
                                      "0.5",   "1",    "2.5",   "5",    "10",  "+Inf" };

#define DURATION "swarm_route_response_seconds"
static const struct sw_metric requests = {
    "swarm_route_requests_total", SW_METRIC_COUNTER,
    "Requests that this node's HTTPS proxy has answered, by route and class of the status."
};
static const struct sw_metric duration = {
    DURATION, SW_METRIC_HISTOGRAM,
    "Time from the header of a request to the header of the task's response."
};

struct route {
    char id[PROXY_ROUTE_ID_CHARS + 1];
    char *full_name;
    char *name, *service; /* the labels */
    bool used;
    uint32_t counters[COUNTERS];
    uint32_t sum_ms;
};

struct proxy_stats {
    struct sw_map routes; /* by ID */
};

struct proxy_stats *proxy_stats_new(const struct proxy_items *items)
{
    struct proxy_stats *s = sw_calloc(1, sizeof(*s));
    const struct proxy_item *item;

    for (size_t it = 0; (item = sw_map_next(&items->by_key[PROXY_ROUTE], &it)) != NULL;) {
        struct route *r = sw_calloc(1, sizeof(*r));
        const int len = (int)strlen(item->key) - 1;

        memcpy(r->id, item->value, PROXY_ROUTE_ID_CHARS);
        r->full_name = sw_strndup(item->key, (size_t)len);
        /* Two long names must stay different when the label is cut. */
        r->name = len <= SW_METRIC_LABEL_MAX
                      ? sw_strndup(item->key, (size_t)len)
                      : sw_asprintf("%.*s~%s", SW_METRIC_LABEL_MAX - (int)sizeof(r->id), item->key,
                                    r->id);
        r->service = sw_strdup(strrchr(item->value, ':') + 1);
        sw_strmap_set(&s->routes, r->id, r);
    }
    return s;
}

void proxy_stats_free(struct proxy_stats *s)
{
    struct route *r;

    if (s == NULL)
        return;
    for (size_t it = 0; (r = sw_map_next(&s->routes, &it)) != NULL;) {
        sw_free(r->full_name);
        sw_free(r->name);
        sw_free(r->service);
        sw_free(r);
    }
    sw_map_fini(&s->routes);
    sw_free(s);
}

/* Each line is "REFERENCE: key=ID use=0 exp=0 gpt0=1 gpc0=2 ...". */
void proxy_stats_read(struct proxy_stats *s, char *reply)
{
    struct route *r = NULL;
    uint64_t index;
    char *value;

    while ((value = strsep(&reply, " \n")) != NULL) {
        const char *name = strsep(&value, "=");

        if (value != NULL && strcmp(name, "key") == 0)
            r = sw_strmap_get(&s->routes, value);
        if (value == NULL || r == NULL)
            continue;
        r->used = true;
        if (strcmp(name, "gpt0") == 0)
            r->sum_ms = (uint32_t)sw_uint_or(value, 0);
        else if (strncmp(name, "gpc", 3) == 0 &&
                 sw_uint_parse(name + 3, SW_ARRAY_LEN(r->counters) - 1, &index) == 0)
            r->counters[index] = (uint32_t)sw_uint_or(value, 0);
    }
}

static void write_histogram(struct sw_buf *out, const struct route *r)
{
    static const struct sw_metric bucket = { .name = DURATION "_bucket" };
    static const struct sw_metric sum = { .name = DURATION "_sum" };
    static const struct sw_metric count = { .name = DURATION "_count" };
    const struct sw_metric_label *labels =
        SW_METRIC_LABELS({ "route", r->name }, { "service", r->service });
    uint64_t total = 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(bounds); i++) {
        total += r->counters[FASTEST + i];
        sw_metric_sample(out, &bucket, SW_METRIC_LABELS(labels[0], labels[1], { "le", bounds[i] }),
                         total);
    }
    sw_metric_sample_nano(out, &sum, labels, (int64_t)r->sum_ms * SW_NS_PER_MS);
    sw_metric_sample(out, &count, labels, total);
}

void proxy_stats_write(const struct proxy_stats *s, struct sw_buf *out)
{
    const struct route *r;

    sw_metric_header(out, &requests);
    for (size_t it = 0; (r = sw_map_next(&s->routes, &it)) != NULL;)
        for (size_t i = 0; r->used && i < SW_ARRAY_LEN(classes); i++)
            sw_metric_sample(out, &requests,
                             SW_METRIC_LABELS({ "route", r->name }, { "service", r->service },
                                              { "code", classes[i] }),
                             r->counters[i]);
    sw_metric_header(out, &duration);
    for (size_t it = 0; (r = sw_map_next(&s->routes, &it)) != NULL;)
        if (r->used)
            write_histogram(out, r);
}

/* Of tasks. Like the counters, it wraps around. */
static uint32_t count_responses(const uint32_t counters[COUNTERS])
{
    uint32_t n = 0;

    for (size_t i = FASTEST; i <= SLOWEST; i++)
        n += counters[i];
    return n;
}

Swarm__V1__HttpsRequests *proxy_stats_next_requests(const struct proxy_stats *s,
                                                    const struct proxy_stats *before, size_t *it)
{
    const struct route *r;

    while ((r = sw_map_next(&s->routes, it)) != NULL) {
        const struct route *was = sw_strmap_get(&before->routes, r->id);
        Swarm__V1__HttpsRequests *out;
        uint32_t added[COUNTERS], responses;

        /* The table still has the counters of a route that was removed and added again. */
        if (was == NULL || !r->used || memcmp(r->counters, was->counters, sizeof(added)) == 0)
            continue;
        for (size_t i = 0; i < COUNTERS; i++)
            added[i] = r->counters[i] - was->counters[i];
        responses = count_responses(added);
        responses -= SW_MIN(responses, added[TASK_ERRORS]);
        out = pb_new(&swarm__v1__https_requests__descriptor);
        pb_set_string(&out->route, r->full_name);
        out->succeeded = SW_MIN(responses, added[UPGRADES] + added[SUCCESSES]);
        out->other = SW_MIN(responses - out->succeeded, added[REDIRECTS] + added[CLIENT_ERRORS]);
        out->failed = added[TASK_ERRORS] + added[PROXY_ERRORS];
        /* Each visitor who leaves gives up a long poll. */
        if (r->counters[SLOWEST] <= count_responses(r->counters) / LONG_POLL_SHARE)
            out->unanswered = added[UNANSWERED];
        return out;
    }
    return NULL;
}

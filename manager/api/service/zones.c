/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/zones.h"

#include <errno.h>
#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/rules/calendar/tzif.h"
#include "common/rules/service/cron.h"
#include "manager/view/cron_job.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define DATABASE       "/usr/share/zoneinfo"
#define FILE_MAX_BYTES (64 * 1024)
#define KEEP_NS        (60 * SW_NS_PER_S)
#define ZONES_MAX      64
/* 2025-01-01. A fixed date, so that the same database always gives the same specification. */
#define SINCE_S 1735689600

struct zone {
    struct sw_list link; /* api.zones, oldest first; in no list after api_zones_fini() */
    bool reading;        /* the members below belong to the worker thread */
    int64_t read_ns;
    struct sw_err err; /* code 0: @rules is valid */
    struct sw_tzif rules;
    char name[];
};

static void read_zone(void *arg)
{
    struct zone *z = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(DATABASE "/%s", z->name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    int r = sw_file_read(path, FILE_MAX_BYTES, &file, &z->err);

    if (r == SW_FILE_ABSENT || r == -EISDIR || r == -ENOTDIR)
        (void)sw_err_set(&z->err, SW_E_INVALID, "the leader has no such zone in " DATABASE);
    else if (r == 0)
        (void)sw_tzif_decode((const uint8_t *)file.data, file.len, SINCE_S, &z->rules, &z->err);
}

static void on_read(void *arg)
{
    struct zone *z = arg;

    z->reading = false;
    z->read_ns = sw_mono_ns();
    if (sw_list_empty(&z->link))
        sw_free(z);
}

static void drop(struct zone *z)
{
    sw_list_del(&z->link);
    if (!z->reading)
        sw_free(z);
}

void api_zones_fini(struct api *a)
{
    sw_list_each_safe(l, &a->zones) drop(sw_list_entry(l, struct zone, link));
}

/* Return: the zone, perhaps still being read; NULL if reading cannot start now. */
static const struct zone *find_or_read(struct api *a, const char *name)
{
    struct zone *z;
    size_t n = 0;

    sw_list_each_safe(l, &a->zones)
    {
        z = sw_list_entry(l, struct zone, link);
        if (!z->reading && sw_mono_ns() - z->read_ns > KEEP_NS)
            drop(z);
        else if (strcmp(z->name, name) == 0)
            return z;
        else
            n++;
    }
    if (n >= ZONES_MAX) {
        z = sw_list_entry(a->zones.next, struct zone, link);
        if (z->reading)
            return NULL;
        drop(z);
    }
    z = sw_calloc(1, sizeof(*z) + strlen(name) + 1);
    memcpy(z->name, name, strlen(name));
    z->reading = true;
    sw_list_push_back(&a->zones, &z->link);
    sw_work_queue(a->o.loop, SW_WORK_SHORT, read_zone, on_read, z);
    return z;
}

static Swarm__V1__TimeZone *to_message(const struct sw_tzif *rules)
{
    Swarm__V1__TimeZone borrowing = SWARM__V1__TIME_ZONE__INIT;

    borrowing.n_transitions_s = rules->n;
    borrowing.transitions_s = (int64_t *)(uintptr_t)rules->transitions_s;
    borrowing.n_offsets_s = rules->n;
    borrowing.offsets_s = (int32_t *)(uintptr_t)rules->offsets_s;
    borrowing.rule = (char *)(uintptr_t)rules->rule;
    return pb_clone(&borrowing);
}

static int attach(const struct zone *z, Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    struct cron_job stored;

    pb_free(sw_steal(spec->time_zone));
    if (z->err.code == 0)
        spec->time_zone = to_message(&z->rules);
    else if (was != NULL && cron_job_read(was, &stored) &&
             strcmp(stored.settings.zone_name, z->name) == 0)
        spec->time_zone = pb_clone(was->time_zone);
    else if (z->err.code != SW_E_INVALID) /* label_mistakes_find() reports an unknown zone */
        return sw_err_set(err, z->err.code,
                          "rpc error: code = InvalidArgument desc = label " SW_CRON_TIMEZONE
                          ": time zone \"%.64s\": %.300s",
                          z->name, z->err.msg);
    return 0;
}

bool api_zones_attach(struct api *a, struct http_request *req, Swarm__V1__ServiceSpec *spec,
                      const Swarm__V1__ServiceSpec *was)
{
    struct sw_labels labels = service_labels(spec);
    const struct zone *z;
    struct sw_label_err e;
    struct sw_cron cron;

    if (was != NULL) /* an update may leave out the mode */
        labels.mode = service_labels(was).mode;
    if (sw_cron_parse(&labels, &cron, &e) < 0 || cron.zone_name[0] == '\0')
        return true;
    z = find_or_read(a, cron.zone_name);
    if (z != NULL && !z->reading && attach(z, spec, was, &e.err) == 0)
        return true;
    if (z != NULL && !z->reading)
        http_reply_err(req, &e.err);
    else if (a->waiting != NULL)
        api_wait(a->waiting, req, "the leader could not read " DATABASE " in time");
    else
        http_reply_error(req, 503, "this manager is stopping");
    return false;
}

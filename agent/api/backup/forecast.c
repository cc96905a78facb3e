/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/forecast.h"

#include <sys/statvfs.h>

#include "agent/api/backup/sources.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/size.h"
#include "common/io/work.h"

#define MEASURE_NS    (3 * SW_NS_PER_S) /* for all volumes together */
#define DEADLINE_MS   15000
#define FORECASTS_MAX 8 /* each has a thread */

struct group {
    struct sources *sources;
    bool unmeasured; /* the sizes are lower bounds */
};

struct groups {
    struct group *v;
    size_t n;
};

struct forecast {
    struct sw_list link; /* node_backup.forecasts */
    struct http_request *req;
    Swarm__V1__CapturePlan *plan;
    struct sw_work *work;
};

/* ---- on the thread --------------------------------------------------------------------------- */

static uint64_t used_on_file_system(const char *path)
{
    struct statvfs fs; /* ext4 answers from memory, also on a replicated volume */

    return statvfs(path, &fs) == 0 ? (fs.f_blocks - fs.f_bfree) * fs.f_frsize : UINT64_C(1) << 50;
}

/* The files are counted only if the disk has no room for a copy of all that it holds. */
static void choose(struct group *g, int64_t deadline_ns)
{
    struct sources *s = g->sources;

    for (size_t i = 0; i < s->n; i++)
        s->ways[i].bytes = used_on_file_system(s->v[i].path);
    sources_choose(s);
    if (!ways_include(s->ways, s->n, WAY_TWO_PASSES))
        return;
    for (size_t i = 0; i < s->n; i++) {
        struct sw_tree_usage usage;

        if (s->ways[i].way != WAY_TWO_PASSES || s->ways[i].replicated)
            continue;
        usage = sw_tree_count(s->v[i].path, UINT64_MAX, deadline_ns);
        s->ways[i].bytes = usage.allocated_bytes;
        g->unmeasured |= usage.incomplete;
    }
    ways_choose(&s->group, s->ways, s->n);
}

static int choose_all(void *data, struct sw_err *err)
{
    const int64_t deadline_ns = sw_mono_ns() + MEASURE_NS;
    const struct groups *all = data;

    (void)err;
    for (size_t i = 0; i < all->n; i++)
        choose(&all->v[i], deadline_ns);
    return 0;
}

static void groups_free(void *data)
{
    struct groups *all = data;

    for (size_t i = 0; i < all->n; i++)
        sources_unref(all->v[i].sources);
    sw_free(all->v);
    sw_free(all);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void add_way(struct forecast *f, const char *name, const char *way, const char *reason,
                    const char *warning)
{
    Swarm__V1__CaptureWay *w = pb_new(&swarm__v1__capture_way__descriptor);

    pb_set_string(&w->name, name);
    pb_set_string(&w->way, way);
    pb_set_string(&w->reason, reason);
    pb_set_string(&w->warning, warning != NULL ? warning : "");
    sw_text_repair(w->reason);
    pb_add(&f->plan->n_ways, &f->plan->ways, w);
}

static void add_group(struct forecast *f, const struct group *g)
{
    const struct sources *s = g->sources;

    for (size_t i = 0; i < s->n; i++) {
        if (g->unmeasured && s->ways[i].way == WAY_COPY)
            add_way(f, s->v[i].name, "unknown",
                    "copy if there is room, or else two-passes; its files were not counted in time",
                    s->v[i].archive_problem);
        else
            add_way(f, s->v[i].name, way_name(s->ways[i].way), s->ways[i].reason,
                    s->v[i].archive_problem);
    }
}

static void forecast_free(struct forecast *f)
{
    sw_work_abandon(f->work);
    sw_list_del(&f->link);
    pb_free(f->plan);
    sw_free(f);
}

static void on_chosen(void *arg, void *data, const struct sw_err *failed)
{
    const struct groups *all = data;
    struct forecast *f = arg;

    f->work = NULL;
    for (size_t i = 0; failed == NULL && i < all->n; i++)
        add_group(f, &all->v[i]);
    if (failed != NULL)
        http_reply_err(f->req, failed);
    else
        http_reply_json(f->req, 200, codec_write(&capture_plan_codec, f->plan));
    forecast_free(f);
}

static struct groups *find_groups(struct forecast *f, const struct node_backup *b)
{
    SW_CLEANUP(writers_fini) struct writers writers = { 0 };
    struct groups *all = sw_calloc(1, sizeof(*all));
    struct sw_err err;

    all->v = sw_calloc(f->plan->n_groups + 1, sizeof(*all->v));
    writers_find(b->a, &writers);
    for (size_t i = 0; i < f->plan->n_groups; i++) {
        const Swarm__V1__CaptureGroup *group = f->plan->groups[i];
        struct sources *s = all->v[all->n++].sources = sources_new(b);

        for (size_t k = 0; k < group->n_names; k++) {
            if (sources_add(s, b->a, &writers, group->names[k], &err) < 0)
                add_way(f, group->names[k], "none", err.msg, NULL);
        }
    }
    return all;
}

void forecast_reply(struct node_backup *b, struct http_request *req, Swarm__V1__CapturePlan *plan)
{
    struct forecast *f = sw_calloc(1, sizeof(*f));
    struct sw_work_ops job = { .work = choose_all,
                               .done = on_chosen,
                               .free = groups_free,
                               .arg = f,
                               .deadline_ms = DEADLINE_MS,
                               .what = "examine the volumes" };
    size_t n_running = 0;
    struct sw_err err;

    sw_list_each(l, &b->forecasts) n_running++;
    *f = (struct forecast){ .req = req, .plan = plan };
    sw_list_push_back(&b->forecasts, &f->link);
    plan->has_ways = true;
    job.data = find_groups(f, b);
    if (n_running >= FORECASTS_MAX)
        (void)sw_err_set(&err, SW_E_UNAVAILABLE,
                         "the volumes are being examined for other requests");
    else if (sw_work_start(&f->work, b->a->loop, &job, &err) == 0)
        return;
    groups_free(job.data);
    on_chosen(f, NULL, &err);
}

void forecasts_stop(struct node_backup *b)
{
    sw_list_each_safe(l, &b->forecasts)
    {
        struct forecast *f = sw_list_entry(l, struct forecast, link);

        http_reply_error(f->req, 503, "swarmd is stopping on node %s", b->a->hostname);
        forecast_free(f);
    }
}

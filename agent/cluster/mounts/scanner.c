/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/scanner.h"

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/work.h"

#define SLOW_MS         1000
#define INTERVAL_MIN_MS 2000
#define INTERVAL_MAX_MS 60000
#define SETTLED_MS      600000 /* also keeps temporary files from changing the report often */
#define MS_PER_PLACE    200    /* limits the threads that many empty places start */
#define MS_PER_ENTRY    30     /* limits the time that is spent on a large tree */

#define ENTRIES_MAX       10000
#define ENTRIES_MAX_ENDED 500000 /* such a volume is examined only once */

struct scan_job {
    struct sw_list link; /* scanner.jobs */
    struct scanner *s;
    struct place *place; /* NULL after scanner_forget() */
    struct sw_work *work;
};

struct request { /* belongs to the thread */
    void (*probe)(enum place_kind kind, struct mount_probe *p);
    enum place_kind kind;
    struct mount_probe p;
};

static void probe(enum place_kind kind, struct mount_probe *p)
{
    if (kind == PLACE_HOST_PATH)
        mount_probe_host_path(p);
    else if (kind == PLACE_ANONYMOUS)
        mount_probe_anonymous(p);
    else
        mount_probe_directory(p);
}

static int run_request(void *data, struct sw_err *err)
{
    struct request *r = data;

    (void)err;
    r->probe(r->kind, &r->p);
    return 0;
}

static void free_request(void *data)
{
    sw_free(((struct request *)data)->p.path);
    sw_free(data);
}

static bool is_final(const struct place *p)
{
    return p->kind == PLACE_ANONYMOUS && p->mount->ended_ns != 0;
}

static uint64_t next_due_ms(const struct scanner *s, const struct place *p, size_t entries)
{
    const uint64_t now_ms = uv_now(s->loop);
    uint64_t wait_ms = SW_MIN((now_ms - p->added_ms) / 2, INTERVAL_MAX_MS);

    if (is_final(p))
        return UINT64_MAX;
    if (p->remote || p->content == MOUNT_CONTENT(HAS_DATA) || p->content == MOUNT_CONTENT(SPECIAL))
        wait_ms = SETTLED_MS;
    wait_ms = SW_MAX(wait_ms, INTERVAL_MIN_MS);
    wait_ms = SW_MAX(wait_ms, SW_MAX(s->n_places * MS_PER_PLACE, entries * MS_PER_ENTRY));
    return now_ms + wait_ms;
}

static void end_job(struct scan_job *j)
{
    if (j->place != NULL)
        j->place->job = NULL;
    if (j->s->current == j)
        j->s->current = NULL;
    j->s->n_jobs--;
    sw_list_del(&j->link);
    sw_free(j);
}

static void on_probed(void *arg, void *data, const struct sw_err *err)
{
    const struct request *r = data;
    struct scan_job *j = arg;
    struct scanner *s = j->s;
    struct place *p = j->place;

    (void)err;
    if (p != NULL) {
        /* Data that was seen is not given up because of an error. */
        if (r->p.content != MOUNT_CONTENT(UNKNOWN) || p->content != MOUNT_CONTENT(HAS_DATA))
            p->content = r->p.content;
        p->remote = r->p.remote;
        p->is_file = r->p.is_file;
        p->examined = true;
        p->due_ms = next_due_ms(s, p, r->p.entries);
    }
    if (s->current == j || s->current == NULL)
        sw_timer_start(&s->next, 0);
    end_job(j);
}

static void start_job(struct scanner *s, struct place *p)
{
    struct scan_job *j = sw_calloc(1, sizeof(*j));
    struct request *r = sw_malloc(sizeof(*r));
    const struct sw_work_ops ops = { .work = run_request,
                                     .done = on_probed,
                                     .free = free_request,
                                     .data = r,
                                     .arg = j,
                                     .what = "examine a mount" };
    struct sw_err ignored;

    *r = (struct request){ s->probe,
                           p->kind,
                           { .path = sw_strdup(p->path),
                             .created_ns = p->mount->created_ns,
                             .started_ns = p->mount->started_ns,
                             .max_entries = is_final(p) ? ENTRIES_MAX_ENDED : ENTRIES_MAX } };
    if (sw_work_start(&j->work, s->loop, &ops, &ignored) < 0) {
        free_request(r);
        sw_free(j);
        return;
    }
    j->s = s;
    j->place = p;
    p->job = s->current = j;
    sw_list_push_back(&s->jobs, &j->link);
    s->n_jobs++;
}

/* Anonymous volumes are in the state directory, so they do not hang with a file server. */
static bool has_thread_for(const struct scanner *s, const struct place *p)
{
    return s->n_jobs + (p->kind == PLACE_ANONYMOUS ? 0 : 2) < SCANNER_THREADS_MAX;
}

static void on_next(void *arg)
{
    struct scanner *s = arg;

    s->current = NULL;
    while (s->current == NULL && !sw_list_empty(&s->queue)) {
        struct place *p = sw_list_entry(s->queue.next, struct place, queue);

        sw_list_del(&p->queue);
        p->due_ms = uv_now(s->loop) + INTERVAL_MAX_MS; /* in case it gets no thread */
        if (p->job == NULL && has_thread_for(s, p))
            start_job(s, p);
    }
    if (s->current != NULL)
        sw_timer_start(&s->next, SLOW_MS);
    else
        s->on_done(s->arg);
}

void scanner_run(struct scanner *s, const struct sw_map *table)
{
    const uint64_t now_ms = uv_now(s->loop);
    struct place *p;

    s->n_places = table->len;
    for (size_t it = 0; (p = sw_map_next(table, &it)) != NULL;) {
        if (p->added_ms == 0)
            p->added_ms = now_ms;
        if (p->due_ms <= now_ms && sw_list_empty(&p->queue))
            sw_list_push_back(&s->queue, &p->queue);
    }
    if (!scanner_is_busy(s))
        sw_timer_start(&s->next, 0);
}

bool scanner_is_busy(const struct scanner *s)
{
    return sw_timer_is_running(&s->next);
}

void scanner_forget(struct place *p)
{
    if (p->job != NULL)
        p->job->place = NULL;
    p->job = NULL;
    p->examined = false;
    p->due_ms = 0;
}

void scanner_init(struct scanner *s, struct uv_loop_s *loop, void (*on_done)(void *arg), void *arg)
{
    *s = (struct scanner){ .loop = loop, .on_done = on_done, .arg = arg, .probe = probe };
    sw_list_init(&s->queue);
    sw_list_init(&s->jobs);
    sw_timer_init(&s->next, loop, on_next, s);
}

void scanner_fini(struct scanner *s)
{
    sw_list_each_safe(l, &s->jobs)
    {
        struct scan_job *j = sw_list_entry(l, struct scan_job, link);

        sw_work_abandon(j->work);
        end_job(j);
    }
    sw_timer_fini(&s->next);
}

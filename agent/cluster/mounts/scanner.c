/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/scanner.h"

#include <time.h>

#include <uv.h>

#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/write_watch.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/work.h"

#define SLOW_MS         1000
#define OVERDUE_MS      10000 /* after that, the last result of a place no longer counts */
#define INTERVAL_MIN_MS 2000
#define INTERVAL_MAX_MS 60000
#define SETTLED_MS      600000 /* also keeps temporary files from changing the report often */
#define MS_PER_PLACE    200    /* limits the threads that many empty places start */
#define MS_PER_ENTRY    3      /* limits the time that is spent on a large tree */

#define MS_PER_CPU_MS  50    /* the searches after writes to one place use 2 % of a core */
#define WRITE_BURST_MS 10000 /* of that rate limit */

#define ENTRIES_MAX      10000 /* a task waits for the checksum of that many */
#define ENTRIES_MAX_SLOT 1000000

struct scan_job {
    struct sw_list link; /* scanner.jobs */
    struct scanner *s;
    struct place *place; /* NULL after scanner_forget() */
    struct sw_work *work;
    int64_t begun_ns;
    bool queued; /* false for scanner_examine_now() */
    bool after_write;
};

struct request { /* belongs to the thread */
    void (*probe)(enum place_kind kind, struct mount_probe *p);
    enum place_kind kind;
    struct mount_probe p;
    int watch_fd; /* negative: no watches are wanted */
    struct sw_map watches;
    bool was_watched; /* and unwritten, at the last search */
    int64_t cpu_ns;
};

static void probe(enum place_kind kind, struct mount_probe *p)
{
    if (kind == PLACE_HOST_PATH)
        mount_probe_host_path(p);
    else if (kind == PLACE_SLOT)
        mount_probe_slot(p);
    else
        mount_probe_named(p);
}

/* The last search must follow the watches, or a write in between would be missed. Volumes with data are not walked for
 * watches, so a place that had none is searched twice. */
static void search_and_watch(struct request *r)
{
    if (!r->was_watched) {
        r->probe(r->kind, &r->p);
        if (r->watch_fd < 0 || !(r->kind == PLACE_HOST_PATH ? r->p.has_checksum
                                                            : r->p.content == MOUNT_CONTENT(EMPTY)))
            return;
    }
    if (!write_watch_add(r->watch_fd, r->p.path, &r->watches)) {
        sw_map_fini(&r->watches);
        sw_map_init(&r->watches);
    }
    r->p.content = MOUNT_CONTENT(UNKNOWN);
    r->p.entries = 0;
    r->p.checksum = 0;
    r->probe(r->kind, &r->p);
}

static int64_t thread_cpu_ns(void)
{
    struct timespec t = { 0 };

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * SW_NS_PER_S + t.tv_nsec;
}

static int run_request(void *data, struct sw_err *err)
{
    const int64_t begun_ns = thread_cpu_ns();
    struct request *r = data;

    (void)err;
    search_and_watch(r);
    r->cpu_ns = thread_cpu_ns() - begun_ns;
    return 0;
}

static void free_request(void *data)
{
    struct request *r = data;

    sw_close_ptr(&r->watch_fd);
    sw_map_fini(&r->watches);
    sw_strs_fini(&r->p.mount_points);
    sw_free(r->p.target);
    sw_free(r->p.path);
    sw_free(r);
}

static bool has_changed_data(const struct place *p)
{
    return p->content == MOUNT_CONTENT(HAS_DATA) && !place_is_unchanged(p);
}

static uint64_t next_due_ms(const struct scanner *s, const struct place *p, size_t entries)
{
    const uint64_t now_ms = uv_now(s->loop);
    uint64_t wait_ms = p->added_ms != 0 ? SW_MIN((now_ms - p->added_ms) / 2, INTERVAL_MAX_MS) : 0;

    if (p->outdated)
        return p->renew_ms;
    if ((p->of_project || p->kind == PLACE_SLOT) && p->content == MOUNT_CONTENT(EMPTY) &&
        p->watches.len == 0)
        wait_ms = 0;
    if (p->remote || p->content == MOUNT_CONTENT(SPECIAL) || has_changed_data(p))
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

static void use_result(const struct scanner *s, struct place *p, const struct mount_probe *result)
{
    const bool had_changed_data = has_changed_data(p);

    /* Data that was seen is not given up because of an error. */
    if (result->content != MOUNT_CONTENT(UNKNOWN) || p->content != MOUNT_CONTENT(HAS_DATA))
        p->content = result->content;
    p->remote = result->remote;
    p->is_file = result->is_file;
    p->has_logs = result->has_logs;
    p->incomplete = result->content == MOUNT_CONTENT(UNKNOWN) && !result->remote;
    p->examined = !p->outdated;
    p->pending_ms = 0;
    if (result->target != NULL) {
        path_changes_note_checksum(p->changes, result, p->tasks == 0 && !p->outdated);
        p->starting = false;
    }
    if (p->changes != NULL && has_changed_data(p) && !had_changed_data)
        p->keep_until_ms = UINT64_MAX;
    p->due_ms = next_due_ms(s, p, result->entries);
}

static void on_probed(void *arg, void *data, const struct sw_err *err)
{
    struct request *r = data;
    struct scan_job *j = arg;
    struct scanner *s = j->s;

    (void)err;
    if (j->place != NULL) {
        sw_map_fini(&j->place->watches);
        j->place->watches = r->watches;
        sw_map_init(&r->watches);
        j->place->searched_ns = j->begun_ns;
        if (j->after_write)
            j->place->charged_ms = SW_MAX(j->place->charged_ms, uv_now(s->loop)) +
                                   (uint64_t)(r->cpu_ns * MS_PER_CPU_MS / SW_NS_PER_MS);
        use_result(s, j->place, &r->p);
    }
    if (s->current == j || (s->current == NULL && j->queued))
        sw_timer_start(&s->next, 0);
    end_job(j);
}

static void request_checksum(const struct place *p, struct mount_probe *probe)
{
    const Swarm__V1__HostPathRecord *r = p->changes != NULL ? p->changes->record : NULL;

    if (r == NULL || r->changed || !(r->in_use || p->starting))
        return;
    probe->target = sw_strdup(r->target);
    for (size_t i = 0; i < r->n_mount_points; i++)
        sw_strs_add(&probe->mount_points, r->mount_points[i]);
}

/* Return: NULL if no thread can be created. */
static struct scan_job *start_job(struct scanner *s, struct place *p)
{
    const int64_t begun_ns = sw_mono_ns();
    struct scan_job *j = sw_calloc(1, sizeof(*j));
    struct request *r = sw_malloc(sizeof(*r));
    const struct sw_work_ops ops = { .work = run_request,
                                     .done = on_probed,
                                     .free = free_request,
                                     .data = r,
                                     .arg = j,
                                     .what = "examine a mount" };
    struct sw_err ignored;

    *r = (struct request){
        .probe = s->probe,
        .kind = p->kind,
        .p = { .path = sw_strdup(p->path),
               .created_ns = p->created_ns,
               .started_ns = p->started_ns,
               .of_project = p->of_project,
               .max_entries = p->kind == PLACE_SLOT ? ENTRIES_MAX_SLOT : ENTRIES_MAX },
        .watch_fd = write_watch_dup(s->watch),
        .was_watched = p->watches.len > 0 && !p->remote && place_is_unwritten(p)
    };
    request_checksum(p, &r->p);
    if (sw_work_start(&j->work, s->loop, &ops, &ignored) < 0) {
        free_request(r);
        sw_free(j);
        return NULL;
    }
    j->s = s;
    j->place = p;
    j->begun_ns = begun_ns;
    j->after_write = p->written;
    p->job = j;
    p->outdated = p->written = false;
    sw_list_push_back(&s->jobs, &j->link);
    s->n_jobs++;
    return j;
}

/* Slot volumes are in the state directory, so they do not hang with a file server. */
static bool has_thread_for(const struct scanner *s, const struct place *p)
{
    return s->n_jobs + (p->kind == PLACE_SLOT ? 0 : 2) < SCANNER_THREADS_MAX;
}

static void note_no_result(struct place *p, bool overdue)
{
    if (overdue && p->content == MOUNT_CONTENT(EMPTY))
        p->content = MOUNT_CONTENT(UNKNOWN);
    p->incomplete |= !p->remote && (overdue || p->content == MOUNT_CONTENT(UNKNOWN));
}

static void on_next(void *arg)
{
    struct scanner *s = arg;

    if (s->current != NULL && s->current->place != NULL)
        note_no_result(s->current->place, false);
    s->current = NULL;
    while (s->current == NULL && !sw_list_empty(&s->queue)) {
        struct place *p = sw_list_entry(s->queue.next, struct place, queue);

        sw_list_del(&p->queue);
        p->due_ms = uv_now(s->loop) + OVERDUE_MS; /* in case there is no result */
        if (p->pending_ms == 0)
            p->pending_ms = uv_now(s->loop);
        if (p->job == NULL && has_thread_for(s, p))
            s->current = start_job(s, p);
        if (s->current != NULL)
            s->current->queued = true;
        else
            note_no_result(p, uv_now(s->loop) >= p->pending_ms + OVERDUE_MS);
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
    p->searched_ns = 0;
    p->pending_ms = 0;
    p->due_ms = 0;
}

void scanner_renew(struct place *p)
{
    p->outdated = true;
    p->examined = false;
    p->due_ms = p->renew_ms = 0;
    p->added_ms = 0;
}

void scanner_note_write(struct place *p)
{
    scanner_renew(p);
    p->written = true;
    p->due_ms = p->renew_ms = p->charged_ms - SW_MIN(p->charged_ms, WRITE_BURST_MS);
}

void scanner_examine_now(struct scanner *s, struct place *p)
{
    if (p->job == NULL && has_thread_for(s, p))
        (void)start_job(s, p);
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

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/audit/log_file.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"

struct read {
    struct sw_list link; /* in audit_log.reads until its job starts */
    struct audit_query query;
    audit_read_done *done;
    void *arg;
    struct sw_buf json;
    struct sw_err err;
};

/* All that the worker thread may touch. */
struct job {
    struct audit_segments segments;
    struct sw_buf lines;
    size_t written; /* bytes of @lines */
    uint64_t lost;  /* the count in the last of @lines; 0 if that is an ordinary line */
    bool sync;
    struct sw_err err; /* of the write or the sync */
    struct read *read; /* or NULL */
};

struct audit_log {
    uv_loop_t *loop;
    struct job job;
    bool busy; /* the worker thread owns @job */
    bool stopped;
    bool failing; /* the last write failed, which has been logged */
    bool sync_due;
    struct sw_timer sync_timer;
    struct sw_buf queue;
    uint64_t lost; /* lines that no "Lost" line has reported yet */
    struct sw_list reads;
    unsigned n_reads;
};

/* Appends a line with the time and @members, which end with the closing brace.
 * Return: false if out of memory; @out is then unchanged. */
static bool add_line(struct sw_buf *out, const char *members)
{
    char now[SW_RFC3339_MAX];

    sw_rfc3339_fixed(sw_now_ns(), now);
    if (sw_buf_reserve(out, sizeof(AUDIT_LINE_START) + sizeof(now) + strlen(members) + 4) == NULL) {
        out->failed = false;
        return false;
    }
    sw_buf_printf(out, AUDIT_LINE_START "%s\",%s\n", now, members);
    return true;
}

/* ---- the job --------------------------------------------------------------------------------- */

static void job_fill(struct audit_log *l)
{
    struct job *j = &l->job;
    char members[40];

    (void)snprintf(members, sizeof(members), "\"Lost\":%" PRIu64 "}", l->lost);
    j->lines = l->queue;
    sw_buf_init(&l->queue);
    j->lost = l->lost > 0 && add_line(&j->lines, members) ? l->lost : 0;
    l->lost -= j->lost;
    j->sync = l->sync_due;
    l->sync_due = false;
    j->written = 0;
    j->err.code = 0;
}

static void job_run(struct job *j)
{
    if (j->lines.len > 0)
        (void)audit_segments_append(&j->segments, &j->lines, &j->written, &j->err);
    if (j->sync)
        (void)audit_segments_sync(&j->segments, &j->err);
    if (j->read != NULL)
        (void)audit_segments_read(&j->segments, &j->read->query, &j->read->json, &j->read->err);
}

/* Counts the lines that the job could not write. */
static void job_finish(struct audit_log *l)
{
    struct job *j = &l->job;

    for (size_t i = j->written; i < j->lines.len; i++)
        l->lost += j->lines.data[i] == '\n';
    if (j->written < j->lines.len && j->lost > 0)
        l->lost += j->lost - 1;
    if (j->err.code != 0 && !l->failing)
        log_error("audit log is losing lines: %s", j->err.msg);
    if (j->err.code != 0 || j->lines.len > 0)
        l->failing = j->err.code != 0;
    sw_buf_fini(&j->lines);
}

static struct read *next_read(struct audit_log *l)
{
    struct read *r;

    if (sw_list_empty(&l->reads))
        return NULL;
    r = sw_list_entry(l->reads.next, struct read, link);
    sw_list_del(&r->link);
    l->n_reads--;
    return r;
}

static void read_finish(struct read *r)
{
    r->done(r->arg, &r->json, r->err.code != 0 ? &r->err : NULL);
    sw_buf_fini(&r->json);
    sw_free(r);
}

static void on_work(void *arg)
{
    job_run(&((struct audit_log *)arg)->job);
}

static void start_job(struct audit_log *l);

static void on_work_done(void *arg)
{
    struct audit_log *l = arg;
    struct read *r = sw_steal(l->job.read);

    if (l->job.written > 0 && !l->job.sync && !l->stopped && !sw_timer_is_running(&l->sync_timer))
        sw_timer_start(&l->sync_timer, AUDIT_SYNC_MS);
    job_finish(l);
    l->busy = false;
    if (r != NULL)
        read_finish(r);
    start_job(l);
}

/* Lost lines alone start no job, or a full disk would be retried without a pause. */
static void start_job(struct audit_log *l)
{
    if (l->busy || l->stopped || (l->queue.len == 0 && !l->sync_due && l->n_reads == 0))
        return;
    job_fill(l);
    l->job.read = next_read(l);
    l->busy = true;
    sw_work_queue(l->loop, SW_WORK_SHORT, on_work, on_work_done, l);
}

static void on_sync_due(void *arg)
{
    struct audit_log *l = arg;

    l->sync_due = true;
    start_job(l);
}

/* ---- requests -------------------------------------------------------------------------------- */

void audit_log_add(struct audit_log *l, const json_t *record)
{
    char *text = l->queue.len < AUDIT_QUEUE_BYTES ? json_dumps(record, JSON_COMPACT) : NULL;

    if (text == NULL || !add_line(&l->queue, text + 1))
        l->lost++;
    free(text); /* jansson's allocator */
    start_job(l);
}

int audit_log_read(struct audit_log *l, const struct audit_query *q, audit_read_done *done,
                   void *arg, struct sw_err *err)
{
    struct read *r;

    if (l->stopped || l->n_reads == AUDIT_READS_MAX)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the audit log is busy: try again");
    r = sw_malloc(sizeof(*r));
    *r = (struct read){ .query = *q, .done = done, .arg = arg };
    sw_list_push_back(&l->reads, &r->link);
    l->n_reads++;
    start_job(l);
    return 0;
}

/* ---- start and stop -------------------------------------------------------------------------- */

int audit_log_new(struct audit_log **out, struct uv_loop_s *loop, const char *dir,
                  uint64_t max_bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct audit_log *l = sw_calloc(1, sizeof(*l));
    struct sw_err cause;

    if (strlen(dir) >= sizeof(l->job.segments.dir))
        return sw_err_set(err, -ENAMETOOLONG, "open the audit log: the path is too long");
    sw_timer_init(&l->sync_timer, loop, on_sync_due, l);
    l->loop = loop;
    sw_list_init(&l->reads);
    strcpy(l->job.segments.dir, dir);
    l->job.segments.file_bytes = max_bytes / AUDIT_SEGMENTS;
    l->job.segments.fd = -1;
    if (audit_segments_open(&l->job.segments, &cause) < 0)
        log_warn("audit log is not writable: %s", cause.msg);
    *out = sw_steal(l);
    return 0;
}

void audit_log_stop(struct audit_log *l)
{
    struct read *r;

    l->stopped = true;
    sw_timer_fini(&l->sync_timer);
    while ((r = next_read(l)) != NULL) {
        (void)sw_err_set(&r->err, SW_E_UNAVAILABLE, "swarmd is stopping");
        read_finish(r);
    }
}

void audit_log_free(struct audit_log *l)
{
    if (l == NULL)
        return;
    assert(l->stopped && !l->busy);
    l->sync_due = true;
    job_fill(l);
    job_run(&l->job);
    job_finish(l);
    sw_close_ptr(&l->job.segments.fd);
    sw_free(l);
}

/* SPDX-License-Identifier: Apache-2.0
 * instance.c - executes the plan of one HAProxy process, one batch at a time, on a worker thread.
 *
 * After any failure the state of HAProxy is unknown, so the plan begins again with a listing. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent/https/proxy/priv.h"
#include "agent/https/proxy/runtime.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

#define RETRY_STEP_MS 10 /* the pause grows by this with each failure */
#define RETRY_MAX_MS  1000
#define STUCK_NS      (30 * SW_NS_PER_S)

struct job {
    int proc_fd;
    struct proxy_batch batch;
};

static int job_run(void *data, struct sw_err *err)
{
    struct job *j = data;
    struct proxy_batch *b = &j->batch;
    SW_CLEANUP(sw_close_ptr) int socket = proxy_runtime_open(j->proc_fd, err);
    SW_CLEANUP(sw_close_ptr) int netns = openat(j->proc_fd, "ns/net", O_RDONLY | O_CLOEXEC);

    if (socket < 0)
        return socket;
    if (netns < 0)
        return sw_err_errno(err, errno, "open HAProxy's network namespace");
    if (net_https_filter(netns, b->replace_filter ? NET_FILTER_REPLACE : NET_FILTER_ADD,
                         &b->allowed, err) < 0 ||
        proxy_runtime_run(socket, b, err) < 0)
        return err->code;
    return net_https_filter(netns, NET_FILTER_DELETE, &b->forbidden, err);
}

static void job_free(void *data)
{
    struct job *j = data;

    sw_close_ptr(&j->proc_fd);
    proxy_batch_fini(&j->batch);
    sw_free(j);
}

static bool is_complete(const struct proxy *p)
{
    return p->has_routes && p->has_table;
}

static void on_failure(struct proxy_instance *i, const struct sw_err *err)
{
    const int64_t now_ns = sw_mono_ns();

    if (i->failures++ == 0) {
        i->failing_since_ns = now_ns;
        if (i->ready && !i->stopping) /* a new process has no socket yet */
            log_warn("HTTPS proxy not updated, retrying: %s", err->msg);
    }
    if (err->code == -EMFILE || err->code == -ENFILE)
        i->failing_since_ns = now_ns; /* a new HAProxy would not help */
    /* Without the keys, a process that may still serve is better than an empty one. */
    if (now_ns - i->failing_since_ns > STUCK_NS && !i->stopping && is_complete(i->proxy)) {
        log_error("killing the HTTPS proxy, which cannot be updated: %s", err->msg);
        i->failing_since_ns = now_ns;
        i->o.on_stuck(i->o.arg);
    }
    i->planned = i->applied;
    proxy_plan_reset(&i->plan);
    sw_timer_start(&i->timer,
                   SW_MIN((uint64_t)i->failures * RETRY_STEP_MS, (uint64_t)RETRY_MAX_MS));
    proxy_progressed(i->proxy);
}

static void on_applied(struct proxy_instance *i)
{
    i->failures = 0;
    i->applied = i->planned;
    if (i->all_uploads_planned)
        i->uploaded = i->planned;
    if (!i->ready && proxy_plan_is_ready(&i->plan)) {
        i->ready = true;
        i->o.on_ready(i->o.arg);
    }
    proxy_progressed(i->proxy);
}

static void job_done(void *arg, void *data, const struct sw_err *err)
{
    struct proxy_instance *i = arg;
    const bool was_listing = !i->plan.listed;
    struct sw_err malformed;

    i->job = NULL;
    if (err == NULL && !proxy_plan_done(&i->plan, &((struct job *)data)->batch, sw_mono_ns())) {
        (void)sw_err_set(&malformed, SW_E_PROTOCOL, "unexpected reply from HAProxy");
        err = &malformed;
    }
    if (err != NULL) {
        on_failure(i, err);
        return;
    }
    sw_timer_start(&i->timer, 0);
    if (!was_listing)
        on_applied(i);
}

static void start_job(struct proxy_instance *i, struct proxy_batch batch)
{
    struct job *j = sw_malloc(sizeof(*j));
    const struct sw_work_ops ops = { .work = job_run,
                                     .done = job_done,
                                     .free = job_free,
                                     .data = j,
                                     .arg = i,
                                     .what = "update the HTTPS proxy" };
    struct sw_err err;
    int r;

    *j = (struct job){ fcntl(i->proc_fd, F_DUPFD_CLOEXEC, 0), batch };
    r = j->proc_fd < 0 ? sw_err_errno(&err, errno, "%s", ops.what)
                       : sw_work_start(&i->job, i->proxy->o.loop, &ops, &err);
    if (r < 0) {
        job_free(j);
        if (r == -EAGAIN)
            i->failing_since_ns = sw_mono_ns(); /* HAProxy was not asked, so it is not stuck */
        on_failure(i, &err);
    }
}

static void plan_batch(void *arg)
{
    struct proxy_instance *i = arg;
    const int64_t now_ns = sw_mono_ns();
    struct proxy_batch batch = { 0 };
    int64_t next_ns = proxy_plan_next(&i->plan, is_complete(i->proxy), now_ns, &batch);

    if (is_complete(i->proxy))
        i->planned = i->proxy->version;
    i->all_uploads_planned = !proxy_plan_has_uploads(&i->plan);
    if (!proxy_batch_is_empty(&batch)) {
        start_job(i, batch);
        return;
    }
    if (next_ns != INT64_MAX)
        sw_timer_start(&i->timer, (uint64_t)((next_ns - now_ns) / SW_NS_PER_MS) + 1);
    on_applied(i);
}

void proxy_instance_wake(struct proxy_instance *i)
{
    if (i->job == NULL && i->failures == 0)
        sw_timer_start(&i->timer, 0);
}

bool proxy_instance_is_awaited(const struct proxy_instance *i)
{
    return i->failures < 2 && (!i->plan.listed || proxy_plan_is_ready(&i->plan));
}

struct proxy_instance *proxy_instance_new(struct proxy *p, const struct proxy_instance_options *o)
{
    struct proxy_instance *i = sw_calloc(1, sizeof(*i));
    char path[32];

    (void)snprintf(path, sizeof(path), "/proc/%d", o->pid);
    i->proc_fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC); /* if this fails, each job does */
    i->proxy = p;
    i->o = *o;
    proxy_plan_init(&i->plan, &p->desired, o->backends);
    sw_timer_init(&i->timer, p->o.loop, plan_batch, i);
    proxy_add(p, i);
    proxy_instance_wake(i);
    return i;
}

void proxy_instance_stopping(struct proxy_instance *i)
{
    i->stopping = true;
}

void proxy_instance_free(struct proxy_instance *i)
{
    if (i == NULL)
        return;
    sw_work_abandon(i->job);
    sw_work_abandon(i->stats_job);
    proxy_stats_free(i->stats);
    proxy_remove(i->proxy, i);
    sw_timer_fini(&i->timer);
    proxy_plan_fini(&i->plan);
    sw_close_ptr(&i->proc_fd);
    sw_free(i);
}

/* SPDX-License-Identifier: Apache-2.0
 * logs.c - logs of stacks, services and tasks: one stream to the node of each task, merged by
 * timestamp.
 *
 * Each line becomes one frame of Docker's multiplexed stream: {stream,0,0,0,length}, then the
 * timestamp and the details that were asked for, then the text. A task with a terminal is sent raw,
 * except in the logs of a stack.
 * A node that is not connected, or fails, costs its part of the logs and one line on stderr.
 *
 * How it works. Each task is a source, which first reads the lines that exist already (its backlog)
 * and then, if the client follows, the later ones with a second stream:
 *
 *   BACKLOG --end--> FOLLOWING <--node is connected-- SUSPENDED
 *      |                 |    \---connection lost------^  |
 *      \-----------------+--> ENDED <---------------------/
 *
 * A new stream starts after the timestamp of the last line received. Lines are queued, and a source
 * whose queue is full is paused until it is empty. The oldest line is sent only when no source can
 * still deliver an older one: every task has been visited, and every backlog has ended or has a
 * full queue. Two things are allowed to break the order. A node that does not answer is waited for
 * only for PATIENCE_MS. And memory is bounded: with BACKLOGS_MAX unfinished backlogs or QUEUED_MAX
 * bytes, lines are sent before further tasks are visited, which happens in the order of creation.
 *
 * "tail" counts the lines of a replica. Only its newest task is visited, and a backlog that ends with
 * fewer lines asks the task before it for the rest.
 *
 * A client that follows a service also gets the logs of later tasks. That ends with the service,
 * with the client, or when this manager is no longer the leader. One that follows a stack also gets
 * those of later services, until the stack has none left. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/turn.h"
#include "manager/api/api_priv.h"
#include "manager/api/service/log_order.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define BACKLOGS_MAX   64
#define FOLLOWED_MAX   10000
#define QUEUE_FULL     ((size_t)128 << 10) /* bytes of one source */
#define QUEUED_MAX     ((size_t)16 << 20)  /* bytes of all sources */
#define TASKS_PER_TURN 256
#define LINES_PER_TURN 4096
#define PATIENCE_MS    5000
#define RESUME_MS      500 /* between attempts to resume */
#define QUIET_ATTEMPTS 20  /* then the client is told that a source is suspended */

enum source_state { BACKLOG, FOLLOWING, SUSPENDED, ENDED, SOURCE_STATES };

static const struct sw_state source_states[] = {
    [BACKLOG] = { "backlog", SW_BIT(FOLLOWING) | SW_BIT(SUSPENDED) | SW_BIT(ENDED) },
    [FOLLOWING] = { "following", SW_BIT(SUSPENDED) | SW_BIT(ENDED) },
    [SUSPENDED] = { "suspended", SW_BIT(FOLLOWING) | SW_BIT(ENDED) },
    [ENDED] = { "ended", 0 }, /* it is freed when its queue is empty */
};
static_assert(SW_ARRAY_LEN(source_states) == SOURCE_STATES, "one row per state");

struct source {
    struct log_queue queue; /* first, so that a queue leads to its source */
    struct sw_list link;
    struct merge *m;
    enum source_state state;
    struct sw_rpc_stream *stream; /* NULL in SUSPENDED and ENDED */
    uint64_t task, node;
    int64_t since_ns, tail; /* for the next stream */
    int64_t missing;        /* of "tail": the lines that the backlog has not delivered */
    int64_t opened_ns;      /* of the stream; CLOCK_MONOTONIC */
    unsigned attempts;      /* to resume, since a stream last worked */
    bool tty;
    bool followed; /* it stays until its task ends */
    bool full;     /* its stream is paused */
    bool late;     /* its node has not answered within PATIENCE_MS */
    bool awaited;  /* counted in merge.n_awaited */
    bool warned;
    bool never_ran;   /* as far as is known, so a missing log is no loss */
    char *attributes; /* from the node, followed by @details; NULL if none have come */
    char details[192];
};

struct merge {
    struct sw_list link; /* in api.follows if the client follows a service or a stack */
    struct api *a;
    struct sw_map named; /* the keys of the services; empty for a task or a stack */
    char *stack;         /* NULL for a task or services */
    bool waits;          /* for later tasks */
    bool lost_service;   /* a service has been removed, which may have been the last one */
    struct http_request *req;
    struct sw_list sources;
    struct log_order order;
    struct docker_log_query r;
    struct view_cursor services; /* of a stack, or several: open while some have not been visited */
    struct view_cursor tasks; /* open while the current service has tasks that were not visited */
    uint64_t end_key;         /* tasks from this key on are left to on_change() */
    struct sw_map
        earlier; /* for "tail": task -> the key of the ended task before it in its replica */
    struct sw_map replaced; /* the set of those ended tasks */
    struct sw_turn turn;
    struct sw_timer patience; /* runs while lines wait for an awaited source */
    struct sw_timer resume;   /* runs while a source is suspended */
    struct sw_timer until;    /* runs while a client follows up to a given time */
    size_t n_backlogs;
    size_t n_awaited; /* sources that may still deliver older lines than those queued */
    size_t n_followed;
    bool crowded;   /* QUEUED_MAX was reached, and more than half of that is still queued */
    bool truncated; /* FOLLOWED_MAX was reached, and the client has been told */
    bool paused;    /* until the client has read the queued output */
};

/* ---- output ---------------------------------------------------------------------------------- */

static void write_line(struct source *s, const struct log_line *l)
{
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    struct merge *m = s->m;
    const char *details = s->attributes != NULL ? s->attributes : s->details;
    char when[SW_RFC3339_MAX];

    if (!m->r.details)
        details = "";
    if (m->r.timestamps) {
        sw_rfc3339_fixed(l->ns, when);
        prefix = sw_asprintf("%s %s", when, details);
    }
    m->paused |= docker_log_write(m->req, l->stream, s->tty, prefix != NULL ? prefix : details,
                                  l->data, l->len) > HTTP_STREAM_HIGH;
}

static void warn(struct source *s, const char *reason)
{
    const struct view_node *n = view_node(s->m->a->view, s->node);
    char text[SW_ERR_MSG_MAX + 256];

    if (s->warned || s->never_ran)
        return;
    s->warned = true;
    (void)snprintf(text, sizeof(text),
                   "warning: incomplete log stream. some logs could not be "
                   "retrieved for the following reasons: node %.100s: %s\n",
                   n != NULL ? api_node_name(n) : "(removed)", reason);
    write_line(s, &(struct log_line){ sw_now_ns(), 2, (uint32_t)strlen(text), (uint8_t *)text });
}

/* ---- the state of a source ------------------------------------------------------------------- */

static void count_awaited(struct source *s)
{
    bool awaited = s->state == BACKLOG && !s->full && !s->late;

    if (awaited == s->awaited)
        return;
    s->awaited = awaited;
    if (awaited)
        s->m->n_awaited++;
    else
        s->m->n_awaited--;
    sw_timer_stop(&s->m->patience);
}

static void source_free(struct source *s)
{
    if (s->stream != NULL)
        sw_rpc_stream_cancel(s->stream);
    sw_list_del(&s->link);
    sw_buf_fini(&s->queue.buf);
    sw_free(s->attributes);
    sw_free(s);
}

static void add_source(struct merge *m, const struct view_task *t, bool is_new, int64_t tail);

/* Return: the task that has to deliver the lines that @s lacks so far; or NULL. */
static const struct view_task *earlier_task(const struct source *s)
{
    const struct view_task *t =
        view_task(s->m->a->view, (uintptr_t)sw_map_get(&s->m->earlier, s->task));

    return s->state == BACKLOG && s->missing > 0 && t != NULL && t->node != NULL ? t : NULL;
}

/* Closes the present stream. A move to ENDED may free @s. */
static void source_go(struct source *s, enum source_state next)
{
    const struct view_task *earlier = earlier_task(s);
    struct merge *m = s->m;

    assert(source_states[s->state].next & SW_BIT(next));
    if (s->stream != NULL)
        sw_rpc_stream_cancel(sw_steal(s->stream));
    if (earlier != NULL)
        add_source(m, earlier, false, s->missing);
    m->n_backlogs -= s->state == BACKLOG;
    m->n_followed -= next == ENDED && s->followed;
    s->state = next;
    count_awaited(s);
    if (next == SUSPENDED && !sw_timer_is_running(&m->resume))
        sw_timer_start(&m->resume, RESUME_MS);
    if (next == ENDED && log_queue_bytes(&s->queue) == 0)
        source_free(s);
    sw_turn_ask(&m->turn);
}

/* True for the node's own answers, which another attempt would not change. */
static bool is_final(int code)
{
    return code == SW_E_NOT_FOUND || code == SW_E_PERMISSION || code == SW_E_UNSUPPORTED ||
           code == SW_E_INVALID || code == SW_E_PROTOCOL || code == SW_E_EXHAUSTED ||
           code == -ENOMEM;
}

static bool may_produce_more(const struct source *s)
{
    const struct api *a = s->m->a;
    const struct view_task *t = view_task(a->view, s->task);

    return s->followed && s->m->r.follow && t != NULL && t->service != NULL &&
           !status_ended(t->t) && a->o.is_leader(a->o.arg);
}

/* May free @s. A short interruption of a followed log loses nothing, so it is not reported. */
static void source_fail(struct source *s, const struct sw_err *err)
{
    bool resumes = !is_final(err->code) && may_produce_more(s);

    if (!resumes || s->state == BACKLOG || s->attempts >= QUIET_ATTEMPTS)
        warn(s, err->msg);
    source_go(s, resumes ? SUSPENDED : ENDED);
}

/* ---- streams --------------------------------------------------------------------------------- */

#define UNTIL_REACHED 1

/* Return: 0; UNTIL_REACHED; -ENOMEM. */
static int queue_chunk(struct source *s, const Swarm__V1__LogsChunk *c, struct sw_err *err)
{
    /* Our attributes come last, because clients keep the last value of a name. */
    if (s->m->r.details && s->attributes == NULL && c->attributes[0] != '\0')
        s->attributes = sw_asprintf("%s,%s", c->attributes, s->details);
    for (size_t i = 0; i < c->n_messages; i++) {
        const Swarm__V1__LogMessage *l = c->messages[i];
        struct log_line line = { (int64_t)l->timestamp_ns, l->stream, (uint32_t)l->data.len,
                                 l->data.data };

        if (s->m->r.until_ns != 0 && line.ns > s->m->r.until_ns)
            return UNTIL_REACHED;
        if (log_order_push(&s->m->order, &s->queue, &line) < 0)
            return sw_err_set(err, -ENOMEM, "the manager is out of memory");
        /* Not the largest timestamp: after the node's clock was set back, that would hide new lines. */
        if (line.ns < INT64_MAX)
            s->since_ns = SW_MAX(s->m->r.since_ns, line.ns + 1);
        s->tail = -1;
        s->missing--;
    }
    return 0;
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogsChunk *c = NULL;
    struct source *s = arg;
    struct sw_err err;
    int r = pb_unpack(&swarm__v1__logs_chunk__descriptor, bytes, len, &c, &err);

    if (r == 0)
        r = queue_chunk(s, c, &err);
    if (r < 0)
        warn(s, err.msg);
    if (r != 0) {
        source_go(s, ENDED);
        return;
    }
    s->attempts = 0;
    s->warned = false;
    /* A full queue is sent, but the lines of an earlier task must come first. */
    if (log_queue_bytes(&s->queue) >= QUEUE_FULL &&
        (earlier_task(s) == NULL || s->m->order.bytes >= QUEUED_MAX)) {
        sw_rpc_stream_pause(stream);
        s->full = true;
        s->late = false;
        count_awaited(s);
    }
    sw_turn_ask(&s->m->turn);
}

static void source_open(struct source *s);

static void on_end(struct sw_rpc_stream *stream, void *arg)
{
    struct source *s = arg;

    (void)stream;
    if (s->state != BACKLOG || !s->followed) {
        source_go(s, ENDED);
        return;
    }
    s->tail = -1; /* if the backlog was empty, every line is new */
    source_go(s, FOLLOWING);
    source_open(s);
}

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    struct source *s = arg;

    (void)stream;
    s->stream = NULL;
    if (sw_mono_ns() - s->opened_ns > PATIENCE_MS * SW_NS_PER_MS)
        s->attempts = 0;
    if (err != NULL)
        source_fail(s, err);
    else
        source_go(s, ENDED);
}

static int ask(struct source *s, struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { on_message, on_end, NULL, on_close };
    const struct merge *m = s->m;
    struct sw_rpc_conn *conn = node_conn(m->a->o.conns, s->node);
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;
    struct sw_rpc_open open = {
        .method = SWARM__V1__METHOD__METHOD_LOGS, .priority = SW_RPC_BULK, .cb = &cb, .arg = s
    };

    if (conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "it is not connected");
    q.task = s->task;
    q.follow = s->state == FOLLOWING && m->r.follow;
    q.want_stdout = m->r.want_stdout;
    q.want_stderr = m->r.want_stderr;
    q.since_ns = (uint64_t)s->since_ns;
    q.tail = s->tail;
    q.details = m->r.details;
    if (sw_rpc_stream_open(&s->stream, conn, &open, err) < 0 ||
        sw_rpc_stream_send_msg(s->stream, &q.base, err) < 0)
        return err->code;
    s->opened_ns = sw_mono_ns();
    if (s->full)
        sw_rpc_stream_pause(s->stream);
    return 0;
}

/* Opens the stream for BACKLOG or FOLLOWING. May free @s. */
static void source_open(struct source *s)
{
    struct sw_err err;

    if (ask(s, &err) < 0) {
        source_fail(s, &err);
    } else if (s->tail == 0) { /* resume by our clock if no line comes before an interruption */
        s->tail = -1;
        s->since_ns = SW_MAX(s->since_ns, sw_now_ns());
    }
}

static void on_resume(void *arg)
{
    struct merge *m = arg;

    sw_list_each_safe(l, &m->sources)
    {
        struct source *s = sw_list_entry(l, struct source, link);

        if (s->state != SUSPENDED)
            continue;
        s->attempts++;
        source_go(s, FOLLOWING);
        source_open(s);
    }
}

/* Each source is resumed once more without following, for the lines that have not arrived yet. */
static void on_until(void *arg)
{
    struct merge *m = arg;

    m->r.follow = m->waits = m->lost_service = false;
    sw_list_del(&m->link);
    sw_list_each(l, &m->sources)
    {
        struct source *s = sw_list_entry(l, struct source, link);

        if (s->state == FOLLOWING)
            source_go(s, SUSPENDED);
    }
    sw_turn_ask(&m->turn);
}

static void on_patience(void *arg)
{
    struct merge *m = arg;

    sw_list_each(l, &m->sources)
    {
        struct source *s = sw_list_entry(l, struct source, link);

        s->late |= s->awaited;
        count_awaited(s);
    }
    sw_turn_ask(&m->turn);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static bool spec_has_tty(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->container != NULL && spec->container->tty;
}

static bool has_tty(const struct view_task *t)
{
    return spec_has_tty(view_task_spec(t, NULL));
}

/* The history holds the earlier specifications that tasks still use. */
static bool service_has_tty(const Swarm__V1__Service *s)
{
    for (size_t i = 0; i < s->n_history; i++) {
        if (spec_has_tty(s->history[i]->task))
            return true;
    }
    return spec_has_tty(s->spec->task);
}

static bool is_in_stack(const struct view_object *service, const char *stack)
{
    return stack_owns(stack, view_annotations(VIEW_SERVICE, service->msg));
}

static bool is_selected(const struct merge *m, const struct view_object *service)
{
    return m->stack != NULL ? is_in_stack(service, m->stack)
                            : sw_map_get(&m->named, service->key) != NULL;
}

static bool stack_exists(const struct view *v, const char *stack)
{
    view_each(o, v, VIEW_SERVICE)
    {
        if (is_in_stack(o, stack))
            return true;
    }
    return false;
}

/* Its node is asked nevertheless, because it may have started the task without being able to report
 * that. */
static bool never_ran(const Swarm__V1__Task *t)
{
    return status_ended(t) && t->status->container_id[0] == '\0';
}

/* @is_new: the task has started after the request, so all its lines are wanted. */
static void add_source(struct merge *m, const struct view_task *t, bool is_new, int64_t tail)
{
    bool followed = m->r.follow && !status_ended(t->t);
    struct sw_err err;
    struct source *s;

    if (followed && m->truncated && m->n_followed >= FOLLOWED_MAX)
        return;
    s = sw_calloc(1, sizeof(*s));
    s->m = m;
    s->task = s->queue.rank = t->o->key;
    s->node = t->node->o->key;
    s->since_ns = m->r.since_ns;
    s->tail = s->missing = tail;
    s->tty = m->stack == NULL && has_tty(t);
    s->never_ran = never_ran(t->t);
    s->followed = followed;
    s->state = is_new || (followed && s->tail == 0) ? FOLLOWING : BACKLOG;
    (void)snprintf(s->details, sizeof(s->details),
                   "com.docker.swarm.node.id=%s,com.docker.swarm.service.id=%s,"
                   "com.docker.swarm.task.id=%s ",
                   t->node->o->id, t->service != NULL ? t->service->o->id : "", t->o->id);
    sw_list_push_back(&m->sources, &s->link);
    m->n_backlogs += s->state == BACKLOG;
    m->n_followed += followed;
    count_awaited(s);
    if (m->n_followed <= FOLLOWED_MAX) {
        source_open(s);
        return;
    }
    m->truncated = true;
    (void)sw_err_set(&err, SW_E_EXHAUSTED,
                     "at most %d tasks can be followed at a time, and others are left out",
                     FOLLOWED_MAX);
    source_fail(s, &err);
}

static bool has_started(const Swarm__V1__Task *t)
{
    return t != NULL && t->status != NULL &&
           t->status->state >= SWARM__V1__TASK_STATE__TASK_STARTING;
}

static void visit(struct merge *m, const struct view_task *t)
{
    if (t->node != NULL && has_started(t->t) && sw_map_del(&m->replaced, t->o->key) == NULL)
        add_source(m, t, false, m->r.tail);
}

static void open_tasks(struct merge *m, const struct view_service *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map newest = { 0 }; /* slot or node -> task */

    view_cursor_open_tasks(&m->tasks, m->a->view, s->o->key);
    /* With "until", the last lines of a replica could all be left out. */
    if (m->r.tail <= 0 || m->r.until_ns != 0)
        return;
    sw_list_each(l, &s->tasks)
    {
        struct view_task *t = sw_list_entry(l, struct view_task, of_service);
        const uint64_t replica = (mode_is_global(s->s->spec) ? t->t->node : t->t->slot) + 1;
        const struct view_task *before = sw_map_get(&newest, replica);

        if (t->node == NULL || !has_started(t->t) || t->o->key >= m->end_key)
            continue;
        if (before != NULL && status_ended(before->t)) {
            sw_map_set(&m->earlier, t->o->key, (void *)(uintptr_t)before->o->key);
            sw_map_set(&m->replaced, before->o->key, m);
        }
        sw_map_set(&newest, replica, t);
    }
}

static bool is_visiting(const struct merge *m)
{
    return m->tasks.view != NULL || m->services.view != NULL;
}

static bool can_visit(struct merge *m)
{
    size_t bytes = m->order.bytes + m->order.n * sizeof(struct source);

    m->crowded = bytes >= (m->crowded ? QUEUED_MAX / 2 : QUEUED_MAX);
    return is_visiting(m) && m->n_backlogs < BACKLOGS_MAX && !m->crowded && !m->paused;
}

static void visit_next_task(struct merge *m)
{
    const struct view_object *o = view_cursor_next(&m->tasks);

    if (o != NULL && o->key < m->end_key)
        visit(m, view_as_task(o));
    else
        view_cursor_close(&m->tasks);
}

static void visit_next_service(struct merge *m)
{
    const struct view_object *o = view_cursor_next(&m->services);

    if (o == NULL)
        view_cursor_close(&m->services);
    else if (is_selected(m, o))
        open_tasks(m, view_as_service(o));
}

static void visit_some(struct merge *m)
{
    for (unsigned n = 0; n < TASKS_PER_TURN && can_visit(m); n++) {
        if (m->tasks.view != NULL)
            visit_next_task(m);
        else
            visit_next_service(m);
    }
}

static bool will_visit(const struct merge *m, const struct view_task *t)
{
    uint64_t service = t->service->o->key;

    if (t->o->key >= m->end_key)
        return false;
    if (m->services.view != NULL && service > m->services.key)
        return true;
    return m->tasks.view != NULL && service == m->tasks.owner && t->o->key > m->tasks.key;
}

/* ---- merging --------------------------------------------------------------------------------- */

static bool can_send(struct merge *m)
{
    return m->order.n > 0 && m->n_awaited == 0 && !m->paused && !can_visit(m);
}

static void send_line(struct merge *m)
{
    struct log_line line;
    struct source *s = (struct source *)log_order_peek(&m->order, &line);

    write_line(s, &line);
    log_order_pop(&m->order);
    if (log_queue_bytes(&s->queue) > 0)
        return;
    if (s->state == ENDED) {
        source_free(s);
        return;
    }
    s->full = false;
    count_awaited(s);
    if (s->stream != NULL)
        sw_rpc_stream_resume(s->stream);
}

static void merge_free(struct merge *m)
{
    log_order_fini(&m->order);
    sw_list_each_safe(l, &m->sources) source_free(sw_list_entry(l, struct source, link));
    sw_list_del(&m->link);
    view_cursor_close(&m->services);
    view_cursor_close(&m->tasks);
    sw_free(m->stack);
    sw_map_fini(&m->named);
    sw_map_fini(&m->earlier);
    sw_map_fini(&m->replaced);
    sw_turn_fini(&m->turn);
    sw_timer_fini(&m->patience);
    sw_timer_fini(&m->resume);
    sw_timer_fini(&m->until);
    sw_free(m);
}

static bool is_finished(const struct merge *m)
{
    return !is_visiting(m) && sw_list_empty(&m->sources) &&
           (!m->waits || !m->a->o.is_leader(m->a->o.arg));
}

static void on_turn(void *arg)
{
    struct merge *m = arg;

    if (m->lost_service)
        m->waits = m->stack != NULL ? stack_exists(m->a->view, m->stack) : m->named.len > 0;
    m->lost_service = false;
    visit_some(m);
    for (unsigned n = 0; n < LINES_PER_TURN && can_send(m); n++)
        send_line(m);
    if (is_finished(m)) {
        http_stream_end(m->req);
        merge_free(m);
    } else if (can_visit(m) || can_send(m)) {
        sw_turn_ask(&m->turn);
    } else if (m->n_awaited > 0 && !sw_timer_is_running(&m->patience)) {
        sw_timer_start(&m->patience, PATIENCE_MS);
    }
}

static void on_drain(struct http_request *req, void *arg)
{
    struct merge *m = arg;

    (void)req;
    m->paused = false;
    sw_turn_ask(&m->turn);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    merge_free(arg);
    http_abort(req);
}

/* ---- following a service or a stack ---------------------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct api *a = arg;
    const struct view_task *t = c->kind == VIEW_TASK ? view_task(v, c->key) : NULL;
    bool starts = t != NULL && t->service != NULL && t->node != NULL && has_started(c->after) &&
                  !has_started(c->before);

    sw_list_each(l, &a->follows)
    {
        struct merge *m = sw_list_entry(l, struct merge, link);

        if (c->kind == VIEW_SERVICE && c->after == NULL &&
            (m->stack != NULL || sw_map_del(&m->named, c->key) != NULL)) {
            m->lost_service = true;
            sw_turn_ask(&m->turn);
        } else if (starts && is_selected(m, t->service->o) && !will_visit(m, t)) {
            add_source(m, t, true, -1);
        }
    }
}

static void on_commit(void *arg, const struct view *v)
{
    struct api *a = arg;

    (void)v;
    if (sw_list_empty(&a->follows) || a->o.is_leader(a->o.arg))
        return;
    sw_list_each(l, &a->follows) sw_turn_ask(&sw_list_entry(l, struct merge, link)->turn);
}

void api_logs_init(struct api *a)
{
    sw_list_init(&a->follows);
    a->observer =
        (struct view_observer){ .on_change = on_change, .on_commit = on_commit, .arg = a };
    view_observe(a->view, &a->observer);
}

void api_logs_fini(struct api *a)
{
    view_unobserve(&a->observer);
}

/* Begins the response. The caller then says which tasks to visit. */
static struct merge *merge_start(struct api *a, struct http_request *req,
                                 const struct docker_log_query *r, bool tty)
{
    struct merge *m = sw_calloc(1, sizeof(*m));

    m->a = a;
    m->req = req;
    m->r = *r;
    m->end_key = view_next_key(a->view);
    sw_list_init(&m->link);
    sw_list_init(&m->sources);
    sw_turn_init(&m->turn, a->o.loop, on_turn, m);
    sw_timer_init(&m->patience, a->o.loop, on_patience, m);
    sw_timer_init(&m->resume, a->o.loop, on_resume, m);
    sw_timer_init(&m->until, a->o.loop, on_until, m);
    if (r->follow && r->until_ns != 0) {
        const int64_t now_ns = sw_now_ns();

        sw_timer_start(&m->until, r->until_ns > now_ns
                                      ? (uint64_t)((r->until_ns - now_ns) / SW_NS_PER_MS)
                                      : 0);
    }
    docker_log_start(req, tty);
    http_on_close(req, on_client_gone, m);
    http_on_drain(req, on_drain, m);
    sw_turn_ask(&m->turn);
    return m;
}

static void follow_if_asked(struct merge *m)
{
    m->waits = m->r.follow;
    if (m->waits)
        sw_list_push_back(&m->a->follows, &m->link);
}

void api_logs(struct api *a, struct http_request *req, const struct view_object *of,
              const struct docker_log_query *r)
{
    const struct view_task *t = view_as_task(of);
    struct sw_map others = { 0 };
    struct view_object *other;
    struct sw_err err;
    const char *name;
    struct merge *m;

    for (size_t i = 0; t == NULL && (name = http_query_nth(req, "with", i)) != NULL; i++) {
        if (view_find(a->view, VIEW_SERVICE, name, &other, &err) < 0) {
            sw_map_fini(&others);
            http_reply_err(req, &err);
            return;
        }
        sw_map_set(&others, other->key, a);
    }
    m = merge_start(a, req, r,
                    t != NULL ? has_tty(t) : others.len == 0 && service_has_tty(of->msg));
    if (t != NULL) {
        visit(m, t);
        return;
    }
    m->named = others;
    sw_map_set(&m->named, of->key, m);
    follow_if_asked(m);
    if (m->named.len > 1)
        view_cursor_open(&m->services, a->view, VIEW_SERVICE);
    else
        open_tasks(m, view_as_service(of));
}

void api_on_stack_logs(struct http_request *req, void *arg)
{
    const char *stack = http_arg(req, "name");
    struct docker_log_query r;
    struct api *a = arg;
    struct sw_err err;
    struct merge *m;

    if (!api_enter(a, req))
        return;
    if (!stack_exists(a->view, stack)) {
        http_reply_error(req, 404, "nothing found in stack: %s", stack);
        return;
    }
    if (http_query_bool(req, "check-until", false)) {
        http_reply_empty(req, 204);
        return;
    }
    if (docker_log_query(req, &r, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    m = merge_start(a, req, &r, false);
    m->stack = sw_strdup(stack);
    follow_if_asked(m);
    view_cursor_open(&m->services, a->view, VIEW_SERVICE);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/status.h"

#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/route.h"
#include "common/rules/task_status.h"
#include "manager/dispatcher/write_limit.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

#define FLUSH_MS 2   /* statuses of one burst travel together */
#define RETRY_MS 100 /* after one that could not be written */

/* A batch is encoded in one turn of the loop. */
#define BATCH_MAX       600
#define BATCH_BYTES_MAX (512 * 1024)
#define LOOK_MAX        4000 /* held entries examined by one status_queue_look() */

#define BYTES_MAX    4096 /* size limit of a status without its ports and data */
#define PORT_BYTES   128  /* allowance per port besides its name, for both address families */
#define ANSWER_BYTES 32   /* likewise per answer */
#define TEXT_BYTES   1024
#define ID_BYTES     128
#define BURST_BYTES  (8 * WRITE_LIMIT_BYTES) /* enough for two new messages on each of 1000 tasks */

struct reporter { /* per-node state */
    struct write_limit write_limit;
    bool warned;
};

struct entry {
    struct sw_list link; /* in order of arrival */
    uint64_t task;
    struct reporter *by;
    bool held;
    Swarm__V1__TaskStatus *status;
};

struct status_queue {
    uv_timer_t timer;
    struct sw_turn turn; /* follows the timer */
    struct view *view;
    struct proposer *proposer;
    struct sw_map by_task;
    struct sw_map reporters; /* by node */
    struct sw_list entries;
    struct sw_list held; /* entries deferred by their node's rate limit */
    struct sw_list sent; /* of the batch under way, in case it is refused */
    struct sw_map sent_by_task;
    bool busy;  /* a batch is under way */
    bool armed; /* the timer runs, or the turn has been asked */
    bool freed;
};

static void flush(void *arg);

struct status_queue *status_queue_new(struct uv_loop_s *loop, struct sw_turn_queue *turns,
                                      struct view *view, struct proposer *proposer)
{
    struct status_queue *q = sw_calloc(1, sizeof(*q));

    sw_turn_init(&q->turn, loop, flush, q);
    sw_turn_share(&q->turn, turns);
    q->view = view;
    q->proposer = proposer;
    sw_list_init(&q->entries);
    sw_list_init(&q->held);
    sw_list_init(&q->sent);
    (void)uv_timer_init(loop, &q->timer);
    q->timer.data = q;
    return q;
}

static void entry_free(struct entry *e)
{
    sw_list_del(&e->link);
    pb_free(e->status);
    sw_free(e);
}

static void drop(struct status_queue *q, struct entry *e)
{
    (void)sw_map_del(&q->by_task, e->task);
    entry_free(e);
}

static void drop_sent(struct status_queue *q)
{
    sw_list_each_safe(l, &q->sent) entry_free(sw_list_entry(l, struct entry, link));
    sw_map_fini(&q->sent_by_task);
}

void status_queue_clear(struct status_queue *q)
{
    struct reporter *by;

    for (size_t it = 0; (by = sw_map_next(&q->reporters, &it)) != NULL;)
        sw_free(by);
    sw_map_fini(&q->reporters);
    sw_list_each_safe(l, &q->held) drop(q, sw_list_entry(l, struct entry, link));
    sw_list_each_safe(l, &q->entries) drop(q, sw_list_entry(l, struct entry, link));
    drop_sent(q);
}

static void release(struct status_queue *q)
{
    if (!q->freed || q->busy || uv_is_active((uv_handle_t *)&q->timer))
        return;
    sw_map_fini(&q->by_task);
    sw_free(q);
}

static void on_closed(uv_handle_t *h)
{
    struct status_queue *q = h->data;

    q->freed = true;
    release(q);
}

void status_queue_free(struct status_queue *q)
{
    if (q == NULL)
        return;
    status_queue_clear(q);
    sw_turn_fini(&q->turn);
    uv_close((uv_handle_t *)&q->timer, on_closed);
}

static void arm(struct status_queue *q, uint64_t ms);

/* A node reports a status once and takes it for known: what was not written is tried again, unless
 * the node said something newer or the task is gone. (One task deleted meanwhile refuses the whole
 * transaction; while leadership is being handed over, or the disk is full, nothing is written.)
 * When this manager leads no more, status_queue_clear() ends it: then nodes report anew. */
static void take_back(struct status_queue *q)
{
    sw_list_each_safe(l, &q->sent)
    {
        struct entry *e = sw_list_entry(l, struct entry, link);

        if (sw_map_get(&q->by_task, e->task) != NULL || view_task(q->view, e->task) == NULL ||
            sw_map_put(&q->by_task, e->task, e) < 0) {
            entry_free(e);
            continue;
        }
        sw_list_del(l);
        sw_list_push_back(&q->entries, l);
    }
}

/* A full batch gains nothing by waiting for more statuses. */
static uint64_t next_ms(const struct status_queue *q)
{
    return q->by_task.len >= BATCH_MAX ? 1 : FLUSH_MS;
}

static void on_written(void *arg, uint64_t index, const struct sw_err *err)
{
    struct status_queue *q = arg;

    (void)index;
    q->busy = false;
    if (q->freed) {
        release(q);
        return;
    }
    if (err->code != 0) {
        log_debug("status batch refused: %s", err->msg);
        take_back(q);
    }
    drop_sent(q);
    arm(q, err->code == 0 || err->code == SW_E_NOT_FOUND ? next_ms(q) : RETRY_MS);
}

/* When it was taken, and since when the task runs: the failures of an update are judged by that. */
static void stamp(Swarm__V1__TaskStatus *s, const Swarm__V1__TaskStatus *known)
{
    s->applied_ns = (uint64_t)sw_now_ns();
    s->running_ns = known != NULL ? known->running_ns : 0;
    if (s->state == SWARM__V1__TASK_STATE__TASK_RUNNING && s->running_ns == 0)
        s->running_ns = s->applied_ns;
}

/* A node whose records are lost no longer knows them. */
static void keep_image_volumes(Swarm__V1__TaskStatus *s, const Swarm__V1__TaskStatus *known)
{
    const Swarm__V1__TaskData *was = known != NULL ? known->data : NULL;

    if (was == NULL || was->n_image_volumes == 0 ||
        (s->data != NULL && s->data->n_image_volumes > 0))
        return;
    if (s->data == NULL)
        s->data = pb_new(&swarm__v1__task_data__descriptor);
    for (size_t i = 0; i < was->n_image_volumes; i++)
        pb_add(&s->data->n_image_volumes, &s->data->image_volumes,
               sw_strdup(was->image_volumes[i]));
}

static bool has_same_ports(const Swarm__V1__TaskStatus *a, const Swarm__V1__TaskStatus *b)
{
    return a->n_listening == b->n_listening &&
           (a->n_listening == 0 ||
            memcmp(a->listening, b->listening, a->n_listening * sizeof(*a->listening)) == 0);
}

static bool has_same_answers(const Swarm__V1__TaskStatus *a, const Swarm__V1__TaskStatus *b)
{
    bool is_same = a->answered == b->answered && a->n_answers == b->n_answers;

    for (size_t i = 0; is_same && i < a->n_answers; i++)
        is_same = pb_equal(a->answers[i], b->answers[i]);
    return is_same;
}

/* Is @b the same as, or earlier than, what is known? */
static bool is_old(const Swarm__V1__TaskStatus *known, const Swarm__V1__TaskStatus *b)
{
    if (known == NULL)
        return false;
    if (b->state != known->state)
        return b->state < known->state;
    /* An ended task is not written again for its code, because that would change the time of its end. */
    if (b->state <= SWARM__V1__TASK_STATE__TASK_RUNNING && b->reason != known->reason)
        return false;
    if (b->state == SWARM__V1__TASK_STATE__TASK_STARTING && b->writes != known->writes)
        return false;
    return strcmp(b->message, known->message) == 0 && strcmp(b->err, known->err) == 0 &&
           strcmp(b->container_id, known->container_id) == 0 && b->pid == known->pid &&
           b->has_exit_code == known->has_exit_code && b->exit_code == known->exit_code &&
           b->n_host_ports == known->n_host_ports && b->stopping == known->stopping &&
           b->restarting == known->restarting && pb_equal(b->probe, known->probe) &&
           has_same_ports(b, known) && has_same_answers(b, known) &&
           (b->data == NULL || pb_equal(b->data, known->data));
}

static size_t size_of(const Swarm__V1__TaskStatus *s)
{
    return protobuf_c_message_get_packed_size(&s->base);
}

static bool advances_state(const Swarm__V1__Task *t, const Swarm__V1__TaskStatus *s)
{
    return !status_ended(t) && s->state > status_state(t);
}

static bool may_write(const Swarm__V1__Task *t, const struct entry *e)
{
    return advances_state(t, e->status) ||
           write_limit_allows(&e->by->write_limit, size_of(e->status), BURST_BYTES);
}

static void set_held(struct status_queue *q, struct entry *e, bool held)
{
    e->held = held;
    sw_list_del(&e->link);
    sw_list_push_back(held ? &q->held : &q->entries, &e->link);
}

/* Return: the bytes that were added to @x. */
static size_t put_into(struct status_queue *q, struct entry *e, struct txn *x)
{
    const struct view_task *t = view_task(q->view, e->task);
    Swarm__V1__TaskStatus *copy;
    size_t bytes;

    if (t == NULL || is_old(t->t->status, e->status)) { /* something else was written meanwhile */
        drop(q, e);
        return 0;
    }
    if (!may_write(t->t, e)) {
        set_held(q, e, true);
        return 0;
    }
    copy = pb_clone(e->status);
    sw_map_set(&q->sent_by_task, e->task, e);
    bytes = size_of(copy);
    if (!advances_state(t->t, copy))
        write_limit_charge(&e->by->write_limit, bytes);
    stamp(copy, t->t->status);
    keep_image_volumes(copy, t->t->status);
    txn_task_status(x, e->task, copy);
    txn_mark(x);
    (void)sw_map_del(&q->by_task, e->task);
    sw_list_del(&e->link);
    sw_list_push_back(&q->sent, &e->link);
    return bytes;
}

static void flush(void *arg)
{
    struct status_queue *q = arg;
    struct txn *x;
    struct sw_err err;
    size_t bytes = 0;
    size_t n = 0;

    q->armed = false;
    if (q->busy || sw_list_empty(&q->entries))
        return;
    x = txn_new(proposer_keys(q->proposer), sw_now_ns(), proposer_random());
    sw_list_each_safe(l, &q->entries)
    {
        if (n++ == BATCH_MAX || bytes >= BATCH_BYTES_MAX)
            break;
        bytes += put_into(q, sw_list_entry(l, struct entry, link), x);
    }
    q->busy = true;
    if (proposer_propose_all(q->proposer, x, on_written, q, &err) < 0) {
        q->busy = false;
        if (err.code != SW_E_NOT_MODIFIED) {
            log_debug("task statuses not written now: %s", err.msg);
            take_back(q);
        }
        drop_sent(q);
        arm(q, err.code == SW_E_NOT_MODIFIED ? next_ms(q) : RETRY_MS);
    }
}

static void on_timer(uv_timer_t *timer)
{
    sw_turn_ask(&((struct status_queue *)timer->data)->turn);
}

static void arm(struct status_queue *q, uint64_t ms)
{
    if (q->armed || q->busy || sw_list_empty(&q->entries))
        return;
    q->armed = true;
    (void)uv_timer_start(&q->timer, on_timer, ms, 0);
}

void status_queue_look(struct status_queue *q)
{
    const struct entry *first_kept = NULL;

    for (size_t n = 0; n < LOOK_MAX && !sw_list_empty(&q->held); n++) {
        struct entry *e = sw_list_entry(q->held.next, struct entry, link);
        const struct view_task *t = view_task(q->view, e->task);

        if (e == first_kept)
            break;
        if (t == NULL) {
            drop(q, e);
            continue;
        }
        set_held(q, e, !may_write(t->t, e)); /* the next call goes on with the others */
        if (e->held && first_kept == NULL)
            first_kept = e;
    }
    arm(q, FLUSH_MS);
}

/* Truncates @text at a UTF-8 character boundary. */
static void cut_text(char *text, size_t max_bytes)
{
    if (strlen(text) <= max_bytes)
        return;
    while (max_bytes > 0 && ((uint8_t)text[max_bytes] & 0xc0) == 0x80)
        max_bytes--;
    text[max_bytes] = '\0';
}

static bool is_image_volume(const char *path)
{
    size_t len = 0;

    while ((unsigned char)path[len] >= ' ' && path[len] != 0x7f)
        len++;
    return path[0] == '/' && path[len] == '\0' && len <= SW_TASK_IMAGE_VOLUME_BYTES_MAX;
}

static void add_if_written(Swarm__V1__TaskData *to, const Swarm__V1__TaskData *from,
                           const char *path)
{
    if (volume_names_include(from->written, from->n_written, path) &&
        !volume_names_include(to->written, to->n_written, path))
        pb_add(&to->n_written, &to->written, sw_strdup(path));
}

/* Return: the paths of @from that @t can have, or NULL if there are none. Release it with pb_free(). */
static Swarm__V1__TaskData *valid_data(const Swarm__V1__TaskData *from, const struct view_task *t)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskData *to = pb_new(&swarm__v1__task_data__descriptor);
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; i < from->n_image_volumes && i < SW_TASK_IMAGE_VOLUMES_MAX; i++) {
        const char *path = from->image_volumes[i];

        if (!is_image_volume(path) ||
            volume_names_include(to->image_volumes, to->n_image_volumes, path))
            continue;
        pb_add(&to->n_image_volumes, &to->image_volumes, sw_strdup(path));
        add_if_written(to, from, path);
    }
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        add_if_written(to, from, c->mounts[i]->target);
    return to->n_image_volumes + to->n_written > 0 ? sw_steal(to) : NULL;
}

/* Truncates the status's texts. Return: NULL if it is acceptable, otherwise the reason for refusing
 * it. */
static const char *cut_to_size(Swarm__V1__TaskStatus *s, const struct view_task *vt)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskData *data = sw_steal(s->data);
    const Swarm__V1__Task *t = vt->t;
    size_t max_bytes = BYTES_MAX;

    if (protobuf_c_enum_descriptor_get_value(&swarm__v1__task_state__descriptor, (int)s->state) ==
        NULL)
        /* otherwise every integer would count as a new state and bypass the rate limit */
        return "there is no such state";
    cut_text(s->message, TEXT_BYTES);
    cut_text(s->err, TEXT_BYTES);
    cut_text(s->output, TEXT_BYTES);
    cut_text(s->container_id, ID_BYTES);
    s->n_listening = SW_MIN(s->n_listening, SW_TASK_LISTENING_MAX);
    while (s->n_answers > SW_TASK_ANSWERS_MAX)
        pb_free(s->answers[--s->n_answers]);
    for (size_t i = 0; i < s->n_answers; i++) {
        cut_text(s->answers[i]->route, SW_ROUTE_NAME_MAX);
        max_bytes += strlen(s->answers[i]->route) + ANSWER_BYTES;
    }
    if (s->probe != NULL)
        cut_text(s->probe->output, SW_TASK_PROBE_OUTPUT_MAX);
    for (size_t i = 0; i < t->n_ports; i++)
        max_bytes += 2 * strlen(t->ports[i]->name) + PORT_BYTES;
    if (size_of(s) > max_bytes)
        return "too long";
    s->data = data != NULL ? valid_data(data, vt) : NULL;
    return NULL;
}

static struct reporter *reporter_get(struct status_queue *q, uint64_t node)
{
    struct reporter *by = sw_map_get(&q->reporters, node);

    if (by != NULL)
        return by;
    by = sw_calloc(1, sizeof(*by));
    sw_map_set(&q->reporters, node, by);
    return by;
}

static struct entry *entry_new(struct status_queue *q, uint64_t task, struct reporter *by)
{
    struct entry *e = sw_calloc(1, sizeof(*e));

    sw_map_set(&q->by_task, task, e);
    e->task = task;
    e->by = by;
    e->held = true;
    sw_list_push_back(&q->held, &e->link);
    return e;
}

/* Return: the stored status; NULL while a batch that changes it is in progress. put_into()
 * checks again. */
static const Swarm__V1__TaskStatus *last_written(const struct status_queue *q,
                                                 const struct view_task *t)
{
    return sw_map_get(&q->sent_by_task, t->o->key) != NULL ? NULL : t->t->status;
}

static bool mark_restarting(struct entry *e)
{
    if (e == NULL || e->status->state != SWARM__V1__TASK_STATE__TASK_RUNNING)
        return false;
    e->status->restarting = e->status->stopping = true;
    return true;
}

bool status_queue_mark_restarting(struct status_queue *q, uint64_t task)
{
    (void)mark_restarting(sw_map_get(&q->by_task, task));
    return mark_restarting(sw_map_get(&q->sent_by_task, task)); /* see take_back() */
}

void status_queue_add(struct status_queue *q, uint64_t node, const Swarm__V1__TaskStatusReport *r)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskStatus *copy = NULL;
    struct view_task *t = view_task(q->view, r->task);
    struct entry *e = sw_map_get(&q->by_task, r->task);
    struct reporter *by;
    const char *refusal;

    if (r->status == NULL || t == NULL || t->t->node != node)
        return;
    if (e == NULL && is_old(last_written(q, t), r->status))
        return; /* like most of those that a node repeats at the start of a session */
    by = reporter_get(q, node);
    copy = pb_clone(r->status);
    refusal = cut_to_size(copy, t);
    if (refusal != NULL && !by->warned)
        log_warn("task status refused task=%s: %s", t->o->id, refusal);
    by->warned |= refusal != NULL;
    if (refusal != NULL || is_old(e != NULL ? e->status : last_written(q, t), copy))
        return;
    if (e == NULL)
        e = entry_new(q, r->task, by);
    pb_free(e->status);
    e->status = sw_steal(copy);
    if (e->held && may_write(t->t, e))
        set_held(q, e, false);
    arm(q, FLUSH_MS);
}

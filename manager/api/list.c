/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. A list is in one of three states:
 *
 *   queued --slice--> queued, at the back      the client keeps up
 *          --slice--> blocked --drain--> queued
 *                        \--stall timeout--> cut off
 *
 * There are two queues, each with a budget of one slice's work per turn of the loop. The first
 * slice of a short list uses one, and everything else uses the other in round-robin order. A new
 * list runs at once if its queue is empty and has budget left.
 *
 * Output is held back until there is send_bytes of it, so a short response has a Content-Length
 * and an early failure has a status. After that, a failure cuts the connection before the suffix
 * and the last chunk are written. */
#include "manager/api/list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/log/log.h"
#include "manager/api/api_priv.h"
#include "manager/api/read_only/read_only.h"

#define SEND_BYTES    ((size_t)64 << 10)
#define SHORT_OBJECTS 256
#define BY_ID_MAX     2048

struct queue {
    struct sw_list lists;
    size_t spent; /* work in this turn */
};

struct api_lists {
    struct sw_list all;
    struct queue short_lists;
    struct queue long_lists;
    struct sw_turn turn;
    unsigned stall_ms;
    size_t n_counted;
};

/* Return: the request, which the caller finishes. */
static struct http_request *release(struct api_list *l)
{
    struct http_request *req = l->req;
    struct api_lists *all = l->a->lists;

    http_on_close(req, NULL, NULL);
    http_on_drain(req, NULL, NULL);
    if (l->ops->fini != NULL)
        l->ops->fini(l);
    all->n_counted -= l->counted;
    sw_list_del(&l->link);
    sw_list_del(&l->queue);
    if (sw_list_empty(&all->all))
        task_json_clear(l->a->task_json);
    sw_timer_fini(&l->stall);
    view_cursor_close(&l->cursor);
    docker_filters_free(l->filters);
    sw_buf_fini(&l->out);
    sw_free(l->keys);
    sw_free(l);
    return req;
}

void api_list_fail(struct api_list *l, const struct sw_err *err)
{
    if (!l->streaming) {
        http_reply_err(release(l), err);
        return;
    }
    log_warn("list cut off path=%s: %s", http_path(l->req), err->msg);
    http_abort(release(l));
}

static void complete(struct api_list *l)
{
    size_t len = l->out.len;
    const char *content_type = l->content_type;
    char *body;

    if (l->streaming) {
        (void)http_stream_write(l->req, l->out.data, len);
        http_stream_end(release(l));
        return;
    }
    body = sw_buf_steal(&l->out);
    http_reply_owned(release(l), 200, content_type, body, len);
}

static void enqueue(struct api_list *l, struct queue *q)
{
    sw_list_push_back(&q->lists, &l->queue);
    sw_turn_ask(&l->a->lists->turn);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct api_list *l = arg;

    (void)req;
    if (!sw_timer_is_running(&l->stall))
        return;
    sw_timer_stop(&l->stall);
    enqueue(l, &l->a->lists->long_lists);
}

static void on_stall(void *arg)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_DEADLINE, "the client has stopped reading");
    api_list_fail(arg, &err);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(release(arg));
}

/* Sends what a slice has produced, and arranges for the next slice. */
static void proceed(struct api_list *l)
{
    struct api_lists *all = l->a->lists;
    size_t unsent = 0;

    if (l->out.len >= l->send_bytes) {
        if (!l->streaming)
            http_stream_start(l->req, 200, l->content_type);
        l->streaming = true;
        unsent = http_stream_write(l->req, l->out.data, l->out.len);
        sw_buf_fini(&l->out);
    }
    if (unsent > HTTP_STREAM_HIGH)
        sw_timer_start(&l->stall, all->stall_ms);
    else
        enqueue(l, &all->long_lists);
}

static int admit(struct api_list *l, struct sw_err *err)
{
    struct api_lists *all = l->a->lists;

    if (l->counted)
        return 0;
    if (all->n_counted >= API_LISTS_MAX)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the manager is already sending %d long lists: try again later",
                          API_LISTS_MAX);
    sw_timer_init(&l->stall, l->a->o.loop, on_stall, l);
    l->counted = true;
    all->n_counted++;
    return 0;
}

static void run_slice(struct api_list *l, struct queue *q)
{
    struct sw_err err;
    int r = API_LIST_MORE;

    if (l->end_key == 0) {
        l->end_key = view_next_key(l->a->view);
        view_cursor_open(&l->cursor, l->a->view, VIEW_CLUSTER); /* to notice a snapshot */
    }
    if (l->cursor.reset)
        r = sw_err_set(&err, SW_E_UNAVAILABLE, "the manager's state was replaced by a snapshot");
    l->work = 0;
    while (r == API_LIST_MORE && l->work < API_WORK_SLICE && l->out.len < API_SLICE_BYTES) {
        l->work += l->step_work;
        r = l->ops->step(l, &err);
    }
    q->spent += l->work + 4 * l->out.len; /* the output is copied and perhaps encrypted */
    read_only_charge(l->req, l->work + 4 * l->out.len);
    sw_turn_ask(&l->a->lists->turn);
    if (r == API_LIST_END)
        sw_buf_puts(&l->out, l->suffix);
    if (r >= 0 && sw_buf_failed(&l->out))
        r = sw_err_set(&err, -ENOMEM, "out of memory");
    if (r == API_LIST_MORE)
        r = admit(l, &err);
    if (r < 0)
        api_list_fail(l, &err);
    else if (r == API_LIST_END)
        complete(l);
    else
        proceed(l);
}

static void run_queue(struct queue *q)
{
    q->spent = 0;
    while (q->spent < API_WORK_SLICE && !sw_list_empty(&q->lists))
        run_slice(sw_list_entry(sw_list_pop_front(&q->lists), struct api_list, queue), q);
}

static void on_turn(void *arg)
{
    struct api_lists *all = arg;

    run_queue(&all->short_lists);
    run_queue(&all->long_lists);
}

void *api_list_new(struct api *a, struct http_request *req, const struct api_list_ops *ops)
{
    const char *filters = ops->filters != NULL ? http_query(req, "filters") : NULL;
    struct api_list *l;
    struct sw_err err;

    if (a->lists == NULL) {
        http_reply_error(req, 503, "this manager is stopping");
        return NULL;
    }
    l = sw_calloc(1, ops->size);
    l->a = a;
    l->req = req;
    l->ops = ops;
    l->content_type = "application/json";
    l->suffix = "]\n";
    l->send_bytes = SEND_BYTES;
    l->step_work = API_WORK_OBJECT + (filters != NULL ? strlen(filters) : 0);
    sw_list_init(&l->queue);
    sw_list_push_back(&a->lists->all, &l->link);
    if (docker_filters_parse(&l->filters, filters, ops->filters, &err) < 0) {
        api_list_fail(l, &err);
        return NULL;
    }
    sw_buf_putc(&l->out, '[');
    return l;
}

void api_list_set_text(struct api_list *l, const char *content_type)
{
    l->content_type = content_type;
    l->suffix = "";
    sw_buf_clear(&l->out);
}

bool api_list_has_filter(const struct api_list *l, const char *name)
{
    size_t n;

    (void)docker_filters_get(l->filters, name, &n);
    return n > 0;
}

void api_list_start(struct api_list *l, size_t n_objects)
{
    struct api_lists *all = l->a->lists;
    bool is_selective = api_list_has_filter(l, "id") || api_list_has_filter(l, "name");
    struct queue *q;

    /* A filter for IDs or names usually selects few objects, however many it examines. */
    q = n_objects <= SHORT_OBJECTS || is_selective ? &all->short_lists : &all->long_lists;
    http_set_stall_timeout(l->req, HTTP_STALL_S);
    http_on_close(l->req, on_client_gone, l);
    http_on_drain(l->req, on_drain, l);
    if (sw_list_empty(&q->lists) && q->spent < API_WORK_SLICE)
        run_slice(l, q);
    else
        enqueue(l, q);
}

/* ---- objects --------------------------------------------------------------------------------- */

/* Sets @l->keys from the "id" filter. If that selects BY_ID_MAX objects or more, all objects are
 * examined instead. */
static void use_id_index(struct api_list *l, enum view_kind kind)
{
    struct view_object *found[BY_ID_MAX];
    size_t n_found = 0;
    size_t n;
    const char *const *ids = docker_filters_get(l->filters, "id", &n);

    for (size_t i = 0; i < n && n_found < BY_ID_MAX; i++)
        n_found += view_by_prefix(l->a->view, kind, ids[i], found + n_found, BY_ID_MAX - n_found);
    l->work += (n + n_found) * API_WORK_OBJECT;
    if (n == 0 || n_found >= BY_ID_MAX)
        return;
    l->keys = sw_calloc(n_found + 1, sizeof(*l->keys));
    for (size_t i = 0; i < n_found; i++)
        l->keys[l->n_keys++] = found[i]->key;
    qsort(l->keys, l->n_keys, sizeof(*l->keys), sw_compare_u64);
}

struct view_object *api_list_advance(struct api_list *l, struct view_cursor *c)
{
    struct view_object *o = view_cursor_next(c);

    return o != NULL && o->key < l->end_key ? o : NULL;
}

struct view_object *api_list_next(struct api_list *l, enum view_kind kind)
{
    if (l->cursor.kind != kind) {
        view_cursor_open(&l->cursor, l->a->view, kind);
        use_id_index(l, kind);
    }
    if (l->keys == NULL)
        return api_list_advance(l, &l->cursor);
    while (l->next_key < l->n_keys) {
        size_t i = l->next_key++;
        struct view_object *o = view_object(l->a->view, l->keys[i]);

        if (o != NULL && (i == 0 || l->keys[i] != l->keys[i - 1]))
            return o;
    }
    return NULL;
}

/* ---- output ---------------------------------------------------------------------------------- */

void api_list_item(struct api_list *l)
{
    if (l->n_items++ > 0)
        sw_buf_putc(&l->out, ',');
}

void api_list_dump(struct api_list *l, json_t *value)
{
    size_t before = l->out.len;

    http_json_append(&l->out, value);
    l->work += (l->out.len - before) * API_WORK_JSON_BYTE;
}

void api_list_dump_open(struct api_list *l, json_t *object)
{
    api_list_dump(l, object);
    if (!sw_buf_failed(&l->out))
        l->out.data[--l->out.len] = '\0';
}

void api_list_add(struct api_list *l, json_t *value)
{
    api_list_item(l);
    api_list_dump(l, value);
}

/* ---- creation and destruction ---------------------------------------------------------------- */

struct api_lists *api_lists_new(struct uv_loop_s *loop, struct sw_turn_queue *turns,
                                unsigned stall_ms)
{
    struct api_lists *all = sw_calloc(1, sizeof(*all));

    sw_turn_init(&all->turn, loop, on_turn, all);
    sw_turn_share(&all->turn, turns);
    all->stall_ms = stall_ms != 0 ? stall_ms : API_LIST_STALL_MS;
    sw_list_init(&all->all);
    sw_list_init(&all->short_lists.lists);
    sw_list_init(&all->long_lists.lists);
    return all;
}

void api_lists_free(struct api_lists *all)
{
    struct sw_err err;

    if (all == NULL)
        return;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "this manager is stopping");
    sw_list_each_safe(l, &all->all) api_list_fail(sw_list_entry(l, struct api_list, link), &err);
    sw_turn_fini(&all->turn);
    sw_free(all);
}

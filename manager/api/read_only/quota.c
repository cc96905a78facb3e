/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/read_only/quota.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/io/timer.h"

#define WORK_NS  2 /* CPU time of one unit of work */
#define SCALE    (100 / QUOTA_CPU_PERCENT)
#define BURST_NS (QUOTA_BURST_MS * SW_NS_PER_MS * SCALE)
#define RETRY_MS 100 /* while QUOTA_ALL_RUNNING_MAX is reached */

struct quota {
    struct uv_loop_s *loop;
    struct sw_map by_key; /* struct quota_node */
    struct sw_list nodes;
    size_t n_running;
};

struct quota_node { /* exists while the node has requests, or has used a part of its burst */
    struct quota *q;
    struct sw_list link;
    uint64_t key;
    struct sw_timer timer;
    struct sw_list waiting;
    size_t n_waiting;
    size_t n_running;
    size_t n_streams; /* including those that wait */
    int64_t full_ns;  /* when the whole burst will be available again, by sw_mono_ns() */
};

static void node_free(struct quota_node *n)
{
    (void)sw_map_del(&n->q->by_key, n->key);
    sw_list_del(&n->link);
    sw_timer_fini(&n->timer);
    sw_free(n);
}

static void wake_after(struct quota_node *n, int64_t ns)
{
    sw_timer_start(&n->timer, (uint64_t)(ns / SW_NS_PER_MS) + 1);
}

/* Return: false if the oldest request cannot start now. */
static bool start_oldest(struct quota_node *n)
{
    struct quota_request *r = sw_list_entry(n->waiting.next, struct quota_request, link);
    const int64_t excess_ns = n->full_ns - sw_mono_ns() - BURST_NS;

    if (excess_ns > 0) {
        wake_after(n, excess_ns);
        return false;
    }
    if (!r->is_stream) {
        if (n->n_running == QUOTA_RUNNING_MAX)
            return false; /* quota_leave() starts the timer */
        if (n->q->n_running == QUOTA_ALL_RUNNING_MAX) {
            sw_timer_start(&n->timer, RETRY_MS);
            return false;
        }
        n->n_running++;
        n->q->n_running++;
    }
    sw_list_del(&r->link);
    n->n_waiting--;
    r->started = true;
    r->start(r);
    return true;
}

static void on_timer(void *arg)
{
    struct quota_node *n = arg;
    int64_t left_ns;

    while (n->n_waiting > 0) {
        if (!start_oldest(n))
            return;
    }
    if (n->n_running > 0 || n->n_streams > 0)
        return;
    left_ns = n->full_ns - sw_mono_ns();
    if (left_ns > 0)
        wake_after(n, left_ns);
    else
        node_free(n);
}

static struct quota_node *node_new(struct quota *q, uint64_t key)
{
    struct quota_node *n = sw_calloc(1, sizeof(*n));

    n->q = q;
    n->key = key;
    sw_list_init(&n->waiting);
    sw_list_push_back(&q->nodes, &n->link);
    sw_timer_init(&n->timer, q->loop, on_timer, n);
    sw_map_set(&q->by_key, key, n);
    return n;
}

int quota_enter(struct quota *q, uint64_t node, struct quota_request *r, struct sw_err *err)
{
    struct quota_node *n = sw_map_get(&q->by_key, node);

    if (n == NULL)
        n = node_new(q, node);
    if (n->n_waiting == QUOTA_WAITING_MAX)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "this node already has %d waiting read-only requests", QUOTA_WAITING_MAX);
    if (r->is_stream && n->n_streams == QUOTA_STREAMS_MAX)
        return sw_err_set(err, SW_E_EXHAUSTED, "this node already has %d read-only event streams",
                          QUOTA_STREAMS_MAX);
    r->node = n;
    r->started = false;
    n->n_streams += r->is_stream;
    n->n_waiting++;
    sw_list_push_back(&n->waiting, &r->link);
    sw_timer_start(&n->timer, 0);
    return 0;
}

void quota_charge(struct quota_request *r, size_t work)
{
    const int64_t now_ns = sw_mono_ns();

    r->node->full_ns = SW_MAX(r->node->full_ns, now_ns) + (int64_t)work * WORK_NS * SCALE;
}

void quota_leave(struct quota_request *r)
{
    struct quota_node *n = r->node;

    if (!r->started) {
        sw_list_del(&r->link);
        n->n_waiting--;
    } else if (!r->is_stream) {
        n->n_running--;
        n->q->n_running--;
    }
    n->n_streams -= r->is_stream;
    sw_timer_start(&n->timer, 0);
}

struct quota *quota_new(struct uv_loop_s *loop)
{
    struct quota *q = sw_calloc(1, sizeof(*q));

    q->loop = loop;
    sw_list_init(&q->nodes);
    return q;
}

void quota_free(struct quota *q)
{
    if (q == NULL)
        return;
    sw_list_each_safe(l, &q->nodes) node_free(sw_list_entry(l, struct quota_node, link));
    sw_map_fini(&q->by_key);
    sw_free(q);
}

/* SPDX-License-Identifier: Apache-2.0
 * drain.c - see drain.h.
 *
 *   leader --> task's node      draining: the task
 *   leader --> each member      the change of the table, with acknowledge
 *   member --> leader           applied, once its kernel and swarm-netd have the change
 *   leader --> task's node      drained: the task
 *
 * The task's node has the same deadline as a round. Without a "draining" message it waits a
 * fixed 250 ms. */
#include "manager/dispatcher/drain.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/tables.h"
#include "manager/view/predicates.h"
#include "swarm/v1/proxy.pb-c.h"

#define ANNOUNCING_MAX         4096 /* of one node */
#define BUSY_MAX               4096 /* likewise */
#define ANNOUNCED_NETWORKS_MAX 64
/* Nodes choose when to announce, so such rounds are spaced by this much for each member. */
#define ANNOUNCE_PAUSE_NS (200 * SW_NS_PER_US)

struct drain_task {
    uint64_t key; /* or the number of an announcement */
    uint64_t node;
    size_t refs; /* one for each network whose round has not ended */
    bool announcement;
};

struct busy_task {
    size_t refs;   /* one for each entry in a drain_session.busy */
    uint64_t node; /* of the task, once its rounds have ended; else 0 */
};

struct drain_network {
    struct sw_list link; /* drains.networks */
    uint64_t key;
    uint64_t round;       /* the number of the round in progress; 0: none */
    size_t unanswered;    /* the nodes that it waits for */
    int64_t deadline_ns;  /* monotonic */
    struct sw_buf tasks;  /* array of struct drain_task *, oldest first */
    size_t n_in_round;    /* the others wait for the next round */
    int64_t pause_end_ns; /* monotonic; no round begins before */
};

/* ---- tasks ----------------------------------------------------------------------------------- */

static void tell_node(struct session *s, struct sw_buf *list, uint64_t task)
{
    sw_buf_add(list, &task, sizeof(task));
    outbox_wake_paced(s);
}

/* @d: NULL if the node is not to be told. */
static void task_unref(struct dispatcher *d, struct drain_task *t)
{
    struct busy_task *busy;
    struct session *s;

    if (--t->refs > 0)
        return;
    busy = d != NULL && !t->announcement ? sw_map_get(&d->drains.busy, t->key) : NULL;
    if (busy != NULL) {
        busy->node = t->node;
        sw_free(t);
        return;
    }
    s = d != NULL ? sw_map_get(&d->by_node, t->node) : NULL;
    if (s != NULL && t->announcement && s->drain.announcing > 0)
        s->drain.announcing--;
    if (s != NULL)
        tell_node(s, t->announcement ? &s->drain.announced : &s->drain.drained, t->key);
    sw_free(t);
}

static void release_tasks(struct dispatcher *d, struct drain_network *n, size_t count)
{
    struct drain_task **tasks = (void *)n->tasks.data;

    for (size_t i = 0; i < count; i++)
        task_unref(d, tasks[i]);
    sw_buf_consume(&n->tasks, count * sizeof(*tasks));
}

static size_t count_tasks(const struct drain_network *n)
{
    return n->tasks.len / sizeof(struct drain_task *);
}

static void join_next_round(struct drains *all, uint64_t network, struct drain_task *t)
{
    struct drain_network *n = sw_map_get(&all->by_network, network);

    if (n == NULL) {
        n = sw_calloc(1, sizeof(*n));
        sw_map_set(&all->by_network, network, n);
        n->key = network;
        sw_list_push_back(&all->networks, &n->link);
    }
    sw_buf_add(&n->tasks, &t, sizeof(t));
    t->refs += !sw_buf_failed(&n->tasks);
}

static void on_task_change(struct dispatcher *d, const Swarm__V1__Task *before,
                           const Swarm__V1__Task *after)
{
    struct drain_task *t;
    struct session *s;

    if (!tables_task_serves(before) || tables_task_serves(after) || !tables_task_is_live(after) ||
        after->n_networks == 0 || view_task_is_away(view_task(d->view, after->meta->key)))
        return;
    s = sw_map_get(&d->by_node, after->node);
    if (s == NULL)
        return;
    t = sw_malloc(sizeof(*t));
    *t = (struct drain_task){ after->meta->key, after->node, 1, false };
    tell_node(s, &s->drain.draining, t->key);
    for (size_t i = 0; i < after->n_networks; i++)
        join_next_round(&d->drains, after->networks[i]->network, t);
    task_unref(d, t);
    push_arm(d);
}

/* On encrypted networks swarm-netd holds early frames, and ingress tasks only answer. */
static bool may_announce(const struct view_node *node, const Swarm__V1__Network *n)
{
    return n != NULL && n->spec != NULL && !n->spec->encrypted && !n->spec->ingress &&
           tables_node_takes_part(node, n);
}

void drain_on_announcement(struct session *s, const Swarm__V1__Announcement *a)
{
    const struct view_node *node = view_node(s->d->view, s->node);
    size_t unsent = s->drain.announced.len / sizeof(uint64_t);
    struct drain_task *t;

    if (node == NULL || s->drain.announcing + unsent >= ANNOUNCING_MAX ||
        a->n_networks > ANNOUNCED_NETWORKS_MAX)
        return;
    t = sw_malloc(sizeof(*t));
    *t = (struct drain_task){ a->number, s->node, 1, true };
    s->drain.announcing++;
    for (size_t i = 0; i < a->n_networks; i++) {
        if (may_announce(node, view_network(s->d->view, a->networks[i])))
            join_next_round(&s->d->drains, a->networks[i], t);
    }
    task_unref(s->d, t);
    push_arm(s->d);
}

void drains_on_change(struct dispatcher *d, const struct view_change *change)
{
    struct session *s;

    if (change->before == NULL || change->after == NULL)
        return;
    if (change->kind == VIEW_TASK)
        on_task_change(d, change->before, change->after);
    else if (change->kind == VIEW_NODE && node_is_down(change->after) &&
             (s = sw_map_get(&d->by_node, change->key)) != NULL)
        drain_forget(s);
}

/* ---- tasks with requests of a proxy ---------------------------------------------------------- */

static void release_busy(struct dispatcher *d, struct sw_buf *list)
{
    const uint64_t *tasks = (const void *)list->data;

    for (size_t i = 0; i < list->len / sizeof(*tasks); i++) {
        struct busy_task *busy = sw_map_get(&d->drains.busy, tasks[i]);
        struct session *s;

        if (busy == NULL || --busy->refs > 0) /* NULL: after drains_clear() */
            continue;
        s = sw_map_get(&d->by_node, busy->node);
        if (s != NULL)
            tell_node(s, &s->drain.drained, tasks[i]);
        sw_free(sw_map_del(&d->drains.busy, tasks[i]));
    }
    sw_buf_fini(list);
}

void drain_on_busy(void *dispatcher, uint64_t node, const void *report)
{
    const Swarm__V1__ProxyBusyTasks *listed = report;
    struct dispatcher *d = dispatcher;
    struct session *s = sw_map_get(&d->by_node, node);
    struct sw_buf list = SW_BUF_INIT;

    if (s == NULL)
        return;
    for (size_t i = 0; i < listed->n_tasks && i < BUSY_MAX; i++) {
        struct busy_task *busy = sw_map_get(&d->drains.busy, listed->tasks[i]);

        sw_buf_add(&list, &listed->tasks[i], sizeof(listed->tasks[i]));
        if (sw_buf_failed(&list))
            break;
        if (busy == NULL) {
            busy = sw_calloc(1, sizeof(*busy));
            sw_map_set(&d->drains.busy, listed->tasks[i], busy);
        }
        busy->refs++;
    }
    release_busy(d, &s->drain.busy);
    s->drain.busy = list;
}

/* ---- sessions -------------------------------------------------------------------------------- */

static size_t count_rounds(const struct drain_session *ds)
{
    return ds->rounds.len / sizeof(uint64_t);
}

/* The oldest @count rounds of the session no longer wait for it. */
static void leave_rounds(struct session *s, size_t count)
{
    const uint64_t *rounds = (const void *)s->drain.rounds.data;

    for (size_t i = 0; i < count; i++) {
        struct drain_network *n = sw_map_get(&s->d->drains.by_round, rounds[i]);

        if (n != NULL && --n->unanswered == 0)
            push_arm(s->d);
    }
    sw_buf_consume(&s->drain.rounds, count * sizeof(*rounds));
    if (s->drain.rounds.len == 0)
        sw_buf_fini(&s->drain.rounds);
    s->drain.n_covered = 0;
}

void drain_forget(struct session *s)
{
    leave_rounds(s, count_rounds(&s->drain));
    release_busy(s->d, &s->drain.busy);
    sw_buf_fini(&s->drain.draining);
    sw_buf_fini(&s->drain.drained);
    sw_buf_fini(&s->drain.announced);
}

void drain_on_open(struct session *s)
{
    struct drain_session *ds = &s->drain;

    ds->late = false;
    ds->asked = 0;
    ds->must_ask = count_rounds(ds) > 0;
}

bool drain_take_request(struct session *s, uint64_t sequence)
{
    struct drain_session *ds = &s->drain;

    if (!ds->must_ask || ds->asked != 0)
        return false;
    ds->must_ask = false;
    ds->asked = sequence;
    ds->n_covered = count_rounds(ds);
    return true;
}

void drain_on_applied(struct session *s, uint64_t sequence)
{
    struct drain_session *ds = &s->drain;

    if (ds->asked == 0 || sequence != ds->asked)
        return;
    ds->asked = 0;
    ds->late = false;
    leave_rounds(s, ds->n_covered);
    if (ds->must_ask)
        outbox_wake(s);
}

static void take_keys(struct sw_buf *from, size_t *n, uint64_t **out)
{
    size_t count = from->len / sizeof(**out);

    *out = count > 0 ? (void *)sw_buf_steal(from) : NULL;
    *n = *out != NULL ? count : 0;
    sw_buf_fini(from);
}

void drain_fill_tasks(struct session *s, Swarm__V1__SessionDown *down)
{
    take_keys(&s->drain.draining, &down->n_draining, &down->draining);
    take_keys(&s->drain.drained, &down->n_drained, &down->drained);
    take_keys(&s->drain.announced, &down->n_announced, &down->announced);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

/* Iterates over the sessions of the nodes on a network, including those without a stream. */
static struct session *next_member(const struct dispatcher *d,
                                   const struct catalog_network *network, size_t *it)
{
    uint64_t node;

    while (network != NULL && feed_next_key(&network->members, it, &node)) {
        struct session *s = sw_map_get(&d->by_node, node);

        if (s != NULL)
            return s;
    }
    return NULL;
}

static bool is_awaited(const struct session *s)
{
    const struct view_node *n = view_node(s->d->view, s->node);

    return !s->drain.late && n != NULL && !node_is_down(n->n);
}

static bool has_announcement(const struct drain_network *n)
{
    struct drain_task *const *tasks = (const void *)n->tasks.data;

    for (size_t i = 0; i < count_tasks(n); i++) {
        if (tasks[i]->announcement)
            return true;
    }
    return false;
}

static void begin_round(struct dispatcher *d, struct drain_network *n,
                        const struct catalog_network *network, int64_t now_ns)
{
    struct session *s;

    n->round = ++d->drains.rounds;
    n->n_in_round = count_tasks(n);
    n->deadline_ns = now_ns + DRAIN_ROUND_MS * SW_NS_PER_MS;
    sw_map_set(&d->drains.by_round, n->round, n);
    n->unanswered = 0;
    for (size_t it = 0; (s = next_member(d, network, &it)) != NULL;) {
        if (!is_awaited(s))
            continue;
        n->unanswered++;
        /* If the buffer cannot grow, the round lasts until its deadline. */
        sw_buf_add(&s->drain.rounds, &n->round, sizeof(n->round));
        s->drain.must_ask = true;
        outbox_wake(s);
    }
    if (has_announcement(n))
        n->pause_end_ns = now_ns + (int64_t)n->unanswered * ANNOUNCE_PAUSE_NS;
}

static bool is_in_round(const struct drain_session *ds, uint64_t round)
{
    const uint64_t *rounds = (const void *)ds->rounds.data;

    for (size_t i = 0; i < count_rounds(ds); i++) {
        if (rounds[i] == round)
            return true;
    }
    return false;
}

/* One stalled node must not delay every step of an update. */
static void mark_late_nodes(struct dispatcher *d, const struct drain_network *n,
                            const struct catalog_network *network)
{
    const struct view_node *example = NULL;
    size_t count = n->unanswered;
    struct session *s;

    for (size_t it = 0; (s = next_member(d, network, &it)) != NULL;) {
        if (!is_in_round(&s->drain, n->round))
            continue;
        s->drain.late = true;
        leave_rounds(s, count_rounds(&s->drain));
        example = view_node(d->view, s->node);
    }
    if (example != NULL)
        log_warn(
            "starting or stopping tasks although nodes have not acknowledged it nodes=%zu node=%s "
            "hostname=%s",
            count, example->o->id, node_hostname(example->n));
}

static void end_round(struct dispatcher *d, struct drain_network *n)
{
    (void)sw_map_del(&d->drains.by_round, n->round);
    n->round = 0;
    release_tasks(d, n, n->n_in_round);
}

static void network_free(struct drains *all, struct drain_network *n)
{
    release_tasks(NULL, n, count_tasks(n));
    (void)sw_map_del(&all->by_network, n->key);
    sw_list_del(&n->link);
    sw_buf_fini(&n->tasks);
    sw_free(n);
}

/* Return: as drains_run(). */
static int64_t run_network(struct dispatcher *d, struct drain_network *n, int64_t now_ns)
{
    const struct catalog_network *network = sw_map_get(&d->push.catalog->networks, n->key);

    if (n->round != 0 && n->unanswered > 0 && now_ns < n->deadline_ns)
        return n->deadline_ns;
    if (n->round != 0 && n->unanswered > 0)
        mark_late_nodes(d, n, network);
    if (n->round != 0)
        end_round(d, n);
    if (now_ns < n->pause_end_ns)
        return n->pause_end_ns;
    if (count_tasks(n) == 0) {
        network_free(&d->drains, n);
        return INT64_MAX;
    }
    /* The request travels with the change, so it observes the rate limit of the feed. */
    if (network != NULL && network->entries.wake_ns > now_ns)
        return network->entries.wake_ns;
    begin_round(d, n, network, now_ns);
    return n->unanswered > 0 ? n->deadline_ns : now_ns;
}

int64_t drains_run(struct dispatcher *d, int64_t now_ns)
{
    int64_t next_ns = INT64_MAX;

    if (!d->push.catalog->ready)
        return next_ns;
    sw_list_each_safe(l, &d->drains.networks)
    {
        int64_t due_ns = run_network(d, sw_list_entry(l, struct drain_network, link), now_ns);

        next_ns = SW_MIN(next_ns, due_ns);
    }
    return next_ns;
}

void drains_clear(struct drains *all)
{
    struct busy_task *busy;

    for (size_t it = 0; (busy = sw_map_next(&all->busy, &it)) != NULL;)
        sw_free(busy);
    sw_map_fini(&all->busy);
    sw_list_each_safe(l, &all->networks)
    {
        network_free(all, sw_list_entry(l, struct drain_network, link));
    }
    sw_map_fini(&all->by_network);
    sw_map_fini(&all->by_round);
}

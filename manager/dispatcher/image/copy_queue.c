/* SPDX-License-Identifier: Apache-2.0
 * copy_queue.c - see copy_queue.h.
 *
 * The leader does not verify a node's list of images, so copies protect against failed nodes,
 * but not against compromised ones.
 *
 * A node refuses a copy if its disk would be fuller than image-gc-threshold, or than 95 %.
 * Another node is then tried. If all refuse an image that no registry has, one gets the problem
 * image-copy. If no node has the image, its size is not known in advance. */
#include "manager/dispatcher/image/copy_queue.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/dispatcher/image/copy_request.h"
#include "manager/dispatcher/image/failover.h"
#include "manager/dispatcher/session.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

#define DELAYS             7u
#define ATTEMPTS_PER_DELAY 3u
#define RUNNING_PER_NODE   2  /* a node fetches three images at a time; one is left for its tasks */
#define CANDIDATES_MAX     64 /* nodes or tasks that are looked at for one attempt */
#define REFUSALS_MAX       8 /* a further one is reported, even if some nodes have not been asked yet */
#define JOBS_PER_STEP      1024
#define LOOKS_PER_STEP     8192 /* comparisons of a node with a service's constraints */

struct job {
    struct sw_list link;
    struct copy_queue *q;
    int64_t due_ns; /* monotonic */
    unsigned attempts;
    struct copy_request copy; /* the last attempt */
    bool running, blocked;
    unsigned refusals;      /* for lack of disk space, since the last copy */
    uint64_t full_node;     /* the one that is reported for them */
    struct sw_list refused; /* in copy_queue.refused while there is such a node */
    /* The check of the image's services can take several steps. */
    uint32_t n_checked;
    bool no_node; /* one of those lacks a copy, and no node can take it */
    bool changed; /* the image has changed since the check began */
    char key[];   /* of the image */
};

struct copy_queue {
    struct dispatcher *d;
    struct inventory *inv;
    struct sw_timer timer;
    struct sw_map jobs;             /* by key */
    struct sw_list delayed[DELAYS]; /* one for each length of delay, so each is sorted */
    struct sw_list due, running, blocked;
    struct sw_list refused; /* job.refused */
    size_t n_running;
    size_t looks; /* in this step */
};

/* The rule for images that no registry has. A tag is copied by the digest that the managers have for it. */
static bool lacks_copy(const struct inventory_image *image)
{
    return image->n_needs > 0 && image->origin != IMAGE_ORIGIN(REGISTRY) && image->n_ready > 0 &&
           image->n_counted < IMAGE_COPIES_WANTED && strchr(image->key, '/') == NULL;
}

/* @image may be NULL. */
static bool needs_job(const struct inventory_image *image)
{
    return image != NULL && (image->n_uses > 0 || lacks_copy(image));
}

/* ---- jobs ---- */

static void job_move(struct job *j, struct sw_list *list)
{
    sw_list_del(&j->link);
    sw_list_push_back(list, &j->link);
    j->running = list == &j->q->running;
    j->blocked = list == &j->q->blocked;
}

static void job_delay(struct job *j)
{
    unsigned doublings = SW_MIN(j->attempts / ATTEMPTS_PER_DELAY, DELAYS - 1);

    j->n_checked = 0;
    j->no_node = j->changed = false;
    j->due_ns = sw_mono_ns() + (IMAGE_COPY_DELAY_MS * SW_NS_PER_MS << doublings);
    job_move(j, &j->q->delayed[doublings]);
}

static void job_add(struct copy_queue *q, const char *key)
{
    struct job *j = sw_calloc(1, sizeof(*j) + strlen(key) + 1);

    j->q = q;
    strcpy(j->key, key);
    sw_list_init(&j->link);
    sw_list_init(&j->refused);
    sw_strmap_set(&q->jobs, j->key, j);
    job_delay(j);
}

static void job_free(struct job *j)
{
    node_request_cancel(&j->copy.request);
    sw_list_del(&j->link);
    sw_list_del(&j->refused);
    sw_free(sw_strmap_del(&j->q->jobs, j->key));
}

/* ---- choosing a node ---- */

/* @use is NULL if any node will do. */
static bool is_candidate(struct copy_queue *q, const struct inventory_image *image,
                         const struct inventory_use *use, const struct inventory_node *node)
{
    q->looks++;
    return !sw_list_empty(&node->target) &&
           (use == NULL || failover_can_run(q->d->view, use, node)) &&
           !inventory_node_lists(node, image);
}

static bool has_arch_of_holder(const struct inventory_image *image,
                               const struct inventory_node *node)
{
    return sw_list_empty(&image->listings) ||
           sw_list_entry(image->listings.next, struct inventory_listing, link)->node->arch_hash ==
               node->arch_hash;
}

static bool is_busy(const struct copy_queue *q, const struct inventory_node *node)
{
    unsigned n = 0;

    sw_list_each(l, &q->running) n += sw_list_entry(l, struct job, link)->copy.node == node->key;
    return n >= RUNNING_PER_NODE;
}

/* A node with a new task of the service is probably fetching the image already. */
static struct inventory_node *node_with_task(struct copy_queue *q,
                                             const struct inventory_image *image,
                                             const struct inventory_use *use)
{
    const struct view_service *s =
        view_service(q->d->view, use != NULL ? use->service : image->service);
    size_t looks = 0;

    if (s == NULL)
        return NULL;
    for (struct sw_list *l = s->tasks.prev; l != &s->tasks && looks++ < CANDIDATES_MAX;
         l = l->prev) {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;
        struct inventory_node *node = sw_map_get(&q->inv->nodes, t->node);

        if (node != NULL && status_wanted(t) && is_candidate(q, image, use, node) &&
            !is_busy(q, node))
            return node;
    }
    return NULL;
}

/* Goes through the targets in a circle. The first attempts prefer the architecture of a holder, so
 * that the node can run the holder's copy; any node can serve it. *@busy is set if one was skipped
 * because of its transfers. */
static struct inventory_node *next_target(const struct job *j, const struct inventory_image *image,
                                          const struct inventory_use *use, bool *busy)
{
    struct inventory *inv = j->q->inv;
    struct inventory_node *last = sw_map_get(&inv->nodes, j->copy.node);
    struct sw_list *l =
        last != NULL && !sw_list_empty(&last->target) ? &last->target : &inv->targets;
    struct inventory_node *other_arch = NULL;

    for (size_t i = 0, candidates = 0; i <= inv->nodes.len && candidates < CANDIDATES_MAX; i++) {
        struct inventory_node *node;

        l = l->next;
        if (l == &inv->targets)
            continue;
        node = sw_list_entry(l, struct inventory_node, target);
        if (!is_candidate(j->q, image, use, node))
            continue;
        candidates++;
        if (is_busy(j->q, node))
            *busy = true;
        else if (j->attempts >= ATTEMPTS_PER_DELAY || has_arch_of_holder(image, node))
            return node;
        else if (other_arch == NULL)
            other_arch = node;
    }
    return other_arch;
}

/* ---- one attempt ---- */

static void log_attempt(const struct job *j, const struct sw_err *err)
{
    const struct view_node *n = view_node(j->q->d->view, j->copy.node);
    const char *hostname = node_hostname(view_node_msg(n));

    if (err == NULL)
        log_info("image copied image=%s hostname=%s", j->key, hostname);
    else if ((j->attempts & (j->attempts - 1)) == 0) /* attempts 1, 2, 4, 8, ... */
        log_warn("image not copied image=%s hostname=%s attempt=%u: %s", j->key, hostname,
                 j->attempts, err->msg);
}

static void forget_refusals(struct job *j)
{
    j->refusals = 0;
    j->full_node = 0;
    sw_list_del(&j->refused);
}

/* The reported node stays the same while the others refuse too, so that there is only one alert. */
static void count_refusal(struct job *j)
{
    const struct inventory_node *reported = sw_map_get(&j->q->inv->nodes, j->full_node);

    if (++j->refusals <= SW_MIN(j->q->inv->nodes.len, (size_t)REFUSALS_MAX) ||
        (reported != NULL && !sw_list_empty(&reported->target)))
        return;
    j->full_node = j->copy.node;
    sw_list_del(&j->refused);
    sw_list_push_back(&j->q->refused, &j->refused);
}

static void on_reply(void *arg, const void *reply, const struct sw_err *err)
{
    struct job *j = arg;
    struct copy_queue *q = j->q;

    (void)reply;
    q->n_running--;
    if (!j->copy.request.unreachable)
        log_attempt(j, err);
    if (err == NULL)
        forget_refusals(j);
    else if (err->code == SW_E_EXHAUSTED && !j->copy.request.unreachable)
        count_refusal(j);
    /* A copy counts only when the node's description lists it. */
    if (needs_job(sw_strmap_get(&q->inv->images, j->key)))
        job_delay(j);
    else
        job_free(j);
    sw_timer_start(&q->timer, 1);
}

/* Continues the check of the services. Those without need of a copy go to the end of the list.
 * Return: the first that needs one; NULL at the end, or if the step has used its budget. */
static const struct inventory_use *next_use(struct job *j, struct inventory_image *image)
{
    struct copy_queue *q = j->q;

    for (; j->n_checked < image->n_uses && q->looks < LOOKS_PER_STEP; j->n_checked++) {
        struct inventory_use *use = sw_list_entry(image->uses.next, struct inventory_use, link);
        enum failover_verdict verdict = failover_check(q->inv, q->d->view, use, &q->looks);

        if (verdict == FAILOVER_NEEDS_COPY)
            return use;
        j->no_node = j->no_node || verdict == FAILOVER_NO_NODE;
        sw_list_del(&use->link);
        sw_list_push_back(&image->uses, &use->link);
    }
    return NULL;
}

/* No node is called. Failed attempts for one service must not delay later ones. */
static void job_end_check(struct job *j, bool no_node)
{
    j->attempts = 0;
    forget_refusals(j);
    if (j->changed)
        job_delay(j);
    else if (no_node)
        job_move(j, &j->q->blocked);
    else
        job_free(j);
}

/* Return: false if @j stays due, because it has to wait for the end of another transfer or for the
 * next step. */
static bool job_run(struct job *j)
{
    struct copy_queue *q = j->q;
    struct inventory_image *image = sw_strmap_get(&q->inv->images, j->key);
    const struct inventory_use *use;
    struct inventory_node *node;
    bool busy = false;

    if (!needs_job(image)) {
        job_free(j);
        return true;
    }
    if (q->n_running >= copy_requests_max(q->inv))
        return false;
    use = next_use(j, image);
    if (use == NULL && j->n_checked < image->n_uses)
        return false;
    if (use == NULL && !lacks_copy(image)) {
        job_end_check(j, j->no_node);
        return true;
    }
    node = j->attempts == 0 ? node_with_task(q, image, use) : NULL;
    if (node == NULL)
        node = next_target(j, image, use, &busy);
    if (node == NULL) {
        if (!busy)
            job_end_check(j, true);
        return !busy;
    }
    /* A service whose nodes keep failing must not hold up the others with this image. */
    if (use != NULL) {
        struct sw_list *first = image->uses.next;

        sw_list_del(first);
        sw_list_push_back(&image->uses, first);
    }
    /* The next image starts after this node. Moving the head keeps the order of the circle. */
    sw_list_del(&q->inv->targets);
    sw_list_insert_after(&node->target, &q->inv->targets);
    j->copy = (struct copy_request){ .conns = &j->q->d->conns, .done = on_reply, .arg = j };
    j->attempts++;
    copy_request_start(&j->copy, image, use, node);
    j->q->n_running++;
    job_move(j, &j->q->running);
    return true;
}

/* ---- the queue ---- */

static void review(void *arg, const struct inventory_image *image)
{
    struct copy_queue *q = arg;
    struct job *j = sw_strmap_get(&q->jobs, image->key);

    if (j == NULL && needs_job(image))
        job_add(q, image->key);
    else if (j != NULL && !j->running && !needs_job(image))
        job_free(j);
    else if (j != NULL && j->blocked)
        job_delay(j);
    else if (j != NULL && j->n_checked > 0)
        j->changed = true;
}

/* Return: the time at which the next delay ends; INT64_MAX if there is none. */
static int64_t end_delays(struct copy_queue *q, int64_t now_ns)
{
    int64_t next_ns = INT64_MAX;

    for (size_t i = 0; i < DELAYS; i++) {
        sw_list_each_safe(l, &q->delayed[i])
        {
            struct job *j = sw_list_entry(l, struct job, link);

            if (j->due_ns > now_ns) {
                next_ns = SW_MIN(next_ns, j->due_ns);
                break;
            }
            job_move(j, &q->due);
        }
    }
    return next_ns;
}

void copy_queue_step(struct copy_queue *q)
{
    int64_t now_ns = sw_mono_ns();
    size_t budget = JOBS_PER_STEP - inventory_take_changed(q->inv, JOBS_PER_STEP, review, q);
    int64_t next_ns;

    while (q->inv->target_added && !sw_list_empty(&q->blocked))
        job_delay(sw_list_entry(q->blocked.next, struct job, link));
    if (q->inv->target_added && !sw_list_empty(&q->due)) /* only the first can be partly checked */
        sw_list_entry(q->due.next, struct job, link)->changed = true;
    q->inv->target_added = false;
    (void)end_delays(q, now_ns);
    q->looks = 0;
    while (budget > 0 && q->looks < LOOKS_PER_STEP && !sw_list_empty(&q->due) &&
           job_run(sw_list_entry(q->due.next, struct job, link)))
        budget--;
    next_ns = budget == 0 || q->looks >= LOOKS_PER_STEP ? now_ns : end_delays(q, now_ns);
    if (next_ns != INT64_MAX)
        sw_timer_start(&q->timer, (uint64_t)((next_ns - now_ns) / SW_NS_PER_MS) + 1);
}

bool copy_queue_is_pulling(const struct copy_queue *q, uint64_t node, uint64_t service)
{
    sw_list_each(l, &q->running)
    {
        const struct job *j = sw_list_entry(l, struct job, link);

        if (service != 0 && j->copy.service == service && j->copy.node == node)
            return true;
    }
    return false;
}

bool copy_queue_lacks_space(const struct copy_queue *q, uint64_t node)
{
    sw_list_each(l, &q->refused)
    {
        const struct job *j = sw_list_entry(l, struct job, refused);
        const struct inventory_image *image =
            j->full_node == node ? sw_strmap_get(&q->inv->images, j->key) : NULL;

        if (image != NULL && lacks_copy(image))
            return true;
    }
    return false;
}

static void on_timer(void *arg)
{
    copy_queue_step(arg);
}

struct copy_queue *copy_queue_new(struct dispatcher *d, struct inventory *inv)
{
    struct copy_queue *q = sw_calloc(1, sizeof(*q));

    q->d = d;
    q->inv = inv;
    sw_timer_init(&q->timer, d->loop, on_timer, q);
    for (size_t i = 0; i < DELAYS; i++)
        sw_list_init(&q->delayed[i]);
    sw_list_init(&q->due);
    sw_list_init(&q->running);
    sw_list_init(&q->blocked);
    sw_list_init(&q->refused);
    return q;
}

void copy_queue_free(struct copy_queue *q)
{
    struct job *j;

    if (q == NULL)
        return;
    for (size_t it = 0; (j = sw_map_next(&q->jobs, &it)) != NULL;)
        job_free(j);
    sw_map_fini(&q->jobs);
    sw_timer_fini(&q->timer);
    sw_free(q);
}

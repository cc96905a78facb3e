/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/observed.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define ROUNDS(seconds) ((seconds)*1000 / OBSERVED_ROUND_MS)

#define CLOCK_WRONG_NS (3 * SW_NS_PER_S)
#define CLOCK_RIGHT_NS (2 * SW_NS_PER_S)
#define CLEAR_ROUNDS   2
#define REWORD_ROUNDS  ROUNDS(300)
#define COPY_ROUNDS                                                                                \
    ROUNDS(120) /* until a new leader has asked the nodes for the missing copies of images */
#define CHANGES_MAX 100 /* nodes in one round */

enum kind { CLOCK_WRONG, MANAGER_UNREACHABLE, MANAGER_DISK_LOW, IMAGE_COPY, KINDS };

static const struct {
    const char *name;
    int rounds; /* for which the condition must hold */
    const char *message;
} kinds[KINDS] = {
    /* A delayed heartbeat looks like a clock that is behind. */
    [CLOCK_WRONG] = { "clock-wrong", ROUNDS(15), NULL },
    /* Longer than a restart or an upgrade of a manager takes. */
    [MANAGER_UNREACHABLE] = { "manager-unreachable", ROUNDS(60),
                              "the node is ready, but the leader cannot reach its manager: look "
                              "for "
                              "swarm-manager in the node's log, and check that its port is open" },
    [MANAGER_DISK_LOW] = { "manager-disk-low", 1,
                           "the manager has too little disk space to be the leader: free some "
                           "space "
                           "on the file system of its state directory" },
    [IMAGE_COPY] = { "image-copy", 1,
                     "a service's image is in no registry and has no second copy, which would fill "
                     "this node's disk beyond image-gc-threshold: free some space (see \"swarm "
                     "system df --all-nodes\")" },
};

enum verdict {
    UNKNOWN,
    WRONG,
    FINE,
    GONE, /* the kind no longer applies to the node */
};

/* A ready node. */
struct track {
    uint64_t round; /* the last in which it was ready */
    struct observed_sample sample;
    bool was_heard; /* in any round; then @offset_ns is from the last such one */
    int64_t offset_ns;
    bool clock_is_stored;
    int streak[KINDS]; /* consecutive verdicts: positive for WRONG, negative for FINE */
    int64_t worded_ns; /* the error that this leader has written into the message; 0: none */
    uint64_t worded_round;
};

struct observed {
    struct sw_map tracks; /* node key -> struct track, owned */
    uint64_t round;
};

/* What the clocks are compared with. */
struct reference {
    bool known;
    bool tied; /* half of the nodes disagree with it */
    int64_t offset_ns;
};

static Swarm__V1__NodeProblem *find_entry(const Swarm__V1__Node *n, enum kind kind)
{
    for (size_t i = 0; n->status != NULL && i < n->status->n_observed; i++) {
        if (strcmp(n->status->observed[i]->kind, kinds[kind].name) == 0)
            return n->status->observed[i];
    }
    return NULL;
}

static void take_sample(struct observed *o, const Swarm__V1__Node *n,
                        const struct observed_source *source)
{
    struct track *t = sw_map_get(&o->tracks, n->meta->key);

    if (t == NULL) {
        t = sw_calloc(1, sizeof(*t));
        t->worded_round = o->round;
        sw_map_set(&o->tracks, n->meta->key, t);
    }
    t->round = o->round;
    t->sample = source->sample(source->arg, n);
    t->clock_is_stored = find_entry(n, CLOCK_WRONG) != NULL;
    if (!t->sample.heard)
        return;
    t->was_heard = true;
    t->offset_ns = t->sample.offset_ns;
}

static void forget_others(struct observed *o)
{
    struct track *t;
    uint64_t key;

    for (size_t it = 0; (t = sw_map_next_key(&o->tracks, &it, &key)) != NULL;) {
        if (t->round != o->round)
            sw_free(sw_map_del(&o->tracks, key));
    }
}

/* ---- clocks ---------------------------------------------------------------------------------- */

struct clock {
    int64_t offset_ns;
    bool is_stored;
};

static int by_offset(const void *a, const void *b)
{
    const struct clock *x = a, *y = b;

    if (x->offset_ns != y->offset_ns)
        return x->offset_ns > y->offset_ns ? 1 : -1;
    return x->is_stored - y->is_stored;
}

/* The median, so that a leader with a wrong clock does not make all others look wrong. Of two middle
 * values, one that is not known to be wrong is used, or else the one nearer to the leader's clock. */
static struct reference find_reference(const struct observed *o, bool single_node)
{
    SW_CLEANUP(sw_free_ptr) struct clock *clocks = sw_calloc(o->tracks.len + 1, sizeof(*clocks));
    const struct clock *low, *high;
    const struct track *t;
    size_t n = 0;
    bool take_low;

    for (size_t it = 0; (t = sw_map_next(&o->tracks, &it)) != NULL;) {
        if (t->was_heard)
            clocks[n++] = (struct clock){ t->offset_ns, t->clock_is_stored };
    }
    if (n < (single_node ? 1 : 2) || n <= o->tracks.len / 2)
        return (struct reference){ .known = false };
    qsort(clocks, n, sizeof(*clocks), by_offset);
    low = &clocks[(n - 1) / 2];
    high = &clocks[n / 2];
    take_low = low->is_stored != high->is_stored ? high->is_stored
                                                 : llabs(low->offset_ns) < llabs(high->offset_ns);
    return (struct reference){ .known = true,
                               .tied = high->offset_ns - low->offset_ns > CLOCK_WRONG_NS,
                               .offset_ns = take_low ? low->offset_ns : high->offset_ns };
}

static enum verdict judge_clock(const struct track *t, const struct reference *reference)
{
    const int64_t limit_ns = t->clock_is_stored ? CLOCK_RIGHT_NS : CLOCK_WRONG_NS;

    if (!t->sample.heard || !reference->known)
        return UNKNOWN;
    return llabs(t->offset_ns - reference->offset_ns) > limit_ns ? WRONG : FINE;
}

static void word_clock(struct track *t, const struct reference *reference, char **message)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    char error[SW_DURATION_MAX];

    t->worded_ns = t->offset_ns - reference->offset_ns;
    t->worded_round = t->round;
    sw_duration_format((llabs(t->worded_ns) + SW_NS_PER_S / 2) / SW_NS_PER_S * SW_NS_PER_S, error);
    text = sw_asprintf("the clock is %s %s %s: turn on time synchronization%s, for example with "
                       "\"timedatectl set-ntp true\"",
                       error, t->worded_ns > 0 ? "ahead of" : "behind",
                       reference->tied ? "that of another node, and either may be wrong"
                                       : "those of the other nodes",
                       reference->tied ? " on all nodes" : "");
    pb_set_string(message, text);
}

/* True if the error has halved, doubled or changed its sign since a message of some age. */
static bool needs_rewording(const struct track *t, const struct reference *reference)
{
    const int64_t error_ns = t->offset_ns - reference->offset_ns;

    return t->round - t->worded_round >= REWORD_ROUNDS &&
           ((error_ns > 0) != (t->worded_ns > 0) || llabs(error_ns) / 2 > llabs(t->worded_ns) ||
            llabs(t->worded_ns) / 2 > llabs(error_ns));
}

/* ---- the entries ----------------------------------------------------------------------------- */

struct round {
    struct reference reference;
    int64_t now_ns;
    struct txn *x;
};

/* @t: NULL if the node is not ready. */
static enum verdict judge(const struct round *r, const Swarm__V1__Node *n, const struct track *t,
                          enum kind kind)
{
    if ((kind == MANAGER_UNREACHABLE || kind == MANAGER_DISK_LOW) && n->manager == NULL)
        return GONE;
    if (t == NULL)
        return UNKNOWN;
    if (kind == CLOCK_WRONG)
        return judge_clock(t, &r->reference);
    if (kind == IMAGE_COPY && t->sample.refuses_image)
        return WRONG;
    if (kind == IMAGE_COPY)
        return t->round > COPY_ROUNDS || t->streak[kind] != 0 ? FINE : UNKNOWN;
    if (kind == MANAGER_UNREACHABLE)
        return t->sample.reachable ? FINE : WRONG;
    if (!t->sample.reachable)
        return UNKNOWN;
    return t->sample.disk_low ? WRONG : FINE;
}

/* Return: @verdict if enough consecutive rounds agree on it, or else UNKNOWN. */
static enum verdict confirm(int *streak, enum verdict verdict, int rounds)
{
    if (verdict == WRONG) {
        *streak = SW_MIN(SW_MAX(*streak, 0) + 1, rounds);
        return *streak == rounds ? WRONG : UNKNOWN;
    }
    if (verdict == FINE) {
        *streak = SW_MAX(SW_MIN(*streak, 0) - 1, -CLEAR_ROUNDS);
        return *streak == -CLEAR_ROUNDS ? FINE : UNKNOWN;
    }
    if (verdict == GONE)
        *streak = 0;
    return verdict;
}

static void add_entry(const struct round *r, const struct view_node *n, struct track *t,
                      enum kind kind)
{
    Swarm__V1__NodeStatus *status = txn_edit_node(r->x, n)->status;
    Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);

    pb_set_string(&p->kind, kinds[kind].name);
    if (kind == CLOCK_WRONG)
        word_clock(t, &r->reference, &p->message);
    else
        pb_set_string(&p->message, kinds[kind].message);
    p->since_ns = (uint64_t)r->now_ns;
    pb_add(&status->n_observed, &status->observed, p);
}

static void remove_entry(Swarm__V1__NodeStatus *status, enum kind kind)
{
    size_t kept = 0;

    for (size_t i = 0; i < status->n_observed; i++) {
        if (strcmp(status->observed[i]->kind, kinds[kind].name) == 0)
            pb_free(status->observed[i]);
        else
            status->observed[kept++] = status->observed[i];
    }
    status->n_observed = kept;
}

static void reword_clock(const struct round *r, const struct view_node *n, struct track *t)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeProblem *p = pb_clone(find_entry(n->n, CLOCK_WRONG));

    word_clock(t, &r->reference, &p->message);
    if (!pb_equal(p, find_entry(n->n, CLOCK_WRONG)))
        pb_set_string(&find_entry(txn_edit_node(r->x, n), CLOCK_WRONG)->message, p->message);
}

static void update(const struct round *r, const struct view_node *n, struct track *t,
                   enum kind kind)
{
    const bool is_stored = find_entry(n->n, kind) != NULL;
    enum verdict verdict = judge(r, n->n, t, kind);

    if (t != NULL)
        verdict = confirm(&t->streak[kind], verdict, kinds[kind].rounds);
    if (verdict == UNKNOWN || txn_len(r->x) >= CHANGES_MAX)
        return;
    if (verdict != WRONG || t == NULL) {
        if (is_stored)
            remove_entry(txn_edit_node(r->x, n)->status, kind);
    } else if (!is_stored) {
        add_entry(r, n, t, kind);
    } else if (kind == CLOCK_WRONG && needs_rewording(t, &r->reference)) {
        reword_clock(r, n, t);
    }
}

void observed_round(struct observed *o, const struct view *v, const struct observed_source *source,
                    int64_t now_ns, struct txn *x)
{
    struct round r = { .now_ns = now_ns, .x = x };

    o->round++;
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (node_is_ready(n))
            take_sample(o, n, source);
    }
    forget_others(o);
    r.reference = find_reference(o, view_count(v, VIEW_NODE) == 1);
    view_each(object, v, VIEW_NODE)
    {
        struct track *t = sw_map_get(&o->tracks, object->key);

        for (enum kind kind = 0; kind < KINDS; kind++)
            update(&r, view_as_node(object), t, kind);
        txn_mark(x);
    }
}

struct observed *observed_new(void)
{
    return sw_calloc(1, sizeof(struct observed));
}

void observed_free(struct observed *o)
{
    if (o == NULL)
        return;
    o->round++;
    forget_others(o);
    sw_map_fini(&o->tracks);
    sw_free(o);
}

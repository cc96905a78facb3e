/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/names.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/dispatcher/image/draft.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "proto/pb.h"

#define RETRY_MS 200

typedef Swarm__V1__GivenName given;
typedef Swarm__V1__ImageName row;

struct report { /* the last report of one manager */
    struct sw_list link;
    struct claimant who;
    Swarm__V1__ImageNames *list;
    bool unwritten;
};

struct names {
    struct view *view;
    struct proposer *proposer;
    struct view_observer observer;
    struct sw_timer timer;
    struct sw_list report; /* struct report, in order of arrival; the last one wins */
    bool leading;
    bool writing;
    bool full; /* the last write dropped names because the table is full */
    bool freed;
};

static bool is_manager(const Swarm__V1__Node *n)
{
    return n != NULL && n->role == SWARM__V1__NODE_ROLE__MANAGER;
}

static void write_soon(struct names *all, uint64_t ms)
{
    if (all->leading && !all->writing)
        sw_timer_start(&all->timer, ms);
}

static const given *find_given(const Swarm__V1__ImageNames *list, const char *name)
{
    for (size_t i = 0; list != NULL && i < list->n_names; i++) {
        if (strcmp(list->names[i]->name, name) == 0)
            return list->names[i];
    }
    return NULL;
}

/* ---- reports from managers ------------------------------------------------------------------- */

static struct report *report_of(const struct names *all, uint64_t node)
{
    sw_list_each(l, &all->report)
    {
        struct report *t = sw_list_entry(l, struct report, link);

        if (t->who.node == node)
            return t;
    }
    return NULL;
}

static void report_free(struct report *t)
{
    if (t == NULL)
        return;
    sw_list_del(&t->link);
    pb_free(t->list);
    sw_free(t);
}

void names_on_report(struct names *all, uint64_t node, Swarm__V1__ImageNames *list, bool opening)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageNames *owned = list;
    const struct view_node *n = view_node(all->view, node);
    struct report *t;

    if (opening)
        report_free(report_of(all, node));
    t = report_of(all, node);
    if (list == NULL || n == NULL || !is_manager(n->n) ||
        (t != NULL && !all->full && pb_equal(t->list, list)))
        return;
    if (t != NULL) {
        t->who.live |= !t->unwritten;
        sw_list_del(&t->link);
    } else {
        t = sw_calloc(1, sizeof(*t));
    }
    sw_list_push_back(&all->report, &t->link);
    pb_free(t->list);
    t->list = sw_steal(owned);
    t->who.node = node;
    t->who.engine = t->list->engine;
    t->unwritten = true;
    write_soon(all, 0);
}

row *names_claims(const struct names *all, const char *name)
{
    row *r;
    const row *stored = NULL;

    view_each(o, all->view, VIEW_IMAGE_NAME)
    {
        const row *one = o->msg;

        if (strcmp(one->name, name) == 0)
            stored = one;
    }
    r = stored != NULL ? pb_clone(stored) : claims_new(name);
    sw_list_each(l, &all->report)
    {
        const struct report *t = sw_list_entry(l, struct report, link);

        claims_take(all->view, r, &t->who, find_given(t->list, name));
    }
    return r;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void write_again(struct names *all)
{
    sw_list_each(l, &all->report) sw_list_entry(l, struct report, link)->unwritten = true;
    write_soon(all, RETRY_MS);
}

static void on_written(void *arg, uint64_t index, const struct sw_err *err)
{
    struct names *all = arg;

    (void)index;
    all->writing = false;
    if (all->freed) {
        sw_free(all);
    } else if (err->code != 0) {
        log_debug("writing image names failed: %s", err->msg);
        write_again(all);
    } else {
        write_soon(all, 0); /* reports that arrived meanwhile */
    }
}

static bool is_due(const struct names *all)
{
    sw_list_each(l, &all->report)
    {
        if (sw_list_entry(l, struct report, link)->unwritten)
            return true;
    }
    return false;
}

/* Return: 0 if a proposal is in progress; SW_E_NOT_MODIFIED; the errors of the proposer. */
static int propose(struct names *all, struct sw_err *err)
{
    SW_CLEANUP(draft_fini) struct draft d = { 0 };
    struct txn *x = txn_new(proposer_keys(all->proposer), sw_now_ns(), proposer_random());
    size_t refused;

    draft_init(&d, all->view);
    sw_list_each(l, &all->report)
    {
        struct report *t = sw_list_entry(l, struct report, link);

        if (t->unwritten)
            draft_apply_report(&d, &t->who, t->list);
        t->unwritten = false;
    }
    refused = draft_put(&d, NAMES_MAX, x);
    if (refused > 0 && !all->full)
        log_warn("the swarm stores at most %d image names: %zu more exist only on the managers "
                 "that have them. Remove unused images there",
                 NAMES_MAX, refused);
    all->full = refused > 0;
    return proposer_propose_all(all->proposer, x, on_written, all, err);
}

static void on_timer(void *arg)
{
    struct names *all = arg;
    struct sw_err err;
    int r;

    if (!is_due(all))
        return;
    all->writing = true;
    r = propose(all, &err);
    all->writing = r == 0;
    if (r < 0 && r != SW_E_NOT_MODIFIED)
        write_again(all);
}

/* ---- observing the view, creation and destruction -------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct names *all = arg;

    (void)v;
    if (c->kind == VIEW_NODE && is_manager(c->before) && !is_manager(c->after))
        report_free(report_of(all, c->key));
}

void names_lead(struct names *all, bool leading)
{
    all->leading = leading;
    sw_timer_stop(&all->timer);
    sw_list_each_safe(l, &all->report) report_free(sw_list_entry(l, struct report, link));
}

struct names *names_new(struct uv_loop_s *loop, struct view *view, struct proposer *proposer)
{
    struct names *all = sw_calloc(1, sizeof(*all));

    sw_timer_init(&all->timer, loop, on_timer, all);
    all->view = view;
    all->proposer = proposer;
    sw_list_init(&all->report);
    all->observer = (struct view_observer){ .on_change = on_change, .arg = all };
    view_observe(view, &all->observer);
    return all;
}

void names_free(struct names *all)
{
    if (all == NULL)
        return;
    names_lead(all, false);
    view_unobserve(&all->observer);
    sw_timer_fini(&all->timer);
    all->freed = true;
    if (!all->writing) /* otherwise the write's callback frees it */
        sw_free(all);
}

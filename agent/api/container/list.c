/* SPDX-License-Identifier: Apache-2.0
 * list.c - the containers of this node in the order of docker ps. */
#include <errno.h>
#include <stdlib.h>

#include "agent/api/container/inspect.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"

struct entry {
    struct container_view view;
    size_t position; /* in container_view_each(); orders equal creation times */
};

struct listing {
    struct sw_buf entries;  /* an array of struct entry */
    struct sw_strs bundles; /* the copies that the views point to */
    bool all;
};

static void listing_fini(struct listing *l)
{
    sw_buf_fini(&l->entries);
    sw_strs_fini(&l->bundles);
}

static void collect(void *arg, const struct container_view *view)
{
    struct listing *l = arg;
    struct entry e = { .view = *view, .position = l->bundles.n };

    if (!l->all && !view->running && !view->restarting)
        return;
    sw_strs_add(&l->bundles, view->bundle);
    e.view.bundle = l->bundles.v[e.position];
    sw_buf_add(&l->entries, &e, sizeof(e));
}

static int newest_first(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;

    if (a->view.created_ns != b->view.created_ns)
        return a->view.created_ns > b->view.created_ns ? -1 : 1;
    return (a->position < b->position) - (a->position > b->position);
}

int api_container_each(const struct agent_api *a, bool all, api_summary_visit *visit, void *arg,
                       struct sw_err *err)
{
    SW_CLEANUP(listing_fini) struct listing l = { .all = all };
    struct inspect_ctx ctx;
    struct entry *entries;
    size_t n;

    container_view_each(a, collect, &l);
    if (sw_buf_failed(&l.entries))
        return sw_err_set(err, -ENOMEM, "list containers: out of memory");
    entries = (struct entry *)l.entries.data;
    n = l.entries.len / sizeof(*entries);
    if (n > 1)
        qsort(entries, n, sizeof(*entries), newest_first);

    inspect_ctx_init(&ctx, a);
    ctx.summary = true;
    for (size_t i = 0; i < n; i++) {
        json_auto_t *summary = inspect_summary(&ctx, &entries[i].view);

        if (ctx.no_memory || (summary != NULL && !visit(arg, summary)))
            break;
    }
    inspect_ctx_fini(&ctx);
    return ctx.no_memory ? sw_err_set(err, -ENOMEM, "list containers: out of memory") : 0;
}

static bool append(void *list, json_t *summary)
{
    (void)json_array_append(list, summary);
    return true;
}

json_t *api_container_list(const struct agent_api *a, bool all)
{
    json_auto_t *list = json_array();
    struct sw_err ignored;

    return api_container_each(a, all, append, list, &ignored) == 0 ? json_incref(list) : NULL;
}

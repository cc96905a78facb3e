/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/restore.h"

#include <string.h>

#include "common/base/macro.h"
#include "proto/pb.h"

const Swarm__V1__Restore *restore_get(const struct view *v)
{
    return resource_get(v, RESOURCE_RESTORE, "", &swarm__v1__restore__descriptor);
}

Swarm__V1__FormerNode *restore_former_node(const Swarm__V1__Restore *r, const char *id)
{
    for (size_t i = 0; i < r->n_nodes; i++) {
        if (strcmp(r->nodes[i]->id, id) == 0)
            return r->nodes[i];
    }
    return NULL;
}

int restore_edit(const struct view *v, Swarm__V1__Restore **out, struct sw_err *err)
{
    if (restore_get(v) == NULL || !holds_is_held(v, HOLD_TASKS))
        return sw_err_set(err, SW_E_PRECONDITION, "no restore is in progress");
    *out = pb_clone(restore_get(v));
    return 0;
}

static void list_holds(uint32_t bits, struct sw_buf *text)
{
    for (enum hold what = HOLD_TASKS + 1; what < HOLDS; what++) {
        if (bits & SW_BIT(what))
            sw_buf_printf(text, "%s%s", holds_name(what), bits >> what > 1 ? ", " : "");
    }
}

static int parse_hold(const char *name, uint32_t *bits, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf known = SW_BUF_INIT;

    for (enum hold what = HOLD_TASKS + 1; what < HOLDS; what++) {
        if (strcmp(name, holds_name(what)) == 0) {
            *bits |= SW_BIT(what);
            return 0;
        }
    }
    list_holds(SW_BIT(HOLDS) - 1, &known);
    return sw_err_set(err, SW_E_INVALID, "\"%s\" is not one of %s", name, sw_buf_str(&known));
}

int restore_release(const struct view *v, char *const *names, size_t n, struct txn *x,
                    struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Holds *h = NULL;
    uint32_t released = n == 0 ? ~SW_BIT(HOLD_MISSING_DATA) : 0;

    for (size_t i = 0; i < n; i++) {
        if (parse_hold(names[i], &released, err) < 0)
            return err->code;
    }
    if (holds_is_held(v, HOLD_TASKS) && released != SW_BIT(HOLD_EGRESS))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the restore has not finished: repeat \"swarm snapshot restore\"");
    if (holds_get(v) == NULL)
        return 0;
    h = pb_clone(holds_get(v));
    h->held &= ~released;
    while (!(h->held & SW_BIT(HOLD_MISSING_DATA)) && h->n_missing > 0)
        pb_free(h->missing[--h->n_missing]);
    if (h->held != 0)
        resource_put(x, v, RESOURCE_HOLD, "", h);
    else
        resource_delete(x, resource_find(v, RESOURCE_HOLD, ""));
    return 0;
}

int64_t restore_problem(const struct view *v, struct sw_buf *text)
{
    const Swarm__V1__Holds *h = holds_get(v);

    if (h == NULL)
        return 0;
    if (holds_is_held(v, HOLD_TASKS)) {
        sw_buf_puts(text, "no task starts until \"swarm snapshot restore\" has finished; repeat it "
                          "if it was interrupted");
    } else if (h->held == SW_BIT(HOLD_MISSING_DATA)) {
        sw_buf_puts(text, "tasks wait for volumes that were not restored; provide the data, then "
                          "run \"swarm snapshot release missing-data\"");
    } else {
        sw_buf_puts(text, "held since the restore: ");
        list_holds(h->held, text);
        sw_buf_puts(text, "; run \"swarm snapshot release\" once the former cluster is shut down");
        if (holds_is_held(v, HOLD_MISSING_DATA))
            sw_buf_puts(text,
                        ", and \"swarm snapshot release missing-data\" once the data is there");
    }
    return (int64_t)view_cluster(v)->meta->created_ns;
}

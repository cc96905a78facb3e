/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/volume/resolve.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "manager/api/api_priv.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"

#define NAMED_MAX 4 /* nodes that a message names */

struct node_set {
    const struct view_node *first[NAMED_MAX];
    size_t n;
};

static void node_set_add(struct node_set *s, const struct view_node *n)
{
    if (s->n < NAMED_MAX)
        s->first[s->n] = n;
    s->n++;
}

static int must_qualify(const char *name, const char *why, const struct node_set *s,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;

    for (size_t i = 0; i < s->n && i < NAMED_MAX; i++)
        sw_buf_printf(&names, "%s%.64s", i > 0 ? ", " : "", api_node_name(s->first[i]));
    if (s->n > NAMED_MAX)
        sw_buf_printf(&names, " and %zu more", s->n - NAMED_MAX);
    return sw_err_set(err, SW_E_CONFLICT, "volume %.64s %s (%s): specify the node as NODE/%.64s",
                      name, why, sw_buf_str(&names), name);
}

static bool has_complete_list(const struct view_node *n)
{
    const Swarm__V1__NodeProblem *p;

    if (n->n->description == NULL || !node_is_ready(n->n))
        return false;
    for (size_t i = 0; (p = node_problem_at(n->n, i)) != NULL; i++)
        if (strcmp(p->kind, "volume-list") == 0)
            return false;
    return true;
}

static int find_holder(const struct view *v, const char *name, const struct view_node **out,
                       struct sw_err *err)
{
    struct node_set holders = { 0 };
    struct node_set unknown = { 0 };
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, name);

    if (replicated != NULL && !replicated->from_local) {
        *out = view_node(v, replicated->config->primary);
        return *out != NULL ? 0
                            : sw_err_set(err, SW_E_UNAVAILABLE, "volume %s is not available: %s",
                                         name, replicated->unavailable);
    }
    view_each_node(n, v)
    {
        if (local_volume_on(n, name) != NULL)
            node_set_add(&holders, n);
        else if (!has_complete_list(n))
            node_set_add(&unknown, n);
    }
    if (holders.n > 1)
        return must_qualify(name, "exists on several nodes", &holders, err);
    if (holders.n == 0 && unknown.n > 0)
        return must_qualify(name,
                            "was not found, but may be on a node that is down or cannot report "
                            "all its volumes",
                            &unknown, err);
    if (holders.n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no node has a volume named %.200s", name);
    *out = holders.first[0];
    return 0;
}

static int find_named(const struct view *v, const char *ref, size_t len,
                      const struct view_node **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(ref, len);
    struct view_object *o = NULL;

    if (api_find_node(v, name, false, &o, err) < 0)
        return err->code;
    *out = view_as_node(o);
    return 0;
}

int volume_resolve(const struct view *v, const char *ref, struct resolved_volume *out,
                   struct sw_err *err)
{
    const char *slash = strchr(ref, '/');
    const char *name = slash != NULL ? slash + 1 : ref;
    const struct view_node *node = NULL;
    int r;

    if (slash == ref || name[0] == '\0' || strchr(name, '/') != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid volume \"%.200s\": expected NAME or NODE/NAME", ref);
    r = slash != NULL ? find_named(v, ref, (size_t)(slash - ref), &node, err)
                      : find_holder(v, name, &node, err);
    if (r < 0)
        return r;
    assert(node != NULL);
    *out = (struct resolved_volume){ node, name, local_volume_on(node, name) };
    return 0;
}

int volume_resolve_current(const struct view *v, const char *ref, struct resolved_volume *out,
                           struct sw_err *err)
{
    int r = volume_resolve(v, ref, out, err);
    const Swarm__V1__Volume *record = r == SW_E_CONFLICT ? volume_record(v, ref) : NULL;
    const struct view_node *node = NULL;
    size_t n_current = 0;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0 && n_current++ == 0)
            node = view_node(v, record->copies[i]->node);
    }
    if (n_current != 1 || node == NULL)
        return r;
    *out = (struct resolved_volume){ node, ref, local_volume_on(node, ref) };
    return 0;
}

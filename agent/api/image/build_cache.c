/* SPDX-License-Identifier: Apache-2.0
 * build_cache.c - lists and prunes the build cache.
 *
 * Source: Engine API 1.44, BuildPrune and SystemDataUsage. */
#include <errno.h>

#include "agent/api/api_priv.h"
#include "agent/buildkit/buildkit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/docker.h"

/* ---- GET /system/df -------------------------------------------------------------------------- */

struct listing {
    void (*done)(void *arg, json_t *list);
    void *arg;
};

static json_t *record_json(const struct build_record *r)
{
    char created[SW_RFC3339_MAX];
    char used[SW_RFC3339_MAX];

    sw_rfc3339(r->created_ns, created);
    sw_rfc3339(r->used_ns, used);
    return json_pack("{s:s, s:s, s:s, s:b, s:b, s:I, s:s, s:s, s:I}", "ID", r->id, "Type", r->type,
                     "Description", r->description, "InUse", r->in_use, "Shared", r->shared, "Size",
                     (json_int_t)r->bytes, "CreatedAt", created, "LastUsedAt", used, "UsageCount",
                     (json_int_t)r->uses);
}

static void on_usage(void *arg, const struct build_record *v, size_t n)
{
    struct listing *t = arg;
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, record_json(&v[i]));
    t->done(t->arg, list);
    sw_free(t);
}

int api_build_cache_list(const struct agent_api *n, void (*done)(void *arg, json_t *list),
                         void *arg, struct sw_err *err)
{
    struct listing *t = sw_calloc(1, sizeof(*t));
    int r;

    if (t == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    *t = (struct listing){ done, arg };
    r = buildkit_usage(n->buildkit, on_usage, t, err);
    if (r < 0)
        sw_free(t);
    return r;
}

/* ---- POST /build/prune ----------------------------------------------------------------------- */

struct pruning {
    struct http_request *req;
    struct docker_filters *f;
    int64_t until_ns;
};

static void pruning_free(struct pruning *p)
{
    if (p != NULL)
        docker_filters_free(p->f);
    sw_free(p);
}

static bool spare(void *arg, const struct build_record *r)
{
    const struct pruning *p = arg;

    return r->used_ns >= p->until_ns || !docker_filters_prefix(p->f, "id", r->id) ||
           !docker_filters_match(p->f, "type", r->type) ||
           !docker_filters_part(p->f, "description", r->description);
}

static void on_pruned(void *arg, const struct build_record *v, size_t n)
{
    struct pruning *p = arg;
    json_t *ids = json_array();
    json_int_t bytes = 0;

    for (size_t i = 0; i < n; i++) {
        (void)json_array_append_new(ids, json_string(v[i].id));
        bytes += v[i].shared ? 0 : (json_int_t)v[i].bytes;
    }
    http_reply_json(p->req, 200,
                    json_pack("{s:o, s:I}", "CachesDeleted", ids, "SpaceReclaimed", bytes));
    pruning_free(p);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "id", "type", "description", "until", NULL };
    const struct agent_api *n = arg;
    struct pruning *p = sw_calloc(1, sizeof(*p));
    struct build_prune what = { .spare = spare, .done = on_pruned, .arg = p };
    int64_t keep = 0;
    struct sw_err err;
    int r = p != NULL ? docker_filters_of(&p->f, req, allowed, &err)
                      : sw_err_set(&err, -ENOMEM, "out of memory");

    if (r == 0)
        r = docker_filters_until(p->f, &p->until_ns, &err);
    if (r == 0)
        r = http_query_int(req, "keep-storage", 0, &keep, &err);
    what.keep_bytes = keep > 0 ? (uint64_t)keep : 0;
    if (r == 0) {
        p->req = req;
        r = buildkit_prune(n->buildkit, &what, &err);
    }
    if (r < 0) {
        pruning_free(p);
        http_reply_err(req, &err);
    }
}

static const struct http_route routes[] = {
    { "POST", "/build/prune", on_prune, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_build_cache = { routes, SW_ARRAY_LEN(routes) };

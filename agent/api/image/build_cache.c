/* SPDX-License-Identifier: Apache-2.0
 * build_cache.c - lists and prunes the build cache.
 *
 * Source: Engine API 1.51, BuildPrune and SystemDataUsage. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/build/buildkit/buildkit.h"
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
    bool all; /* also the records that share their layers with a tagged image */
};

static void pruning_free(struct pruning *p)
{
    docker_filters_free(p->f);
    sw_free(p);
}

/* The filter @key, such as "shared", selects the records for which it is true; "shared=false"
 * selects the others. */
static bool matches_flag(const struct docker_filters *f, const char *key, bool is)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);

    return n == 0 || is == (strcmp(v[0], "false") != 0 && strcmp(v[0], "0") != 0);
}

static bool matches(const struct docker_filters *f, const struct build_record *r)
{
    /* "label" comes from "system prune"; no record has labels. */
    return !api_has_filter(f, "label") && docker_filters_prefix(f, "id", r->id) &&
           docker_filters_match(f, "type", r->type) &&
           docker_filters_part(f, "description", r->description) &&
           matches_flag(f, "inuse", r->in_use) && matches_flag(f, "shared", r->shared) &&
           matches_flag(f, "private", !r->shared);
}

static bool spare(void *arg, const struct build_record *r)
{
    const struct pruning *p = arg;

    return (r->shared && !p->all) || r->used_ns >= p->until_ns || !matches(p->f, r);
}

/* "unused-for" is the earlier name of "until". Docker 20.10 takes only durations here, so unlike in
 * other prunes, "0" means now. */
static int read_until(struct pruning *p, struct sw_err *err)
{
    const bool is_old = api_has_filter(p->f, "unused-for");
    const char *key = is_old ? "unused-for" : "until";
    size_t n;
    const char *const *v = docker_filters_get(p->f, key, &n);

    if (is_old && api_has_filter(p->f, "until"))
        return sw_err_set(err, SW_E_INVALID, "conflicting filters: \"until\" and \"unused-for\"");
    p->until_ns = INT64_MAX;
    for (size_t i = 0; i < n; i++) {
        int64_t ns;

        if (!sw_timestamp_parse(strcmp(v[i], "0") == 0 ? "0s" : v[i], sw_now_ns(), &ns))
            return sw_err_set(err, SW_E_INVALID, "invalid filter '%s=%.80s'", key, v[i]);
        p->until_ns = SW_MIN(p->until_ns, ns);
    }
    return 0;
}

static int read_filters(struct pruning *p, const struct http_request *req, struct sw_err *err)
{
    static const char *const allowed[] = { "id",     "parent", "type",       "description",
                                           "inuse",  "shared", "private",    "label",
                                           "label!", "until",  "unused-for", NULL };
    size_t n;

    if (docker_filters_of(&p->f, req, allowed, err) < 0)
        return err->code;
    if (docker_filters_get(p->f, "parent", &n) != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED, "the filter parent is not supported by swarmd");
    return read_until(p, err);
}

/* Leaves @out unchanged unless the parameter is positive. */
static int read_bytes(const struct http_request *req, const char *name, uint64_t *out,
                      struct sw_err *err)
{
    int64_t bytes = 0;

    if (http_query_int(req, name, 0, &bytes, err) < 0)
        return err->code;
    if (bytes > 0)
        *out = (uint64_t)bytes;
    return 0;
}

/* The last three are new in API 1.48. They count for older versions too, because ignoring one would
 * remove more than the client asked for. */
static int read_limits(const struct http_request *req, struct build_prune *what, struct sw_err *err)
{
    if (read_bytes(req, "keep-storage", &what->reserved_bytes, err) < 0 ||
        read_bytes(req, "reserved-space", &what->reserved_bytes, err) < 0 ||
        read_bytes(req, "max-used-space", &what->max_used_bytes, err) < 0 ||
        read_bytes(req, "min-free-space", &what->min_free_bytes, err) < 0)
        return err->code;
    return 0;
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
    const struct agent_api *n = arg;
    struct pruning *p = sw_calloc(1, sizeof(*p));
    struct build_prune what = { .spare = spare, .done = on_pruned, .arg = p };
    struct sw_err err;

    p->req = req;
    p->all = http_query_bool(req, "all", false);
    if (read_filters(p, req, &err) < 0 || read_limits(req, &what, &err) < 0 ||
        buildkit_prune(n->buildkit, &what, &err) < 0) {
        pruning_free(p);
        http_reply_err(req, &err);
    }
}

static const struct http_route routes[] = {
    { "POST", "/build/prune", on_prune, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_build_cache = { routes, SW_ARRAY_LEN(routes) };

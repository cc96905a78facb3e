/* SPDX-License-Identifier: Apache-2.0
 * usage.c - Control.DiskUsage and Control.Prune, behind `buildx du` and `buildx prune`.
 *
 * Source: moby/buildkit cache/manager.go (DiskUsage, prune); containerd pkg/filters. */
#include <errno.h>
#include <string.h>

#include "agent/build/buildkit/control_priv.h"
#include "agent/build/buildkit/records.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/filter/pattern.h"
#include "proto/pb.h"

struct asking {
    struct control_call *c; /* NULL after the client has canceled */
    char **filters;         /* point into @message */
    size_t n_filters;
    struct sw_patterns *patterns;
    void *message;
    int64_t until_ns; /* records used at or after this time are kept */
    bool all;         /* also prune records shared with tagged images */
};

/* ---- filters, such as "type==regular,description~=make" -------------------------------------- */

static const char *value_of(const struct build_record *r, const char *key, size_t len)
{
    static const struct {
        const char *name;
        size_t at;
    } texts[] = { { "id", offsetof(struct build_record, id) },
                  { "type", offsetof(struct build_record, type) },
                  { "description", offsetof(struct build_record, description) } };

    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        if (strlen(texts[i].name) == len && strncmp(texts[i].name, key, len) == 0)
            return *(const char *const *)((const char *)r + texts[i].at);
    return NULL;
}

static bool has_flag(const struct build_record *r, const char *word, size_t len)
{
    if (len == 5 && strncmp(word, "inuse", len) == 0)
        return r->in_use;
    if (len == 6 && strncmp(word, "shared", len) == 0)
        return r->shared;
    return len == 7 && strncmp(word, "private", len) == 0 && !r->shared;
}

/* Evaluates one term: "key==value", "key!=value", "key~=pattern" or a boolean "key". */
static bool matches_term(const struct asking *a, const struct build_record *r, const char *s,
                         size_t len)
{
    size_t n = strcspn(s, "=!~");
    SW_CLEANUP(sw_free_ptr) char *wanted = NULL;
    const char *value;

    if (n >= len)
        return has_flag(r, s, len);
    value = value_of(r, s, n);
    wanted = n + 2 <= len ? sw_asprintf("%.*s", (int)(len - n - 2), s + n + 2) : NULL;
    if (value == NULL || wanted == NULL)
        return false;
    if (s[n] == '~')
        return sw_patterns_match(a->patterns, wanted, value);
    return (strcmp(value, wanted) == 0) == (s[n] == '=');
}

/* A record matches if all comma-separated terms of at least one filter match. */
static bool matches(const struct asking *a, const struct build_record *r)
{
    bool any = a->n_filters == 0;

    for (size_t i = 0; i < a->n_filters && !any; i++) {
        const char *s = a->filters[i];

        any = true;
        for (size_t len; *s != '\0'; s += len + (s[len] == ',')) {
            len = strcspn(s, ",");
            any = any && matches_term(a, r, s, len);
        }
    }
    return any;
}

/* ---- records --------------------------------------------------------------------------------- */

static void fill(Buildkit__UsageRecord *m, const struct build_record *r, Buildkit__Time times[2])
{
    const int64_t ns[2] = { r->created_ns, r->used_ns };

    buildkit__usage_record__init(m);
    for (size_t i = 0; i < 2; i++) {
        buildkit__time__init(&times[i]);
        times[i].seconds = ns[i] / SW_NS_PER_S;
        times[i].nanos = (int32_t)(ns[i] % SW_NS_PER_S);
    }
    m->id = (char *)(uintptr_t)r->id;
    m->record_type = (char *)(uintptr_t)r->type;
    m->description = (char *)(uintptr_t)r->description;
    m->size = (int64_t)r->bytes;
    m->usage_count = (int64_t)r->uses;
    m->in_use = r->in_use;
    m->shared = r->shared;
    m->created_at = &times[0];
    m->last_used_at = &times[1];
}

static void asking_free(struct asking *a)
{
    sw_patterns_free(a->patterns);
    pb_free(a->message);
    sw_free(a);
}

static void finish(struct asking *a)
{
    struct sw_err err;

    if (a->c != NULL && sw_patterns_check(a->patterns, &err) < 0)
        control_refuse(a->c, GRPC_UNKNOWN, err.msg);
    else if (a->c != NULL)
        control_end(a->c, GRPC_OK, NULL, NULL);
    asking_free(a);
}

static void on_usage(void *arg, const struct build_record *v, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct asking *a = arg;

    /* Concatenated protobuf messages decode as one, with their repeated fields merged. */
    for (size_t i = 0; a->c != NULL && i < n; i++) {
        Buildkit__DiskUsageResponse m = BUILDKIT__DISK_USAGE_RESPONSE__INIT;
        Buildkit__UsageRecord record;
        Buildkit__UsageRecord *all[] = { &record };
        Buildkit__Time times[2];

        if (!matches(a, &v[i]))
            continue;
        fill(&record, &v[i], times);
        m.record = all;
        m.n_record = 1;
        (void)pb_pack(&m, &out);
    }
    if (a->c != NULL)
        (void)grpc_send(a->c->grpc, out.data, out.len);
    finish(a);
}

static void on_pruned(void *arg, const struct build_record *v, size_t n)
{
    struct asking *a = arg;

    for (size_t i = 0; a->c != NULL && i < n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
        Buildkit__UsageRecord record;
        Buildkit__Time times[2];

        fill(&record, &v[i], times);
        if (pb_pack(&record, &out) == 0)
            (void)grpc_send(a->c->grpc, out.data, out.len);
    }
    finish(a);
}

/* As in dockerd, a record that is shared with a tagged image is pruned only with --all. */
static bool spare(void *arg, const struct build_record *r)
{
    const struct asking *a = arg;

    return (r->shared && !a->all) || (a->until_ns != 0 && r->used_ns >= a->until_ns) ||
           !matches(a, r);
}

/* ---- calls ----------------------------------------------------------------------------------- */

/* @message is owned; NULL means that control_read() has already failed the call. Returns NULL if
 * the call has been failed. */
static struct asking *ask(struct control_call *c, void *message, char **filters, size_t n)
{
    struct asking *a = message != NULL ? sw_calloc(1, sizeof(*a)) : NULL;

    if (a == NULL)
        return NULL;
    *a = (struct asking){ .c = c, .message = message, .filters = filters, .n_filters = n };
    a->patterns = sw_patterns_new();
    c->asking = a;
    return a;
}

static void refuse(struct asking *a, const struct sw_err *err)
{
    control_refuse(a->c, GRPC_UNKNOWN, err->msg);
    asking_free(a);
}

static void on_left(struct control_call *c)
{
    if (c->asking != NULL)
        c->asking->c = NULL;
}

static void on_disk_usage(struct control_call *c, const void *p, size_t len)
{
    Buildkit__DiskUsageRequest *m =
        control_read(c, &buildkit__disk_usage_request__descriptor, p, len);
    struct asking *a = ask(c, m, m != NULL ? m->filter : NULL, m != NULL ? m->n_filter : 0);
    struct sw_err err;

    if (a != NULL && records_usage(c->all->host, on_usage, a, &err) < 0)
        refuse(a, &err);
}

static void on_prune(struct control_call *c, const void *p, size_t len)
{
    Buildkit__PruneRequest *m = control_read(c, &buildkit__prune_request__descriptor, p, len);
    struct asking *a = ask(c, m, m != NULL ? m->filter : NULL, m != NULL ? m->n_filter : 0);
    struct build_prune what = { .spare = spare, .done = on_pruned, .arg = a };
    struct sw_err err;

    if (a == NULL)
        return;
    a->all = m->all;
    a->until_ns = m->keep_duration > 0 ? sw_now_ns() - m->keep_duration : 0;
    what.reserved_bytes = (uint64_t)SW_MAX(m->reserved_space, (int64_t)0);
    what.max_used_bytes = (uint64_t)SW_MAX(m->max_used_space, (int64_t)0);
    what.min_free_bytes = (uint64_t)SW_MAX(m->min_free_space, (int64_t)0);
    if (records_prune(c->all->host, &what, &err) < 0)
        refuse(a, &err);
}

const struct control_method usage_methods[] = {
    { "/moby.buildkit.v1.Control/DiskUsage", on_disk_usage, on_left, NULL },
    { "/moby.buildkit.v1.Control/Prune", on_prune, on_left, NULL },
    { 0 },
};

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/task_stream.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/assign.h"
#include "manager/view/each.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"
#include "proto/pb_field.h"

#define SESSION_DOWN_ASSIGNMENTS 3 /* the field number */

#define MARKED_SLACK      1024
#define PIECE_TASKS       512
#define CACHE_BYTES_MAX   ((size_t)16 * 1024 * 1024)
#define CACHE_ENTRIES_MAX 16384
#define CACHE_SLACK       32 /* entries that may be added between two sweeps, at least */

struct cached_spec {
    uint64_t key; /* in spec_cache.entries */
    uint64_t service, spec_version;
    uint64_t source;     /* source_of() for which @bytes are known to be right */
    uint64_t id;         /* changes whenever the contents do */
    struct sw_buf bytes; /* an Assignments with this one entry of `common` */
};

/* ---- the common part of tasks ---------------------------------------------------------------- */

void spec_cache_clear(struct spec_cache *cache)
{
    struct cached_spec *e;

    for (size_t it = 0; (e = sw_map_next(&cache->entries, &it)) != NULL;) {
        sw_buf_fini(&e->bytes);
        sw_free(e);
    }
    sw_map_fini(&cache->entries);
    cache->bytes = 0;
    cache->n_kept = 0;
}

static bool is_obsolete(const struct view *v, const struct cached_spec *e)
{
    const struct view_service *s = view_service(v, e->service);

    for (size_t i = 0; s != NULL && i < s->s->n_history; i++) {
        if (s->s->history[i]->spec_version == e->spec_version)
            return false;
    }
    return s == NULL || s->s->spec_version != e->spec_version;
}

/* Frees the entries of removed services and specifications whenever the cache has doubled. */
static void sweep_cache(struct spec_cache *cache, const struct view *v)
{
    struct cached_spec *e;

    if (cache->entries.len < 2 * cache->n_kept + CACHE_SLACK)
        return;
    for (size_t it = 0; (e = sw_map_next(&cache->entries, &it)) != NULL;) {
        if (!is_obsolete(v, e))
            continue;
        cache->bytes -= e->bytes.len;
        sw_buf_fini(&e->bytes);
        sw_free(sw_map_del(&cache->entries, e->key));
    }
    cache->n_kept = cache->entries.len;
}

static int encode_common(const struct view_task *t, uint64_t id, struct sw_buf *out)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    struct assign_view common;
    Swarm__V1__AssignedTask *entry = &common.task;

    assign_view_init(&common);
    assign_view_common(&common, t);
    entry->key = id;
    a.n_common = 1;
    a.common = &entry;
    sw_buf_clear(out);
    return pb_pack(&a, out);
}

/* Most updates of a service leave its tasks' specification and labels alone. The entry then keeps
 * its id, and the nodes that have it need not get it again. */
static int revalidate(struct spec_cache *cache, struct cached_spec *e, const struct view_task *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;

    if (e->id != 0 && encode_common(t, e->id, &now) == 0 && now.len == e->bytes.len &&
        memcmp(now.data, e->bytes.data, now.len) == 0)
        return 0;
    cache->bytes -= e->bytes.len;
    e->id = ++cache->last_id;
    if (encode_common(t, e->id, &e->bytes) < 0) {
        sw_buf_fini(&e->bytes);
        e->id = 0;
        return -ENOMEM;
    }
    cache->bytes += e->bytes.len;
    return 0;
}

/* Return: a number that changes whenever the task's common part may change. It is 0 or 1 if the
 * service is gone, depending on whether the task has an origin. */
static uint64_t source_of(const struct view_task *t)
{
    return t->service != NULL ? 2 + t->service->s->meta->version : t->t->origin != NULL;
}

/* Return: borrowed until the next call; NULL without memory. */
static const struct cached_spec *common_of(struct spec_cache *cache, const struct view_task *t)
{
    uint64_t version = source_of(t);
    uint64_t key = sw_hash_u64(t->t->service) + 4 * t->t->spec_version + SW_MIN(version, 2);
    struct cached_spec *e = sw_map_get(&cache->entries, key);

    if (e == NULL) {
        if (cache->bytes > CACHE_BYTES_MAX || cache->entries.len >= CACHE_ENTRIES_MAX)
            spec_cache_clear(cache);
        e = sw_calloc(1, sizeof(*e));
        e->key = key;
        sw_map_set(&cache->entries, key, e);
    } else if (e->id != 0 && e->service == t->t->service && e->spec_version == t->t->spec_version &&
               e->source == version) {
        return e;
    }
    e->service = t->t->service;
    e->spec_version = t->t->spec_version;
    e->source = version;
    return revalidate(cache, e, t) == 0 ? e : NULL;
}

static bool node_has_common(const struct task_stream *ts, uint64_t id)
{
    for (size_t i = ts->common.n; i-- > 0;) {
        if (ts->common.v[i] == id)
            return true;
    }
    return false;
}

/* ---- marks and batches ----------------------------------------------------------------------- */

static void drop_marks(struct task_stream *ts)
{
    keys_fini(&ts->marked);
    sw_map_fini(&ts->is_marked);
}

static void end_batch(struct task_stream *ts)
{
    keys_fini(&ts->batch);
    ts->sent = 0;
}

void task_stream_reset(struct task_stream *ts)
{
    drop_marks(ts);
    end_batch(ts);
    keys_fini(&ts->common);
    ts->all = true;
}

void task_stream_mark(struct task_stream *ts, uint64_t task, size_t n_tasks)
{
    if (ts->all || sw_map_get(&ts->is_marked, task) != NULL)
        return;
    if (ts->marked.n < 2 * n_tasks + MARKED_SLACK) {
        keys_push(&ts->marked, task);
        sw_map_set(&ts->is_marked, task, ts);
        return;
    }
    drop_marks(ts);
    ts->all = true;
}

bool task_stream_is_pending(const struct task_stream *ts)
{
    return ts->all || ts->marked.n > 0 || ts->batch.n > 0;
}

static void begin_batch(struct task_stream *ts, const struct view_node *node,
                        Swarm__V1__Assignments *a)
{
    a->complete = ts->all;
    ts->all = false;
    ts->batch = ts->marked;
    ts->marked = (struct keys){ 0 };
    sw_map_fini(&ts->is_marked);
    if (!a->complete)
        return;
    node_each_task(t, node)
    {
        keys_push(&ts->batch, t->o->key);
    }
}

/* Return: the task, or NULL if the node must not have it. */
static const struct view_task *assigned(const struct task_stream_source *from, uint64_t key)
{
    const struct view_task *t = view_task(from->view, key);

    return t != NULL && t->t->node == from->node->o->key && assign_is_for_node(t->t) ? t : NULL;
}

/* ---- writing --------------------------------------------------------------------------------- */

static int write_task(struct task_stream *ts, const struct task_stream_source *from,
                      const struct view_task *t, struct sw_buf *out)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    const struct cached_spec *common = common_of(from->cache, t);
    struct assign_view own;
    Swarm__V1__AssignedTask *entry = &own.task;
    SW_CLEANUP(sw_strs_fini) struct sw_strs kept = { 0 };

    if (common == NULL)
        return -ENOMEM;
    if (!node_has_common(ts, common->id)) {
        keys_push(&ts->common, common->id);
        sw_buf_add(out, common->bytes.data, common->bytes.len);
    }
    assign_view_init(&own);
    assign_view_own(&own, t);
    entry->common = common->id;
    entry->egress_held = holds_is_held(from->view, HOLD_EGRESS);
    local_volume_kept_paths(from->view, view_task_service(t), &kept);
    entry->n_kept_paths = kept.n;
    entry->kept_paths = kept.v;
    a.n_tasks = 1;
    a.tasks = &entry;
    return pb_pack(&a, out);
}

int task_stream_write(struct task_stream *ts, const struct task_stream_source *from,
                      struct sw_buf *out, size_t limit_bytes, size_t *work)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    size_t start = pb_begin_field(out, SESSION_DOWN_ASSIGNMENTS);
    uint64_t removed[PIECE_TASKS];
    size_t n = 0;

    sweep_cache(from->cache, from->view);
    if (ts->batch.n == 0)
        begin_batch(ts, from->node, &a);
    a.removed = removed;
    for (; ts->sent < ts->batch.n && n < PIECE_TASKS && (n == 0 || out->len < limit_bytes); n++) {
        uint64_t key = ts->batch.v[ts->sent++];
        const struct view_task *t = assigned(from, key);

        if (t == NULL)
            removed[a.n_removed++] = key;
        else if (write_task(ts, from, t, out) < 0)
            return -ENOMEM;
    }
    *work += 2 * n;
    a.more = ts->sent < ts->batch.n;
    if (!a.more)
        end_batch(ts);
    a.common_gone = ts->common.v;
    a.n_common_gone = ts->common.n - SW_MIN(ts->common.n, (size_t)TASK_STREAM_COMMON_MAX);
    if (pb_pack(&a, out) < 0)
        return -ENOMEM;
    pb_end_field(out, start);
    if (a.n_common_gone > 0) {
        ts->common.n -= a.n_common_gone;
        memmove(ts->common.v, ts->common.v + a.n_common_gone, ts->common.n * sizeof(uint64_t));
    }
    return sw_buf_failed(out) ? -ENOMEM : 0;
}

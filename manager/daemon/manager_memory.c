/* SPDX-License-Identifier: Apache-2.0
 * manager_memory.c - keep one copy of the stored files in memory, and none of deleted ones.
 *
 * The Raft log has their content until the next snapshot, and the allocator keeps free memory that lies
 * between other objects. */
#include "common/base/alloc.h"
#include "manager/daemon/manager_priv.h"
#include "manager/view/resource/resource.h"

constexpr size_t LARGE_UPLOAD_BYTES = 8 << 20;
constexpr size_t TRIM_BYTES = 4 << 20;
constexpr uint64_t TRIM_MS = 1000;

static size_t content_bytes(enum view_kind kind, const void *msg)
{
    if (kind == VIEW_RESOURCE)
        return ((const Swarm__V1__Resource *)msg)->payload.len;
    if (kind == VIEW_SECRET)
        return ((const Swarm__V1__Secret *)msg)->spec->data.len;
    return kind == VIEW_CONFIG ? ((const Swarm__V1__Config *)msg)->spec->data.len : 0;
}

static void trim(void *arg)
{
    struct manager *m = arg;

    if (m->consensus != NULL && consensus_is_taking_snapshot(m->consensus)) {
        sw_timer_start(&m->trim_timer, TRIM_MS);
        return;
    }
    m->deleted_bytes = 0;
    sw_heap_trim();
}

static void trim_soon(struct manager *m)
{
    sw_timer_fini(&m->trim_timer);
    sw_timer_init(&m->trim_timer, m->loop, trim, m);
    sw_timer_start(&m->trim_timer, TRIM_MS);
}

static void on_snapshot(void *arg, int status, uint64_t, int)
{
    struct manager *m = arg;

    if (status == 0 && !m->stopping)
        trim_soon(m);
}

/* An upload ends with the commit of its deploy, which every manager sees. The entries that apply the deploy then
 * start the snapshot. */
static void note_upload(struct manager *m, const Swarm__V1__Resource *written)
{
    struct sw_err ignored; /* then the log has the chunks until the next snapshot is due */

    if (written->type == RESOURCE_STACK_CHUNK)
        m->uploaded_bytes += written->payload.len;
    if (written->type != RESOURCE_STACK || m->uploaded_bytes < LARGE_UPLOAD_BYTES)
        return;
    m->uploaded_bytes = 0;
    (void)consensus_snapshot_now(m->consensus, on_snapshot, m, &ignored);
}

void manager_memory_on_change(struct manager *m, const struct view_change *c)
{
    const size_t bytes = c->after == NULL ? content_bytes(c->kind, c->before) : 0;
    const bool is_due = m->deleted_bytes >= TRIM_BYTES;

    if (m->consensus == NULL || m->stopping)
        return;
    consensus_note_deleted(m->consensus, bytes);
    m->deleted_bytes += bytes;
    if (!is_due && m->deleted_bytes >= TRIM_BYTES)
        trim_soon(m);
    if (c->kind == VIEW_RESOURCE && c->after != nullptr)
        note_upload(m, c->after);
}

/* SPDX-License-Identifier: Apache-2.0
 * manager_memory.c - give the memory of deleted files back to the kernel.
 *
 * The Raft log has their content until the next snapshot, and the allocator keeps free memory that lies
 * between other objects. */
#include "common/base/alloc.h"
#include "manager/daemon/manager_priv.h"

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

void manager_memory_on_change(struct manager *m, const struct view_change *c)
{
    const size_t bytes = c->after == NULL ? content_bytes(c->kind, c->before) : 0;
    const bool is_due = m->deleted_bytes >= TRIM_BYTES;

    if (m->consensus == NULL || m->stopping)
        return;
    consensus_note_deleted(m->consensus, bytes);
    m->deleted_bytes += bytes;
    if (is_due || m->deleted_bytes < TRIM_BYTES)
        return;
    sw_timer_fini(&m->trim_timer);
    sw_timer_init(&m->trim_timer, m->loop, trim, m);
    sw_timer_start(&m->trim_timer, TRIM_MS);
}

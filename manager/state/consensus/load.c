/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/consensus/load.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/consensus/core.h"

void cons_stored_fini(struct cons_stored *s)
{
    const void *batch = NULL;

    for (size_t i = 0; i < s->n; i++) {
        struct raft_entry *e = &s->entries[i];

        if (e->batch == NULL)
            raft_free(e->buf.base);
        else if (e->batch != batch)
            raft_free(e->batch);
        batch = e->batch;
    }
    raft_free(s->entries);
    if (s->snapshot != NULL) {
        raft_configuration_close(&s->snapshot->configuration);
        raft_free(s->snapshot->bufs[0].base);
        raft_free(s->snapshot->bufs);
        raft_free(s->snapshot);
    }
    *s = (struct cons_stored){ 0 };
}

/* Loaded entries lie in a buffer as large as their segment's file, 8 MB and mostly empty, which
 * stays as long as one of them. Copied they take what they are. */
static int unbatch(struct raft_entry *entries, size_t n)
{
    size_t i = 0;

    while (i < n) {
        void *batch = entries[i].batch;
        size_t end = i;

        while (batch != NULL && end < n && entries[end].batch == batch)
            end++;
        for (size_t k = i; k < end; k++) {
            void *copy = raft_malloc(entries[k].buf.len);

            if (copy == NULL) {
                for (size_t undo = i; undo < k; undo++)
                    raft_free(entries[undo].buf.base);
                return RAFT_NOMEM; /* the batch is still there to be freed */
            }
            memcpy(copy, entries[k].buf.base, entries[k].buf.len);
            entries[k].buf.base = copy;
        }
        for (size_t k = i; k < end; k++)
            entries[k].batch = NULL;
        raft_free(batch);
        i = SW_MAX(end, i + 1);
    }
    return 0;
}

/* Any thread: the disk half's load() uses only blocking system calls. */
static void read_disk(struct consensus *c)
{
    struct cons_load *l = &c->load;
    struct cons_stored s = { 0 };

    l->has_read = true;
    l->code =
        c->disk->load(c->disk, &s.term, &s.voted_for, &s.snapshot, &s.start, &s.entries, &s.n);
    if (l->code != 0)
        return;
    l->stored = s;
    l->code = unbatch(s.entries, s.n);
#ifdef __GLIBC__
    sw_heap_trim(); /* release the log segments that were loaded, 8 MB each */
#endif
}

int cons_load_take(struct consensus *c, struct cons_stored *out)
{
    if (!c->load.has_read)
        read_disk(c);
    if (c->load.code != 0)
        return c->load.code;
    *out = c->load.stored;
    c->load.stored = (struct cons_stored){ 0 };
    return 0;
}

static void load_work(struct cons_job *job)
{
    struct consensus *c = sw_container_of(job, struct consensus, load.job);

    read_disk(c);
    if (c->load.code == 0 && c->load.stored.snapshot != NULL && c->o.fsm.load != NULL)
        cons_snap_load(c, c->load.stored.snapshot->bufs);
}

static void load_done(struct cons_job *job)
{
    struct consensus *c = sw_container_of(job, struct consensus, load.job);

    c->load.busy = false;
    cons_kick(c);
}

bool cons_load_start(struct consensus *c)
{
    c->load.busy = true;
    if (cons_job_start(c, &c->load.job, load_work, load_done))
        return true;
    c->load.busy = false;
    return false;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/batch.h"

#include <assert.h>

#include "manager/volume/record.h"
#include "proto/pb.h"

const Swarm__V1__Volume *volume_batch_get(const struct volume_batch *b, const char *name)
{
    const Swarm__V1__Volume *edited = sw_strmap_get(&b->by_name, name);

    return edited != NULL ? edited : volume_record(b->view, name);
}

static Swarm__V1__Volume *record_new(const char *name)
{
    Swarm__V1__Volume *record = pb_new(&swarm__v1__volume__descriptor);
    char object[VOLUME_OBJECT_NAME_BYTES];

    volume_object_name(name, object);
    record->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&record->annotations->name, object);
    pb_set_string(&record->name, name);
    return record;
}

Swarm__V1__Volume *volume_batch_edit(struct volume_batch *b, const char *name)
{
    Swarm__V1__Volume *record = sw_strmap_get(&b->by_name, name);
    const Swarm__V1__Volume *stored;

    if (record != NULL)
        return record;
    stored = volume_record(b->view, name);
    record = stored != NULL ? pb_clone(stored) : record_new(name);
    pb_add(&b->n_records, &b->records, record);
    sw_strmap_set(&b->by_name, record->name, record);
    return record;
}

uint64_t volume_batch_random(const struct volume_batch *b)
{
    return b->txn != NULL ? txn_random_u64(b->txn) | 1 : 1;
}

/* Return: true if b->txn now owns @record. */
static bool submit(const struct volume_batch *b, Swarm__V1__Volume *record)
{
    const Swarm__V1__Volume *stored = volume_record(b->view, record->name);

    if (record->n_copies + record->n_image_volumes == 0) {
        if (stored != NULL)
            txn_delete(b->txn, VIEW_VOLUME, stored);
        return false;
    }
    if (stored != NULL && pb_equal(stored, record))
        return false;
    /* Invariant 1. A record that is inconsistent already is no mistake of this step. */
    assert(volume_record_is_consistent(record) || !volume_record_is_consistent(stored));
    if (stored == NULL)
        (void)txn_create(b->txn, VIEW_VOLUME, record);
    else
        txn_update(b->txn, VIEW_VOLUME, record);
    return true;
}

static bool is_pinned(const struct volume_batch *b, const Swarm__V1__Volume *record)
{
    return sw_strmap_get(&b->pinned, record->name) != NULL;
}

void volume_batch_pin(struct volume_batch *b, const char *name)
{
    Swarm__V1__Volume *record = sw_strmap_get(&b->by_name, name);

    if (record != NULL && record->n_copies > 0 && !is_pinned(b, record) && submit(b, record))
        sw_strmap_set(&b->pinned, record->name, record);
}

void volume_batch_write(struct volume_batch *b, bool separately)
{
    for (size_t i = 0; i < b->n_records; i++) {
        if (is_pinned(b, b->records[i]) || submit(b, b->records[i]))
            b->records[i] = NULL;
        if (separately)
            txn_mark(b->txn);
    }
    volume_batch_fini(b);
}

void volume_batch_consume_key(const struct view *v, struct txn *x)
{
    static const char name[] = ".placeholder"; /* not a valid name for a volume */

    if (volume_record(v, name) == NULL)
        (void)txn_create(x, VIEW_VOLUME, record_new(name));
}

void volume_batch_fini(struct volume_batch *b)
{
    while (b->n_records > 0) {
        Swarm__V1__Volume *record = b->records[--b->n_records];

        if (record != NULL && !is_pinned(b, record))
            pb_free(record);
    }
    sw_map_fini(&b->pinned);
    sw_free(sw_steal(b->records));
    sw_map_fini(&b->by_name);
}

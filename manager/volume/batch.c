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

/* Rules 4 and 6. @stored may be NULL. One that is inconsistent already is no mistake of this step. */
static void assert_record_follows(const Swarm__V1__Volume *stored, const Swarm__V1__Volume *next)
{
    assert(stored == NULL || next->epoch >= stored->epoch);
    assert(volume_record_is_consistent(next) || !volume_record_is_consistent(stored));
}

void volume_batch_write(struct volume_batch *b, struct txn *x, bool separately)
{
    for (size_t i = 0; i < b->n_records; i++) {
        const Swarm__V1__Volume *stored = volume_record(b->view, b->records[i]->name);

        if (b->records[i]->n_copies == 0) {
            if (stored != NULL)
                txn_delete(x, VIEW_VOLUME, stored);
        } else if (stored == NULL) {
            assert_record_follows(NULL, b->records[i]);
            (void)txn_create(x, VIEW_VOLUME, sw_steal(b->records[i]));
        } else if (!pb_equal(stored, b->records[i])) {
            assert_record_follows(stored, b->records[i]);
            txn_update(x, VIEW_VOLUME, sw_steal(b->records[i]));
        }
        if (separately)
            txn_mark(x);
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
    while (b->n_records > 0)
        pb_free(b->records[--b->n_records]);
    sw_free(sw_steal(b->records));
    sw_map_fini(&b->by_name);
}

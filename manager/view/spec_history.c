/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/spec_history.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "proto/pb.h"

static Swarm__V1__SpecHistoryEntry *newest(const Swarm__V1__Service *s)
{
    return s->n_spec_history > 0 ? s->spec_history[s->n_spec_history - 1] : NULL;
}

/* Return: NULL if the entry is malformed. It has at most SPEC_HISTORY_BYTES. */
static Swarm__V1__ServiceSpec *decode(const Swarm__V1__SpecHistoryEntry *e)
{
    Swarm__V1__ServiceSpec *spec = NULL;
    struct sw_err ignored;

    if (pb_unpack_exact(&swarm__v1__service_spec__descriptor, e->spec.data, e->spec.len, &spec,
                        &ignored) == -ENOMEM)
        sw_out_of_memory();
    return spec;
}

static void drop(Swarm__V1__Service *s, size_t i)
{
    pb_free(s->spec_history[i]);
    s->n_spec_history--;
    memmove(s->spec_history + i, s->spec_history + i + 1,
            (s->n_spec_history - i) * sizeof(*s->spec_history));
}

static void trim(Swarm__V1__Service *s)
{
    size_t bytes = 0;

    for (size_t i = 0; i < s->n_spec_history; i++)
        bytes += s->spec_history[i]->spec.len;
    while (s->n_spec_history > SPEC_HISTORY_ENTRIES || bytes > SPEC_HISTORY_BYTES) {
        bytes -= s->spec_history[0]->spec.len;
        drop(s, 0);
    }
}

/* A specification that exceeds the limit by itself is not stored. Its entry exists only while it is
 * the current one. */
static void append(Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *spec,
                   const Swarm__V1__SpecChange *change)
{
    Swarm__V1__SpecHistoryEntry *e = pb_new(&swarm__v1__spec_history_entry__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    const Swarm__V1__SpecHistoryEntry *last = newest(s);
    Swarm__V1__ServiceSpec stored = *spec;

    stored.registry_auth = NULL;
    if (pb_pack(&stored, &bytes) < 0)
        sw_out_of_memory();
    e->number = last != NULL ? last->number + 1 : 1;
    e->change = pb_clone(change);
    if (bytes.len <= SPEC_HISTORY_BYTES)
        pb_set_bytes(&e->spec, bytes.data, bytes.len);
    if (last != NULL && (last->spec.len == 0 || (last->change->action == SPEC_ACTION(SCALE) &&
                                                 change->action == SPEC_ACTION(SCALE))))
        drop(s, s->n_spec_history - 1);
    pb_add(&s->n_spec_history, &s->spec_history, e);
    trim(s);
}

static void append_unrecorded(Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *spec,
                              uint64_t spec_version)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;

    if (spec_version == 1) {
        change.action = SPEC_ACTION(CREATE);
        change.time_ns = s->meta->created_ns;
        change.author = s->created_by;
    }
    append(s, spec, &change);
}

/* Makes the history of @s end with the specification of @from. The number of replicas is not
 * compared, because the autoscaler changes it without an entry. */
static void complete_from(Swarm__V1__Service *s, const Swarm__V1__Service *from)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *last = NULL;

    if (newest(s) != NULL) {
        if (newest(s)->spec.len == 0)
            return;
        last = decode(newest(s));
        if (spec_same_but_replicas(last, from->spec))
            return;
    }
    if (from->previous_spec != NULL && !spec_same_but_replicas(last, from->previous_spec))
        append_unrecorded(s, from->previous_spec, from->previous_spec_version);
    append_unrecorded(s, from->spec, from->spec_version);
}

void spec_history_complete(Swarm__V1__Service *s)
{
    complete_from(s, s);
}

/* Return: the number of the newest entry that has @spec, or 0. */
static uint64_t number_of(const Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = s->n_spec_history; i-- > 0;) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *has = decode(s->spec_history[i]);

        if (has != NULL && mode_replicas(has) == mode_replicas(spec) &&
            spec_same_but_replicas(has, spec))
            return s->spec_history[i]->number;
    }
    return 0;
}

void spec_history_record(Swarm__V1__Service *edit, const Swarm__V1__Service *was,
                         const Swarm__V1__SpecChange *change)
{
    Swarm__V1__SpecChange recorded = *change;
    bool rollback = change->action == SPEC_ACTION(ROLLBACK) ||
                    change->action == SPEC_ACTION(AUTOMATIC_ROLLBACK);

    complete_from(edit, was);
    if (change->action == SPEC_ACTION(UPDATE) && spec_same_but_replicas(was->spec, edit->spec)) {
        if (mode_replicas(was->spec) == mode_replicas(edit->spec))
            return;
        recorded.action = SPEC_ACTION(SCALE);
    }
    if (rollback && recorded.restored == 0)
        recorded.restored = number_of(edit, edit->spec);
    append(edit, edit->spec, &recorded);
}

Swarm__V1__ServiceSpec *spec_history_spec(const Swarm__V1__Service *s, size_t i)
{
    return s->spec_history[i]->spec.len > 0 ? decode(s->spec_history[i]) : pb_clone(s->spec);
}

const Swarm__V1__SpecHistoryEntry *spec_history_origin(const Swarm__V1__Service *s, uint64_t at_ns)
{
    uint64_t number = UINT64_MAX;

    for (size_t i = s->n_spec_history; i-- > 0;) {
        const Swarm__V1__SpecChange *c = s->spec_history[i]->change;

        if (c == NULL || c->time_ns > at_ns || s->spec_history[i]->number > number)
            continue;
        if (c->action <= SPEC_ACTION(UPDATE))
            return s->spec_history[i];
        if (c->restored != 0)
            number = c->restored;
    }
    return NULL;
}

int spec_history_find(const Swarm__V1__Service *s, uint64_t number, Swarm__V1__ServiceSpec **out,
                      struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *copy = pb_clone(s);

    spec_history_complete(copy);
    for (size_t i = 0; i < copy->n_spec_history; i++) {
        Swarm__V1__ServiceSpec *spec;

        if (copy->spec_history[i]->number != number)
            continue;
        if (i + 1 == copy->n_spec_history)
            return sw_err_set(err, SW_E_CONFLICT, "service %s is already at version %" PRIu64,
                              s->spec->annotations->name, number);
        spec = decode(copy->spec_history[i]);
        if (spec == NULL)
            return sw_err_set(err, SW_E_CORRUPT, "version %" PRIu64 " cannot be decoded", number);
        *out = spec;
        return 0;
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "the history of service %s has no version %" PRIu64,
                      s->spec->annotations->name, number);
}

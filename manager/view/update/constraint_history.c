/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/update/constraint_history.h"

#include <string.h>

#include "manager/view/spec_history.h"
#include "manager/view/view.h"
#include "proto/pb.h"

static const char *constraint_at(const Swarm__V1__ServiceSpec *spec, size_t i)
{
    const Swarm__V1__Placement *p =
        spec != NULL && spec->task != NULL ? spec->task->placement : NULL;

    return p != NULL && i < p->n_constraints ? p->constraints[i] : NULL;
}

/* FNV-1a without blanks. The result is stored, so the function must not change. */
static uint64_t hash_of(const char *constraint)
{
    uint64_t hash = 0xcbf29ce484222325;

    for (const char *c = constraint; *c != '\0'; c++) {
        if (*c != ' ')
            hash = (hash ^ (unsigned char)*c) * 0x100000001b3;
    }
    return hash;
}

static void add_hashes(struct sw_map *set, const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; constraint_at(spec, i) != NULL; i++)
        sw_map_set(set, hash_of(constraint_at(spec, i)), set);
}

static bool has_other(const Swarm__V1__ServiceSpec *spec, const struct sw_map *set)
{
    for (size_t i = 0; constraint_at(spec, i) != NULL; i++) {
        if (sw_map_get(set, hash_of(constraint_at(spec, i))) == NULL)
            return true;
    }
    return false;
}

static void add_former_hashes(struct sw_map *set, const Swarm__V1__Service *s)
{
    for (size_t i = 0; i < s->n_former_constraints; i++)
        sw_map_set(set, s->former_constraints[i], set);
    /* Releases before 1.7 did not maintain that list. */
    add_hashes(set, s->previous_spec);
    for (size_t i = 0; i < s->n_spec_history; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = spec_history_spec(s, i);

        add_hashes(set, spec);
    }
}

bool constraint_history_adds_new(const Swarm__V1__Service *was, const Swarm__V1__ServiceSpec *next)
{
    SW_CLEANUP(sw_map_fini) struct sw_map present = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map former = { 0 };

    add_hashes(&present, was->spec);
    if (!has_other(next, &present))
        return false;
    if (view_label(next->annotations, "com.docker.stack.namespace") != NULL)
        add_former_hashes(&former, was);
    for (size_t i = 0; constraint_at(next, i) != NULL; i++) {
        uint64_t hash = hash_of(constraint_at(next, i));

        if (sw_map_get(&present, hash) == NULL && sw_map_get(&former, hash) != NULL)
            return false;
    }
    return true;
}

static void remember(Swarm__V1__Service *s, uint64_t hash)
{
    for (size_t i = 0; i < s->n_former_constraints; i++) {
        if (s->former_constraints[i] == hash)
            return;
    }
    if (s->n_former_constraints >= CONSTRAINT_HISTORY_MAX)
        memmove(s->former_constraints, s->former_constraints + 1,
                --s->n_former_constraints * sizeof(hash));
    s->former_constraints =
        sw_realloc(s->former_constraints, (s->n_former_constraints + 1) * sizeof(hash));
    s->former_constraints[s->n_former_constraints++] = hash;
}

void constraint_history_record(Swarm__V1__Service *edit, const Swarm__V1__Service *was,
                               bool rollback)
{
    SW_CLEANUP(sw_map_fini) struct sw_map before = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map after = { 0 };

    add_hashes(&before, was->spec);
    add_hashes(&after, edit->spec);
    if (has_other(edit->spec, &before))
        edit->constraints_restored =
            rollback || !constraint_history_adds_new(was, edit->spec) ||
            (was->constraints_restored && before.len > 0 && !has_other(was->spec, &after));
    for (size_t i = 0; constraint_at(was->spec, i) != NULL; i++) {
        uint64_t hash = hash_of(constraint_at(was->spec, i));

        if (sw_map_get(&after, hash) == NULL)
            remember(edit, hash);
    }
}

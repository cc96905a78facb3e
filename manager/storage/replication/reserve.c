/* SPDX-License-Identifier: Apache-2.0
 * reserve.c - the disk space that a node should keep beside its copies.
 *
 * The copies usually share a file system with the images, the logs and a manager's store. A node without the
 * reserve is the last choice and causes a warning, but is never refused. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define RESERVE_BYTES ((uint64_t)1 << 30)
#define RESERVE_SHARE 10 /* or this fraction of the free space, if that is more */

static uint64_t bytes_left(const struct review *w, uint64_t node)
{
    uint64_t free_bytes = replicator_reports(w->r, node)->free_bytes;

    return free_bytes - SW_MIN(free_bytes, choose_needed_bytes(w, node));
}

static uint64_t reserve_bytes(const Swarm__V1__ReplicaReports *reports)
{
    return SW_MAX(RESERVE_BYTES, reports->free_bytes / RESERVE_SHARE);
}

bool reserve_is_kept(const struct review *w, uint64_t node)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(w->r, node);

    return reports == NULL || bytes_left(w, node) >= reserve_bytes(reports);
}

uint64_t reserve_spare_bytes(const struct review *w, uint64_t node)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(w->r, node);
    const uint64_t left = reports != NULL ? bytes_left(w, node) : 0;

    return reports != NULL ? left - SW_MIN(left, reserve_bytes(reports)) : 0;
}

bool replicator_lacks_reserve(const struct replicator *r, uint64_t node)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(r, node);

    return reports != NULL && reports->free_bytes < RESERVE_BYTES;
}

static void warn_of_node(const struct review *w, uint64_t node, struct sw_strs *out)
{
    if (view_node(w->r->view, node) == NULL || reserve_is_kept(w, node))
        return;
    sw_strs_take(out, sw_asprintf("volume %s leaves only %llu MiB of free disk space on %s, and "
                                  "a node whose disk is full cannot start tasks",
                                  w->volume->name, (unsigned long long)(bytes_left(w, node) >> 20),
                                  view_node_name(view_node(w->r->view, node))));
}

/* Warns of as many nodes as have to take a copy although they lack the reserve. */
static void warn_of_choice(const struct review *w, const Swarm__V1__Placement *p, uint64_t primary,
                           struct sw_strs *out)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    size_t n_wanted = primary != 0 ? 1 : 2;
    uint64_t lacking[2];
    size_t n_lacking = 0;
    size_t n_keeping = 0;
    struct sw_err ignored;

    if (p != NULL && constraint_parse(p->constraints, p->n_constraints, &set, &ignored) < 0)
        return;
    view_each_node(n, w->r->view)
    {
        if (n->o->key == primary || !constraint_match(&set, n->n) ||
            choose_check(w, n->o->key, &ignored) < 0)
            continue;
        if (reserve_is_kept(w, n->o->key))
            n_keeping++;
        else if (n_lacking < SW_ARRAY_LEN(lacking))
            lacking[n_lacking++] = n->o->key;
    }
    for (size_t i = 0; i < n_lacking && n_keeping + i < n_wanted; i++)
        warn_of_node(w, lacking[i], out);
}

void replicator_warn_of_reserve(struct replicator *r, const char *name, uint64_t size_bytes,
                                const Swarm__V1__Placement *placement, struct sw_strs *out)
{
    const Swarm__V1__ReplicatedVolume *stored = replicated_volume_find(r->view, name);
    const struct view_node *holder = replicated_volume_namesake(r->view, name, 0);
    SW_CLEANUP(sw_free_ptr)
    struct tracked_volume *volume = sw_calloc(1, sizeof(*volume) + strlen(name) + 1);
    SW_CLEANUP(review_fini) struct review w = { .r = r, .volume = volume };
    uint64_t primary;

    strcpy(volume->name, name);
    w.record = stored != NULL ? pb_clone(stored) : review_new_record(r->view, 0, NULL, 0);
    if (size_bytes != 0) {
        w.record->size_bytes = size_bytes;
        w.record->grows = false;
    }
    primary = w.record->config->primary;
    if (primary == 0 && holder != NULL)
        primary = holder->o->key;
    warn_of_node(&w, primary, out);
    if (w.record->config->primary != 0)
        warn_of_node(&w, w.record->config->standby, out);
    else
        warn_of_choice(&w, placement, primary, out);
}

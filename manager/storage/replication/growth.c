/* SPDX-License-Identifier: Apache-2.0
 * growth.c - the size of a volume for which no user has stated one.
 *
 * A volume cannot shrink, and its disks also hold images and other volumes. So it starts with a part of what
 * they can spare, and grows while much of it is still free: a resize takes seconds, and writes continue. */
#include "manager/storage/replication/loop.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

#define FIRST_SHARE     8 /* of the spare disk space, so that all volumes of a stack get a part */
#define FIRST_MAX_BYTES ((uint64_t)4 << 30)
#define MARGIN_BYTES    ((uint64_t)8 << 30)

uint64_t growth_least_bytes(const Swarm__V1__ReplicatedVolume *record)
{
    return record->grows && record->config->primary == 0 && !record->from_local
               ? REPLICA_EMPTY_BYTES
               : record->size_bytes;
}

bool growth_has_room(const struct review *w, uint64_t node)
{
    return reserve_spare_bytes(w, node) >= 2 * REPLICATED_DEFAULT_BYTES;
}

void growth_set_first_size(struct review *w, uint64_t primary, uint64_t standby)
{
    const uint64_t other = standby != 0 ? standby : primary;
    const uint64_t spare = SW_MIN(reserve_spare_bytes(w, primary), reserve_spare_bytes(w, other));
    const uint64_t share = SW_MIN(spare / FIRST_SHARE, FIRST_MAX_BYTES) / REPLICA_MIB * REPLICA_MIB;
    const uint64_t wanted = growth_has_room(w, primary) && growth_has_room(w, other)
                                ? SW_MIN(w->record->size_bytes, REPLICATED_DEFAULT_BYTES)
                                : 0;

    if (w->record->grows)
        w->record->size_bytes = SW_MAX(growth_least_bytes(w->record), SW_MAX(share, wanted));
}

/* Return: @used and the space that should be free beside it. */
static uint64_t with_margin(uint64_t used)
{
    return used + SW_MIN(used, SW_MAX(MARGIN_BYTES, used / 4));
}

/* A standby that is down grows when it returns, or is replaced. */
static uint64_t node_with_less_room(const struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    return in->standby != NULL && !in->standby_down &&
                   reserve_spare_bytes(w, c->standby) < reserve_spare_bytes(w, c->primary)
               ? c->standby
               : c->primary;
}

/* Return: how much the mounted volume of @copy should grow now; at most @spare. */
static uint64_t increase(struct review *w, const Swarm__V1__ReplicaReport *copy, uint64_t spare)
{
    const uint64_t size = w->record->size_bytes;
    const uint64_t used = SW_MIN(replica_used_bytes(copy), copy->total_bytes);
    const uint64_t for_import[] = { copy->needed_bytes + used, copy->needed_bytes };

    /* An import can replace the present files in place. It gets nothing unless that is enough. */
    for (size_t i = 0; copy->needed_bytes != 0 && i < SW_ARRAY_LEN(for_import); i++) {
        if (for_import[i] > size && for_import[i] - size <= spare)
            return for_import[i] - size;
    }
    if (with_margin(used) <= copy->total_bytes)
        return 0;
    /* A resynchronization gets half of the margin to end by itself. */
    if (w->record->config->state == REPLICA_STATE(SYNCING) &&
        (used + with_margin(used)) / 2 <= copy->total_bytes)
        return 0;
    w->unsettled = true; /* a change of the free disk space does not queue the volume */
    /* On a disk that is getting full, the remaining space goes to the volumes that need it first. */
    if (copy->total_bytes - used >= spare)
        return 0;
    return SW_MIN(SW_MAX(with_margin(with_margin(used)) - copy->total_bytes, REPLICA_EMPTY_BYTES),
                  spare > REPLICA_EMPTY_BYTES ? spare / 2 : spare);
}

/* Images grow neither during the creation nor during a resynchronization, so these start again. */
static void set_size(struct review *w, struct replica_input *in, uint64_t bytes)
{
    const Swarm__V1__ReplicaConfig__State state = w->record->config->state;

    w->record->size_bytes =
        SW_MIN((bytes + REPLICA_MIB - 1) / REPLICA_MIB * REPLICA_MIB, REPLICATED_MAX_BYTES);
    w->r->placed = true;
    if (state == REPLICA_STATE(CREATING) || state == REPLICA_STATE(SYNCING)) {
        in->timed_out = true;
        w->volume->pair_attempts = 0;
        w->volume->pair_after_ns = 0;
    }
}

void growth_plan(struct review *w, struct replica_input *in)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaConfig__State state = record->config->state;
    const Swarm__V1__ReplicaReport *copy = in->primary;
    uint64_t bytes = 0;

    if (!record->grows || copy == NULL || in->primary_down ||
        record->size_bytes == REPLICATED_MAX_BYTES)
        return;
    if (state == REPLICA_STATE(CREATING) && copy->needed_bytes > record->size_bytes)
        set_size(w, in, copy->needed_bytes); /* the node has measured the files of a conversion */
    if (state <= REPLICA_STATE(CREATING) || copy->total_bytes == 0 || record->to_local != 0)
        return;
    if (copy->file_system_bytes >= record->size_bytes)
        bytes = increase(w, copy, reserve_spare_bytes(w, node_with_less_room(w, in)));
    if (bytes != 0)
        set_size(w, in, record->size_bytes + bytes);
    in->may_pair &= copy->file_system_bytes >= record->size_bytes || copy->error[0] != '\0';
}

void growth_describe(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    struct replica_input in = review_reports(w);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    uint64_t node;

    if (!record->grows || in.primary == NULL)
        return;
    in.standby_down = !choose_is_ready(w->r->view, record->config->standby);
    node = node_with_less_room(w, &in);
    if (record->nearly_full_ns != 0 && in.primary->file_system_bytes < record->size_bytes) {
        const bool on_standby = in.standby != NULL && in.primary->error[0] == '\0';
        const char *error = (on_standby ? in.standby : in.primary)->error;

        if (error[0] != '\0')
            sw_buf_printf(&text, "it cannot grow on %s: %s",
                          on_standby ? record->standby_hostname : record->primary_hostname, error);
    } else if (record->nearly_full_ns != 0 && record->size_bytes < REPLICATED_MAX_BYTES) {
        sw_buf_printf(&text, "it cannot grow until you free disk space on %s",
                      node == record->config->primary ? record->primary_hostname
                                                      : record->standby_hostname);
    }
    pb_set_string(&record->growth_error, sw_buf_str(&text));
}

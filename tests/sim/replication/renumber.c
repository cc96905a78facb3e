/* SPDX-License-Identifier: Apache-2.0
 * renumber.c - gives one form to states that differ only in the names of their epochs, generation
 * identifiers and versions of blocks. That makes the number of states finite. */
#include "common/base/macro.h"
#include "tests/sim/replication/state.h"

#define EPOCH_MAX 63 /* the highest bit of a uint64_t */

static size_t add_epochs(uint32_t **all, size_t n, struct packed_config *c)
{
    if (c->epoch == 0)
        return n;
    all[n++] = &c->epoch;
    all[n++] = &c->pairing;
    all[n++] = &c->recreate;
    all[n++] = &c->min_paired;
    all[n++] = &c->min_closed;
    all[n++] = &c->basis;
    all[n++] = &c->verify;
    all[n++] = &c->keep;
    return n;
}

/* Epochs are only compared, so each is replaced by its rank. */
static void renumber_epochs(struct state *s)
{
    uint32_t *all[sizeof(*s) / sizeof(uint32_t)];
    size_t n = add_epochs(all, add_epochs(all, 0, &s->config), &s->backup);
    uint8_t rank[EPOCH_MAX + 1];
    uint64_t used = 1;

    for (struct drbd_files *f = s->drbd.files; f < s->drbd.files + DRBD_DISKS; f++) {
        n = add_epochs(all, n, &f->accepted);
        all[n++] = &f->created;
        all[n++] = &f->paired;
        all[n++] = &f->closed;
        all[n++] = &f->kept;
    }
    for (int i = 0; i < DRBD_NODES; i++) {
        n = add_epochs(all, n, &s->agents[i].order);
        n = add_epochs(all, n, &s->agents[i].report.accepted);
        all[n++] = &s->drbd.kernel[i].connection;
        all[n++] = &s->drbd.kernel[i].verify;
        all[n++] = &s->drbd.kernel[i].examined;
        all[n++] = &s->agents[i].report.paired;
        all[n++] = &s->agents[i].report.closed;
        all[n++] = &s->agents[i].report.verified;
        all[n++] = &s->agents[i].set_back_pairing;
        all[n++] = &s->agents[i].paired;
        all[n++] = &s->agents[i].connection;
    }
    if (s->drbd.with_memory) {
        all[n++] = &s->drbd.kernel[DRBD_NODES].connection;
        all[n++] = &s->drbd.kernel[DRBD_NODES].verify;
        all[n++] = &s->drbd.kernel[DRBD_NODES].examined;
    }
    s->config.epoch = SW_MIN(s->config.epoch, (uint32_t)EPOCH_MAX);
    for (size_t i = 0; i < n; i++)
        used |= (uint64_t)1 << *all[i];
    /* The one exception: the leader takes the epoch before this one as `basis`. */
    if (s->config.recreate != 0 && s->config.state == SWARM__V1__REPLICA_CONFIG__STATE__SINGLE)
        used |= (uint64_t)1 << (s->config.recreate - 1);
    if ((used & (used + 1)) == 0)
        return;
    for (uint8_t next = 0; used != 0; used &= used - 1)
        rank[__builtin_ctzll(used)] = next++;
    for (size_t i = 0; i < n; i++)
        *all[i] = rank[*all[i]];
}

struct uuid_names {
    uint8_t of[64];
    uint8_t n;
};

static void renumber_uuid(struct uuid_names *names, uint16_t *id)
{
    uint8_t *name = &names->of[UUID_RANDOM_PART(*id)];

    if (UUID_RANDOM_PART(*id) == 0)
        return;
    if (*name == 0)
        *name = ++names->n;
    *id = (uint16_t)(*name << 8 | (*id & 0xff));
}

/* They are numbered in the order of their first occurrence. */
static void renumber_uuids(struct state *s)
{
    struct uuid_names names = { 0 };

    for (struct drbd_files *f = s->drbd.files; f < s->drbd.files + DRBD_DISKS; f++) {
        renumber_uuid(&names, &f->uuids.current);
        renumber_uuid(&names, &f->uuids.bitmap);
        renumber_uuid(&names, &f->uuids.history[0]);
        renumber_uuid(&names, &f->uuids.history[1]);
    }
    for (int i = 0; i < DRBD_NODES; i++) {
        renumber_uuid(&names, &s->agents[i].report.generation);
        renumber_uuid(&names, &s->agents[i].report.parent);
    }
}

/* An older version is named after the first disk that has it. */
static void renumber_versions(struct drbd *d, int block)
{
    uint8_t old[DRBD_DISKS];

    for (int n = 0; n < DRBD_DISKS; n++)
        old[n] = d->files[n].blocks[block] & VERSION_MASK;
    for (int n = 0; n < DRBD_DISKS; n++) {
        int first = 0, count = 0;

        if (old[n] <= VERSION_LATEST)
            continue;
        for (int i = DRBD_DISKS - 1; i >= 0; i--) {
            first = old[i] == old[n] ? i : first;
            count += old[i] == old[n];
        }
        d->files[n].blocks[block] ^=
            (uint8_t)(old[n] ^ (count > 1 ? VERSION_LATEST + 1 + first : VERSION_UNIQUE));
    }
}

void state_renumber(struct state *s)
{
    renumber_epochs(s);
    renumber_uuids(s);
    for (int block = 0; block < DRBD_BLOCKS; block++)
        renumber_versions(&s->drbd, block);
}

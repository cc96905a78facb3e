/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/replication/drbd.h"

#include <string.h>

#include "common/base/macro.h"
#include "proto/replica_config.h"

#define BIT(n)       ((uint8_t)(1u << (n)))
#define ALL_BLOCKS   (BIT(DRBD_BLOCKS) - 1)
#define ACTIVITY_LOG (BIT(BLOCK_PAIRED) | BIT(BLOCK_ALWAYS))

struct packed_config config_pack(const Swarm__V1__ReplicaConfig *config)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(config);

    return (struct packed_config){
        .epoch = (uint32_t)c.epoch,
        .pairing = (uint32_t)c.pairing,
        .recreate = (uint32_t)c.recreate,
        .min_paired = (uint32_t)c.min_paired,
        .min_closed = (uint32_t)c.min_closed,
        .basis = (uint32_t)c.basis,
        .verify = (uint32_t)c.verify,
        .keep = (uint32_t)c.keep,
        .primary_kib = (uint8_t)c.primary_kib,
        .standby_kib = (uint8_t)c.standby_kib,
        .state = (uint8_t)c.state,
        .primary = (uint8_t)c.primary,
        .standby = (uint8_t)c.standby,
        .flags = (uint8_t)(c.disconnect * CONFIG_DISCONNECT |
                           c.accept_outdated * CONFIG_ACCEPT_OUTDATED |
                           c.hold_standby * CONFIG_HOLD_STANDBY | c.proven * CONFIG_PROVEN |
                           c.doubted * CONFIG_DOUBTED | c.compare * CONFIG_COMPARE |
                           c.keep_image * CONFIG_KEEP_IMAGE),
    };
}

Swarm__V1__ReplicaConfig config_unpack(const struct packed_config *p)
{
    Swarm__V1__ReplicaConfig c = SWARM__V1__REPLICA_CONFIG__INIT;

    c.epoch = p->epoch;
    c.pairing = p->pairing;
    c.recreate = p->recreate;
    c.state = p->state;
    c.primary = p->primary;
    c.standby = p->standby;
    c.disconnect = (p->flags & CONFIG_DISCONNECT) != 0;
    c.accept_outdated = (p->flags & CONFIG_ACCEPT_OUTDATED) != 0;
    c.hold_standby = (p->flags & CONFIG_HOLD_STANDBY) != 0;
    c.proof_epoch = c.epoch;
    c.proven = (p->flags & CONFIG_PROVEN) != 0;
    c.doubted = (p->flags & CONFIG_DOUBTED) != 0;
    c.compare = (p->flags & CONFIG_COMPARE) != 0;
    c.keep_image = (p->flags & CONFIG_KEEP_IMAGE) != 0;
    c.min_paired = p->min_paired;
    c.min_closed = p->min_closed;
    c.basis = p->basis;
    c.verify = p->verify;
    c.keep = p->keep;
    c.ended = p->primary_kib != 0 ? p->min_closed : 0;
    c.primary_kib = p->primary_kib;
    c.standby_kib = p->standby_kib;
    return c;
}

struct replica_facts drbd_facts(const struct drbd *d, int n)
{
    const struct drbd_files *f = &d->files[n];
    const struct drbd_kernel *k = &d->kernel[n];

    return (struct replica_facts){
        .accepted = f->accepted.epoch,
        .created = f->created,
        .paired = f->paired,
        .closed = f->closed,
        .closed_kib = f->closed_position,
        .kept = f->kept,
        .verify = k->verify,
        .examined = k->examined,
        .formatted = f->formatted,
        .connection = k->connection,
        .sealed = k->sealed,
        .image_bytes = (uint64_t)f->size_mib << 20,
        .up = k->up,
        .primary = k->primary,
        .suspended = k->suspended,
        .link = k->link,
        .disk = k->disk,
        .peer_disk = k->peer_disk,
        .verifying = k->verifying,
        .mounted = k->mounted,
        .in_use = k->in_use,
    };
}

void drbd_report(const struct drbd *d, int n, Swarm__V1__ReplicaReport *r)
{
    const struct drbd_files *f = &d->files[n];
    const struct drbd_kernel *k = &d->kernel[n];

    r->paired = f->paired;
    r->closed = f->closed;
    if (d->with_memory) {
        r->has_positions = true;
        r->carried_kib = f->closed == f->paired ? f->closed_position : f->position;
        r->closed_kib = f->closed_position;
        r->acknowledged_kib = f->closed == f->paired ? f->closed_position : 0;
    }
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__READY && k->link == REPLICA_CONNECTED) {
        r->verified = k->verifying ? 0 : k->verify;
        r->marked_blocks = (uint64_t)__builtin_popcount(f->bitmap);
    }
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__READY && !k->primary &&
        k->disk == REPLICA_DISK_UP_TO_DATE && f->paired != 0 && k->connection == f->paired)
        r->marked_blocks = (uint64_t)__builtin_popcount(f->bitmap);
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__EXAMINED) {
        r->generation = f->uuids.current;
        r->parent = f->uuids.bitmap;
        r->position_kib = f->position;
    }
}

static bool is_connected(const struct drbd_kernel *k)
{
    return k->link == REPLICA_CONNECTED && !k->broken;
}

bool drbd_is_connected(const struct drbd *d, int n)
{
    return is_connected(&d->kernel[n]);
}

/* Protocol C waits for the peer until the connection is given up. */
static bool completes_io(const struct drbd_kernel *k)
{
    return k->primary && !k->suspended && !k->broken &&
           (k->disk == REPLICA_DISK_UP_TO_DATE || k->peer_disk == REPLICA_DISK_UP_TO_DATE);
}

static void set_peer_disk(struct drbd *d, int n, enum replica_disk disk)
{
    d->kernel[n].peer_disk = (uint8_t)disk;
    if (d->kernel[n].disk == REPLICA_DISK_NONE)
        return;
    d->files[n].peer_outdated = disk == REPLICA_DISK_INCONSISTENT || disk == REPLICA_DISK_OUTDATED;
    d->files[n].crashed &= disk != REPLICA_DISK_UP_TO_DATE || d->kernel[n].disk != disk;
}

/* A disk that fails can't record that it has. A source learns the target's state when it finishes. */
static void set_disk(struct drbd *d, int n, enum replica_disk disk)
{
    struct drbd_kernel *k = &d->kernel[n];

    k->disk = (uint8_t)disk;
    if (disk != REPLICA_DISK_NONE)
        d->files[n].disk = (uint8_t)SW_MIN(disk, REPLICA_DISK_CONSISTENT);
    if (!is_connected(k))
        return;
    set_peer_disk(d, n, k->peer_disk);
    if (disk != REPLICA_DISK_UP_TO_DATE || d->kernel[k->peer].resync != RESYNC_SOURCE)
        set_peer_disk(d, k->peer, disk);
}

static uint16_t unused_uuid(const struct drbd *d)
{
    bool used[256] = { true };
    uint16_t random = 0;

    for (const struct drbd_files *f = d->files; f < d->files + DRBD_DISKS; f++) {
        used[UUID_RANDOM_PART(f->uuids.current)] = used[UUID_RANDOM_PART(f->uuids.bitmap)] = true;
        used[UUID_RANDOM_PART(f->uuids.history[0])] = true;
        used[UUID_RANDOM_PART(f->uuids.history[1])] = true;
    }
    while (used[random])
        random++;
    return (uint16_t)(random << 8);
}

/* Only a forced promotion replaces a bitmap UUID that is set. */
static void new_generation(struct drbd *d, int n, bool forced)
{
    struct uuids *u = &d->files[n].uuids;

    if (d->kernel[n].disk != REPLICA_DISK_UP_TO_DATE || (u->bitmap != 0 && !forced))
        return;
    u->bitmap = u->current;
    u->current = unused_uuid(d);
    d->kernel[n].new_generation = true;
}

/* ---- blocks ---------------------------------------------------------------------------------- */

unsigned drbd_differing(const struct drbd *d, int a, int b, unsigned ignored)
{
    unsigned bits = 0;

    for (int i = 0; i < DRBD_BLOCKS; i++) {
        const unsigned x = d->files[a].blocks[i], y = d->files[b].blocks[i];

        if (((x ^ y) & ~ignored) != 0 || (x & VERSION_MASK) == VERSION_UNIQUE)
            bits |= BIT(i);
    }
    return bits;
}

static bool has_latest(const struct drbd_files *f)
{
    for (int i = 0; i < DRBD_BLOCKS; i++) {
        if ((f->blocks[i] & VERSION_MASK) != VERSION_LATEST)
            return false;
    }
    return true;
}

bool drbd_is_complete(const struct drbd *d, int n)
{
    return d->files[n].disk != REPLICA_DISK_INCONSISTENT && has_latest(&d->files[n]);
}

static void set_version(uint8_t *contents, unsigned version)
{
    *contents = (uint8_t)((*contents & ~VERSION_MASK) | version);
}

static unsigned unused_version(const struct drbd *d, int block)
{
    unsigned used = BIT(VERSION_UNIQUE) | BIT(VERSION_LATEST);

    for (int n = 0; n < DRBD_DISKS; n++)
        used |= 1u << (d->files[n].blocks[block] & VERSION_MASK);
    return (unsigned)__builtin_ctz(~used);
}

static void replace_version(struct drbd *d, int block, unsigned old, unsigned version)
{
    for (int n = 0; n < DRBD_DISKS; n++) {
        if ((d->files[n].blocks[block] & VERSION_MASK) == old)
            set_version(&d->files[n].blocks[block], version);
    }
}

static void copy_block(struct drbd *d, int block, int from, int to)
{
    uint8_t *contents = &d->files[from].blocks[block];

    if ((*contents & VERSION_MASK) == VERSION_UNIQUE)
        set_version(contents, unused_version(d, block));
    d->files[to].blocks[block] = *contents;
}

void drbd_accept_loss(struct drbd *d, int n)
{
    for (int i = 0; i < DRBD_BLOCKS; i++) {
        const unsigned version = d->files[n].blocks[i] & VERSION_MASK;

        if (version == VERSION_LATEST)
            continue;
        replace_version(d, i, VERSION_LATEST, unused_version(d, i));
        if (version != VERSION_UNIQUE)
            replace_version(d, i, version, VERSION_LATEST);
        set_version(&d->files[n].blocks[i], VERSION_LATEST);
    }
}

/* Data has passed the connection of @n. Its attached disks get ahead of all others of that pairing. */
static void advance_position(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];
    unsigned attached = 0;
    unsigned position = 1;

    if (k->connection != d->files[n].paired)
        return;
    attached |= k->disk != REPLICA_DISK_NONE ? BIT(n) : 0;
    attached |= k->peer_disk != REPLICA_DISK_NONE ? BIT(k->peer) : 0;
    for (int i = 0; i < DRBD_DISKS; i++) {
        if (d->files[i].paired == k->connection)
            position = SW_MAX(position, d->files[i].position + (attached & BIT(i) ? 0u : 1u));
    }
    for (int i = 0; i < DRBD_NODES; i++) {
        if (attached & BIT(i))
            d->files[i].position = (uint8_t)position;
    }
}

/* Return: the node whose disk serves the primary @n. */
static int first_disk(const struct drbd *d, int n)
{
    return d->kernel[n].disk == REPLICA_DISK_UP_TO_DATE ? n : d->kernel[n].peer;
}

/* Return: true if a write to the disk of @n also reaches the peer's. */
static bool replicates(const struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];

    return k->peer_disk != REPLICA_DISK_NONE && k->peer_disk != REPLICA_DISK_OUTDATED &&
           d->kernel[k->peer].resync != RESYNC_AWAITS_UUID;
}

/* After a write of @blocks to the disk of @n. */
static void update_bitmaps(struct drbd *d, int n, unsigned blocks)
{
    const struct drbd_kernel *k = &d->kernel[n];

    if (!replicates(d, n))
        d->files[n].bitmap |= (uint8_t)blocks;
    else if (k->resync == RESYNC_SOURCE)
        d->files[n].bitmap &= (uint8_t)~blocks;
    if (k->resync == RESYNC_SOURCE)
        d->files[k->peer].bitmap = d->files[n].bitmap;
}

/* ---- the connection -------------------------------------------------------------------------- */

void drbd_break_link(struct drbd *d, int n)
{
    struct drbd_kernel *k = &d->kernel[n];

    if (is_connected(k))
        k->broken = d->kernel[k->peer].broken = true;
}

/* resource-and-stonith suspends a primary, unless it knows that the peer can't take over. */
static void end_connection(struct drbd *d, int n, enum replica_link link)
{
    struct drbd_kernel *k = &d->kernel[n];

    drbd_break_link(d, n);
    if (k->link == REPLICA_CONNECTED && k->primary && k->disk != REPLICA_DISK_NONE &&
        k->peer_disk != REPLICA_DISK_INCONSISTENT && k->peer_disk != REPLICA_DISK_OUTDATED)
        k->suspended = true;
    k->link = (uint8_t)link;
    k->broken = k->discard = k->verifying = false;
    k->resync = RESYNC_NONE;
    k->peer_disk = REPLICA_DISK_NONE;
}

/* Rules 40 and 41. Return: the source among two nodes with the same current UUID; -1: none. */
static int source_of_equals(const struct drbd *d, const int node[2])
{
    const bool crashed = d->files[node[0]].crashed || d->files[node[1]].crashed;

    for (int i = 0; i < 2; i++) {
        if (d->kernel[node[i]].suspended || (crashed && d->kernel[node[i]].primary))
            return i;
    }
    return crashed ? !d->files[node[0]].crashed : -1;
}

/* Source: the behaviour of drbd_sync_handshake(), with the default policies for a split brain.
 * Return: UUIDS_EQUAL, UUIDS_BITMAP or UUIDS_FULL if the nodes stay connected. */
static struct uuid_verdict negotiate(struct drbd *d, const int node[2])
{
    const struct drbd_kernel *k[] = { &d->kernel[node[0]], &d->kernel[node[1]] };
    struct uuids *const uuids[] = { &d->files[node[0]].uuids, &d->files[node[1]].uuids };
    const struct uuid_verdict refusal = { .relation = UUIDS_UNRELATED };
    struct uuid_verdict v = uuids_compare(uuids);

    if (v.relation == UUIDS_UNRELATED || (k[0]->primary && k[1]->primary))
        return refusal;
    if (v.relation == UUIDS_EQUAL && source_of_equals(d, node) >= 0)
        v = (struct uuid_verdict){ UUIDS_BITMAP, source_of_equals(d, node) };
    if ((k[0]->disk == REPLICA_DISK_INCONSISTENT) != (k[1]->disk == REPLICA_DISK_INCONSISTENT)) {
        v.relation =
            v.relation == UUIDS_FULL || v.relation == UUIDS_SAME_PAST ? UUIDS_FULL : UUIDS_BITMAP;
        v.source = k[0]->disk == REPLICA_DISK_INCONSISTENT;
    }
    if (v.relation >= UUIDS_SAME_PARENT && k[0]->discard != k[1]->discard)
        v = (struct uuid_verdict){ UUIDS_BITMAP, k[0]->discard };
    if (v.relation != UUIDS_EQUAL &&
        (k[v.source]->disk == REPLICA_DISK_INCONSISTENT || k[!v.source]->primary))
        return refusal;
    return v;
}

static void handshake(struct drbd *d, int a, int b)
{
    const int node[] = { SW_MIN(a, b), SW_MAX(a, b) };
    const struct uuid_verdict v = negotiate(d, node);
    const int source = node[v.source], target = node[!v.source];

    d->refused = v.relation > UUIDS_FULL;
    for (int i = 0; i < 2; i++) {
        struct drbd_kernel *k = &d->kernel[node[i]];

        k->link = d->refused ? REPLICA_STANDALONE : REPLICA_CONNECTED;
        k->discard = false;
        k->suspended &= d->refused;
    }
    for (int i = 0; i < 2 && !d->refused; i++) {
        const enum replica_disk whole = v.relation != UUIDS_EQUAL && node[i] == target
                                            ? REPLICA_DISK_OUTDATED
                                            : REPLICA_DISK_UP_TO_DATE;

        set_disk(d, node[i],
                 d->kernel[node[i]].disk == REPLICA_DISK_INCONSISTENT ? REPLICA_DISK_INCONSISTENT
                                                                      : whole);
    }
    if (d->refused || v.relation == UUIDS_EQUAL)
        return;
    d->files[source].bitmap |= v.relation == UUIDS_FULL ? ALL_BLOCKS : d->files[target].bitmap;
    d->files[target].bitmap = d->files[source].bitmap;
    uuids_begin_resync(&d->files[source].uuids, unused_uuid(d));
    d->kernel[source].resync = RESYNC_SOURCE;
    d->kernel[target].resync = RESYNC_AWAITS_UUID;
}

static void receive_sync_uuid(struct drbd *d, int n)
{
    d->files[n].uuids.current = d->files[d->kernel[n].peer].uuids.bitmap;
    d->files[n].uuids.bitmap = 0;
    d->kernel[n].resync = RESYNC_TARGET;
    set_disk(d, n, REPLICA_DISK_INCONSISTENT);
}

/* With checksums, less is sent, but the result is the same. */
static void receive_block(struct drbd *d, int n)
{
    const int source = d->kernel[n].peer;
    struct drbd_files *f = &d->files[n];

    if (f->bitmap != 0) {
        const int block = __builtin_ctz(f->bitmap);

        copy_block(d, block, source, n);
        f->bitmap &= (uint8_t)~BIT(block);
        d->files[source].bitmap &= (uint8_t)~BIT(block);
        advance_position(d, n);
    }
    if (f->bitmap != 0)
        return;
    f->uuids = d->files[source].uuids;
    uuids_end_resync(&f->uuids);
    d->kernel[n].resync = RESYNC_NONE;
    set_disk(d, n, REPLICA_DISK_UP_TO_DATE);
}

static void finish_as_source(struct drbd *d, int n)
{
    uuids_end_resync(&d->files[n].uuids);
    d->kernel[n].resync = RESYNC_NONE;
    set_peer_disk(d, n, REPLICA_DISK_UP_TO_DATE);
}

static void compare_blocks(struct drbd *d, int n)
{
    const int node[] = { n, d->kernel[n].peer };
    const unsigned differing = drbd_differing(d, n, node[1], CONTENTS_DETECTED);

    for (int i = 0; i < 2; i++) {
        struct drbd_files *f = &d->files[node[i]];

        f->bitmap |= (uint8_t)differing;
        for (int block = 0; block < DRBD_BLOCKS; block++) {
            if ((differing & BIT(block)) && (f->blocks[block] & CONTENTS_CORRUPT))
                f->blocks[block] |= CONTENTS_DETECTED;
        }
        d->kernel[node[i]].verifying = false;
    }
}

static bool can_connect(const struct drbd_kernel *k)
{
    return k->link == REPLICA_CONNECTING && !k->sealed && !k->lacks_keys &&
           k->disk != REPLICA_DISK_NONE;
}

bool drbd_progress(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];
    const struct drbd_kernel *peer = &d->kernel[k->peer];

    if (k->broken)
        end_connection(d, n, REPLICA_CONNECTING);
    else if (can_connect(k) && can_connect(peer) && peer->peer == n &&
             peer->connection == k->connection)
        handshake(d, n, k->peer);
    else if (k->resync == RESYNC_AWAITS_UUID)
        receive_sync_uuid(d, n);
    else if (k->resync == RESYNC_TARGET)
        receive_block(d, n);
    else if (k->resync == RESYNC_SOURCE && peer->resync == RESYNC_NONE)
        finish_as_source(d, n);
    else if (k->verifying)
        compare_blocks(d, n);
    else
        return false;
    return true;
}

/* ---- faults ---------------------------------------------------------------------------------- */

void drbd_fail_disk(struct drbd *d, int n)
{
    struct drbd_kernel *k = &d->kernel[n];
    struct drbd_kernel *peer = &d->kernel[k->peer];

    set_disk(d, n, REPLICA_DISK_NONE);
    if (!is_connected(k))
        return;
    k->peer_disk = peer->disk;
    k->resync = peer->resync = RESYNC_NONE;
    k->verifying = peer->verifying = false;
    if (k->primary || peer->primary)
        new_generation(d, k->peer, false);
}

/* The write that is under way has reached only the primary's disk. The activity log covers it. */
static void interrupt_write(const struct drbd_kernel *k, struct drbd_files *f)
{
    if (k->in_use && !k->suspended && k->disk == REPLICA_DISK_UP_TO_DATE && k->disk == k->peer_disk)
        f->blocks[BLOCK_PAIRED] |= CONTENTS_UNACKNOWLEDGED;
}

void drbd_cut_power(struct drbd *d, int n)
{
    interrupt_write(&d->kernel[n], &d->files[n]);
    drbd_break_link(d, n);
    d->kernel[n] = (struct drbd_kernel){ .lacks_keys = d->kernel[n].lacks_keys };
}

void drbd_snapshot(struct drbd *d, int n)
{
    for (int block = 0; block < DRBD_BLOCKS; block++)
        copy_block(d, block, n, DRBD_NODES);
    d->files[DRBD_NODES] = d->files[n];
    if (!d->with_memory)
        return;
    d->kernel[DRBD_NODES] = d->kernel[n];
    d->kernel[DRBD_NODES].broken = d->kernel[n].link == REPLICA_CONNECTED;
}

void drbd_set_back(struct drbd *d, int n)
{
    drbd_cut_power(d, n);
    d->files[n] = d->files[DRBD_NODES];
    d->files[DRBD_NODES] = (struct drbd_files){ 0 };
    d->kernel[n] = d->kernel[DRBD_NODES];
    d->kernel[DRBD_NODES] = (struct drbd_kernel){ 0 };
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void create(struct drbd_files *f, const Swarm__V1__ReplicaOrder *order, bool keep_image)
{
    const struct drbd_files old = *f;

    *f = (struct drbd_files){ .accepted = old.accepted,
                              .created = old.accepted.epoch,
                              .kept = old.kept,
                              .uuids.current = UUID_JUST_CREATED,
                              .size_mib = (uint16_t)(order->size_bytes >> 20),
                              .node = old.node,
                              .disk = REPLICA_DISK_INCONSISTENT };
    if (keep_image)
        memcpy(f->blocks, old.blocks, sizeof(f->blocks));
}

static void attach(struct drbd_files *f, struct drbd_kernel *k)
{
    f->bitmap |= f->was_primary ? ACTIVITY_LOG : 0;
    f->crashed |= f->was_primary;
    f->was_primary = false;
    *k = (struct drbd_kernel){ .up = true, .disk = f->disk, .lacks_keys = k->lacks_keys };
    if (f->disk == REPLICA_DISK_CONSISTENT && f->peer_outdated)
        k->disk = REPLICA_DISK_UP_TO_DATE;
}

static void skip_sync(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];
    const int node[] = { n, k->peer };
    const struct uuids uuids = { .current = unused_uuid(d) };

    if (!is_connected(k) || k->disk != REPLICA_DISK_INCONSISTENT || k->disk != k->peer_disk)
        return;
    for (int i = 0; i < 2; i++) {
        d->files[node[i]].uuids = uuids;
        set_disk(d, node[i], REPLICA_DISK_UP_TO_DATE);
    }
}

static void promote(struct drbd *d, int n, bool force)
{
    struct drbd_kernel *k = &d->kernel[n];
    const bool forced = force && k->disk != REPLICA_DISK_NONE && k->disk != REPLICA_DISK_UP_TO_DATE;

    if (is_connected(k) ? d->kernel[k->peer].primary : !force || k->disk == REPLICA_DISK_NONE)
        return;
    if (forced)
        set_disk(d, n, REPLICA_DISK_UP_TO_DATE);
    if (k->disk != REPLICA_DISK_UP_TO_DATE && k->peer_disk != REPLICA_DISK_UP_TO_DATE)
        return;
    k->primary = true;
    d->files[n].was_primary |= k->disk != REPLICA_DISK_NONE;
    d->files[n].peer_outdated |= !is_connected(k);
    if (k->disk != k->peer_disk)
        new_generation(d, k->disk == REPLICA_DISK_UP_TO_DATE ? n : k->peer, forced);
}

/* An orderly disconnect outdates a secondary, and its peer continues alone. */
static void down(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];

    if (is_connected(k) && k->disk == REPLICA_DISK_UP_TO_DATE && d->kernel[k->peer].primary) {
        set_disk(d, n, REPLICA_DISK_OUTDATED);
        new_generation(d, k->peer, false);
    }
    drbd_cut_power(d, n);
}

/* Until a task has written, any empty file system is the latest. */
static void format(struct drbd *d, int n)
{
    const int first = first_disk(d, n);

    d->files[n].formatted = true;
    for (int i = 0; i < DRBD_BLOCKS; i++) {
        d->files[first].blocks[i] = (uint8_t)(d->has_data ? unused_version(d, i) : VERSION_LATEST);
        if (replicates(d, first))
            copy_block(d, i, first, d->kernel[first].peer);
    }
    if (replicates(d, first))
        advance_position(d, first);
    update_bitmaps(d, first, ALL_BLOCKS);
}

static void close_pairing(const struct drbd *d, struct drbd_files *f)
{
    if (d->with_memory && f->closed != f->paired)
        f->closed_position = f->position;
    f->closed = f->paired;
}

void drbd_run(struct drbd *d, int n, const struct replica_decision *step,
              const Swarm__V1__ReplicaOrder *order, int peer)
{
    struct drbd_files *f = &d->files[n];
    struct drbd_kernel *k = &d->kernel[n];

    switch (step->step) {
    case REPLICA_ACCEPT:
        f->accepted = config_pack(order->config);
        f->node = (uint8_t)order->node;
        break;
    case REPLICA_CREATE:
        create(f, order, step->keep_image);
        break;
    case REPLICA_GROW_IMAGE:
        f->size_mib = (uint16_t)(order->size_bytes >> 20);
        break;
    case REPLICA_UP:
        if (f->size_mib < order->size_bytes >> 20)
            f->size_mib = (uint16_t)(order->size_bytes >> 20);
        attach(f, k);
        break;
    case REPLICA_OUTDATE:
        if (k->disk > REPLICA_DISK_OUTDATED && !k->primary && k->link != REPLICA_CONNECTED)
            set_disk(d, n, REPLICA_DISK_OUTDATED);
        break;
    case REPLICA_CONNECT:
        f->position = f->paired == step->paired ? f->position : 0;
        f->paired = (uint32_t)step->paired;
        k->connection = (uint32_t)step->connection;
        k->sealed = false;
        k->verify = 0;
        k->discard = step->discard;
        k->peer = (uint8_t)peer;
        k->link = REPLICA_CONNECTING;
        break;
    case REPLICA_SKIP_SYNC:
        skip_sync(d, n);
        break;
    case REPLICA_SEAL:
        k->sealed = k->link != REPLICA_STANDALONE;
        break;
    case REPLICA_DISCONNECT:
        end_connection(d, n, REPLICA_STANDALONE);
        break;
    case REPLICA_EXAMINE:
        k->examined = f->accepted.epoch;
        close_pairing(d, f);
        break;
    case REPLICA_CLOSE:
        close_pairing(d, f);
        break;
    case REPLICA_VERIFY:
        if (!is_connected(k) || k->disk != REPLICA_DISK_UP_TO_DATE || k->disk != k->peer_disk)
            break;
        k->verifying = d->kernel[k->peer].verifying = true;
        k->verify = f->accepted.verify;
        break;
    case REPLICA_STOP_VERIFY:
        d->kernel[k->peer].verifying &= !is_connected(k);
        k->verifying = false;
        k->verify = 0;
        break;
    case REPLICA_KEEP:
        f->kept = f->accepted.keep;
        break;
    case REPLICA_DISCARD:
        f->kept = 0;
        break;
    case REPLICA_RESUME:
        k->suspended = false;
        new_generation(d, n, false);
        break;
    case REPLICA_PROMOTE:
        promote(d, n, step->force);
        break;
    case REPLICA_DEMOTE:
        k->primary = k->mounted;
        f->was_primary &= k->primary || k->disk == REPLICA_DISK_NONE;
        break;
    case REPLICA_ABANDON:
        drbd_cut_power(d, n);
        break;
    case REPLICA_DOWN:
        down(d, n);
        break;
    case REPLICA_DELETE:
        *f = (struct drbd_files){ 0 };
        break;
    case REPLICA_FORMAT:
        if (completes_io(k))
            format(d, n);
        break;
    case REPLICA_MOUNT:
        k->mounted = completes_io(k);
        break;
    case REPLICA_UNMOUNT:
        k->mounted = k->in_use || k->suspended || k->broken;
        break;
    case REPLICA_WAIT:
    case REPLICA_REMOUNT:
    case REPLICA_RESIZE:
    case REPLICA_COPY_OUT:
    case REPLICA_STEPS:
        break;
    }
}

/* ---- the guarantees -------------------------------------------------------------------------- */

static unsigned blocks_to_write(const struct drbd *d, int first, int second)
{
    const struct drbd_kernel *k = &d->kernel[first];
    unsigned blocks = BIT(BLOCK_ALWAYS);

    if (k->new_generation && !(d->files[first].blocks[BLOCK_ONCE] & CONTENTS_CORRUPT) &&
        !(d->files[k->peer].blocks[BLOCK_ONCE] & CONTENTS_CORRUPT))
        blocks |= BIT(BLOCK_ONCE);
    if (second < 0)
        return blocks;
    if (d->kernel[second].disk == REPLICA_DISK_UP_TO_DATE)
        blocks |= BIT(BLOCK_PAIRED);
    /* A difference that DRBD does not know of must remain until it is checked. */
    return blocks & ~(drbd_differing(d, first, second, 0) & ~d->files[first].bitmap);
}

/* @first: a node whose disk is up to date. Its peer gets the write too, or the bitmap does. */
static void write_blocks(struct drbd *d, int first)
{
    struct drbd_kernel *k = &d->kernel[first];
    const bool both = replicates(d, first);
    const unsigned blocks = blocks_to_write(d, first, both ? k->peer : -1);
    struct drbd_files *f = &d->files[first], *peer = &d->files[k->peer];

    for (int i = 0; i < DRBD_BLOCKS; i++) {
        if (!(blocks & BIT(i)))
            continue;
        replace_version(d, i, VERSION_LATEST, unused_version(d, i));
        f->blocks[i] = VERSION_LATEST;
        if (both)
            peer->blocks[i] = VERSION_LATEST;
    }
    update_bitmaps(d, first, blocks);
    if (is_connected(k) && (both || !k->primary))
        advance_position(d, first);
    k->new_generation = false;
}

const char *drbd_write(struct drbd *d, int *copies)
{
    bool survives = d->may_lose;

    *copies = 0;
    for (int n = 0; n < DRBD_NODES; n++) {
        const struct drbd_kernel *k = &d->kernel[n];
        const int first = first_disk(d, n);

        if (!k->in_use || !completes_io(k))
            continue;
        if (*copies > 0)
            return "two nodes acknowledge writes";
        if (d->may_lose)
            drbd_accept_loss(d, first);
        if (!has_latest(&d->files[first]))
            return "a task runs on a stale or empty copy";
        d->has_data = true;
        write_blocks(d, first);
        *copies = (k->disk == REPLICA_DISK_UP_TO_DATE) + (k->peer_disk == REPLICA_DISK_UP_TO_DATE);
    }
    for (int n = 0; n < DRBD_NODES; n++)
        survives |= drbd_is_complete(d, n);
    return d->has_data && !survives ? "the last copy of an acknowledged write was destroyed" : NULL;
}

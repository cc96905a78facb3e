/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/replication/drbd.h"

#include "proto/replica_config.h"

#define BIT(n) ((uint8_t)(1u << (n)))
#define ALL    (BIT(DRBD_NODES) - 1)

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
        .state = (uint8_t)c.state,
        .primary = (uint8_t)c.primary,
        .standby = (uint8_t)c.standby,
        .flags = (uint8_t)(c.disconnect | c.accept_outdated << 1 | c.hold_standby << 2 |
                           c.proven << 3 | c.doubted << 4 | c.compare << 5 | c.keep_image << 6),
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
    c.disconnect = p->flags & 1;
    c.accept_outdated = p->flags >> 1 & 1;
    c.hold_standby = p->flags >> 2 & 1;
    c.proof_epoch = c.epoch;
    c.proven = p->flags >> 3 & 1;
    c.doubted = p->flags >> 4 & 1;
    c.compare = p->flags >> 5 & 1;
    c.keep_image = p->flags >> 6 & 1;
    c.min_paired = p->min_paired;
    c.min_closed = p->min_closed;
    c.basis = p->basis;
    c.verify = p->verify;
    c.keep = p->keep;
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
        .mounted = k->mounted,
        .in_use = k->in_use,
    };
}

void drbd_report(const struct drbd *d, int n, Swarm__V1__ReplicaReport *r)
{
    r->proves = true;
    r->paired = d->files[n].paired;
    r->closed = d->files[n].closed;
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__READY)
        r->verified = d->kernel[n].verify;
    if (r->status != SWARM__V1__REPLICA_REPORT__STATUS__EXAMINED)
        return;
    r->parent = d->files[n].ahead_of &
                        BIT(d->files[n].accepted.primary + d->files[n].accepted.standby - n - 2)
                    ? 1
                    : 0;
    r->generation = r->parent != 0 ? 2 + (uint64_t)n : 1;
}

static bool is_connected(const struct drbd_kernel *k)
{
    return k->link == REPLICA_CONNECTED && !k->broken;
}

/* Protocol C waits for the peer until the connection is given up. */
static bool completes_io(const struct drbd_kernel *k)
{
    return k->primary && !k->suspended && !k->broken &&
           (k->disk == REPLICA_DISK_UP_TO_DATE || k->peer_disk == REPLICA_DISK_UP_TO_DATE);
}

/* A disk that fails can't record that it has. */
static void set_disk(struct drbd *d, int n, enum replica_disk disk)
{
    struct drbd_kernel *k = &d->kernel[n];

    k->disk = (uint8_t)disk;
    if (disk != REPLICA_DISK_NONE)
        d->files[n].disk =
            (uint8_t)(disk == REPLICA_DISK_UP_TO_DATE ? REPLICA_DISK_CONSISTENT : disk);
    if (is_connected(k))
        d->kernel[k->peer].peer_disk = k->disk;
}

static void new_generation(struct drbd *d, int n)
{
    if (d->kernel[n].disk == REPLICA_DISK_UP_TO_DATE)
        d->files[n].ahead_of = (uint8_t)(ALL & ~BIT(n));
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
    k->broken = k->discard = false;
    k->peer_disk = REPLICA_DISK_NONE;
}

enum { EQUAL = -1, SPLIT_BRAIN = -2 };

/* Return: the index of the source, or one of the constants above. */
static int compare(const struct drbd *d, int a, int b)
{
    bool a_whole = d->kernel[a].disk != REPLICA_DISK_INCONSISTENT;
    bool b_whole = d->kernel[b].disk != REPLICA_DISK_INCONSISTENT;
    bool a_ahead = d->files[a].ahead_of & BIT(b);
    bool b_ahead = d->files[b].ahead_of & BIT(a);

    if (!a_whole || !b_whole)
        return a_whole ? a : b_whole ? b : EQUAL;
    if (a_ahead && b_ahead)
        return d->kernel[a].discard ? b : d->kernel[b].discard ? a : SPLIT_BRAIN;
    if (a_ahead || b_ahead)
        return a_ahead ? a : b;
    if (d->kernel[a].suspended != d->kernel[b].suspended)
        return d->kernel[a].suspended ? a : b;
    if (d->files[a].was_primary && !d->kernel[a].primary)
        return a;
    return d->files[b].was_primary && !d->kernel[b].primary ? b : EQUAL;
}

static void handshake(struct drbd *d, int a, int b)
{
    int source = compare(d, a, b);
    int target = source >= 0 ? a + b - source : EQUAL;
    bool refused = source == SPLIT_BRAIN || (target >= 0 && d->kernel[target].primary) ||
                   (d->kernel[a].primary && d->kernel[b].primary);
    const int both[] = { a, b };

    for (int i = 0; i < 2; i++) {
        struct drbd_kernel *k = &d->kernel[both[i]];

        k->link = refused ? REPLICA_STANDALONE : REPLICA_CONNECTED;
        k->discard = false;
        if (refused)
            continue;
        k->suspended = false;
        set_disk(d, both[i],
                 both[i] == target || k->disk == REPLICA_DISK_INCONSISTENT
                     ? REPLICA_DISK_INCONSISTENT
                     : REPLICA_DISK_UP_TO_DATE);
        d->files[both[i]].complete &= both[i] != target;
    }
}

static void finish_resync(struct drbd *d, int source, int target)
{
    for (int n = 0; n < DRBD_NODES; n++) {
        uint8_t *bits = &d->files[n].ahead_of;

        *bits = (uint8_t)((*bits & ~BIT(target)) | (*bits & BIT(source) ? BIT(target) : 0));
    }
    d->files[target].ahead_of = d->files[source].ahead_of;
    d->files[target].complete = d->files[source].complete;
    d->files[target].was_primary = false;
    d->files[source].was_primary = d->kernel[source].primary;
    set_disk(d, target, REPLICA_DISK_UP_TO_DATE);
}

static bool can_connect(const struct drbd_kernel *k)
{
    return k->link == REPLICA_CONNECTING && !k->sealed && k->disk != REPLICA_DISK_NONE;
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
    else if (k->disk == REPLICA_DISK_INCONSISTENT && k->peer_disk == REPLICA_DISK_UP_TO_DATE)
        finish_resync(d, k->peer, n);
    else
        return false;
    return true;
}

/* ---- faults ---------------------------------------------------------------------------------- */

void drbd_fail_disk(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];

    set_disk(d, n, REPLICA_DISK_NONE);
    if (is_connected(k) && (k->primary || d->kernel[k->peer].primary))
        new_generation(d, k->peer);
}

void drbd_cut_power(struct drbd *d, int n)
{
    drbd_break_link(d, n);
    d->kernel[n] = (struct drbd_kernel){ 0 };
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void promote(struct drbd *d, int n, bool force)
{
    struct drbd_kernel *k = &d->kernel[n];

    if (is_connected(k) ? d->kernel[k->peer].primary : !force || k->disk == REPLICA_DISK_NONE)
        return;
    if (force && k->disk != REPLICA_DISK_NONE)
        set_disk(d, n, REPLICA_DISK_UP_TO_DATE);
    if (k->disk != REPLICA_DISK_UP_TO_DATE && k->peer_disk != REPLICA_DISK_UP_TO_DATE)
        return;
    k->primary = true;
    d->files[n].was_primary |= k->disk != REPLICA_DISK_NONE;
    if (k->disk != k->peer_disk)
        new_generation(d, k->disk == REPLICA_DISK_UP_TO_DATE ? n : k->peer);
}

/* An orderly disconnect outdates a secondary, and its peer continues alone. */
static void down(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];

    if (is_connected(k) && k->disk == REPLICA_DISK_UP_TO_DATE && d->kernel[k->peer].primary) {
        set_disk(d, n, REPLICA_DISK_OUTDATED);
        new_generation(d, k->peer);
    }
    drbd_cut_power(d, n);
}

static void format(struct drbd *d, int n)
{
    const struct drbd_kernel *k = &d->kernel[n];

    d->files[n].formatted = true;
    d->files[n].complete = !d->has_data && k->disk == REPLICA_DISK_UP_TO_DATE;
    if (k->peer_disk == REPLICA_DISK_UP_TO_DATE)
        d->files[k->peer].complete = !d->has_data;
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
        *f = (struct drbd_files){ .accepted = f->accepted, .node = f->node, .kept = f->kept };
        f->created = f->accepted.epoch;
        f->disk = REPLICA_DISK_INCONSISTENT;
        f->size_mib = (uint16_t)(order->size_bytes >> 20);
        break;
    case REPLICA_GROW_IMAGE:
        f->size_mib = (uint16_t)(order->size_bytes >> 20);
        break;
    case REPLICA_UP:
        if (f->size_mib < order->size_bytes >> 20)
            f->size_mib = (uint16_t)(order->size_bytes >> 20);
        *k = (struct drbd_kernel){ .up = true, .disk = f->disk };
        break;
    case REPLICA_OUTDATE:
        if (k->disk > REPLICA_DISK_OUTDATED && !k->primary && k->link != REPLICA_CONNECTED)
            set_disk(d, n, REPLICA_DISK_OUTDATED);
        break;
    case REPLICA_CONNECT:
        f->paired = (uint32_t)step->paired;
        k->connection = (uint32_t)step->connection;
        k->sealed = false;
        k->verify = 0;
        k->discard = step->discard;
        k->peer = (uint8_t)peer;
        k->link = REPLICA_CONNECTING;
        break;
    case REPLICA_SKIP_SYNC:
        if (is_connected(k) && k->disk == REPLICA_DISK_INCONSISTENT && k->disk == k->peer_disk) {
            set_disk(d, n, REPLICA_DISK_UP_TO_DATE);
            set_disk(d, k->peer, REPLICA_DISK_UP_TO_DATE);
        }
        break;
    case REPLICA_SEAL:
        k->sealed = k->link != REPLICA_STANDALONE;
        break;
    case REPLICA_DISCONNECT:
        end_connection(d, n, REPLICA_STANDALONE);
        break;
    case REPLICA_EXAMINE:
        k->examined = f->accepted.epoch;
        f->closed = f->paired;
        break;
    case REPLICA_CLOSE:
        f->closed = f->paired;
        break;
    case REPLICA_VERIFY:
        k->verify = is_connected(k) ? f->accepted.verify : 0;
        break;
    case REPLICA_STOP_VERIFY:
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
        new_generation(d, n);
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
    case REPLICA_RESIZE:
    case REPLICA_COPY_OUT:
    case REPLICA_STEPS:
        break;
    }
}

/* ---- the guarantees -------------------------------------------------------------------------- */

const char *drbd_write(struct drbd *d, int *copies)
{
    bool survives = false;

    *copies = 0;
    for (int n = 0; n < DRBD_NODES; n++) {
        const struct drbd_kernel *k = &d->kernel[n];

        if (!k->in_use || !completes_io(k))
            continue;
        if (*copies > 0)
            return "two nodes acknowledge writes";
        if (!d->files[k->disk == REPLICA_DISK_UP_TO_DATE ? n : k->peer].complete)
            return "a task runs on a stale or empty copy";
        d->has_data = true;
        for (int i = 0; i < DRBD_NODES; i++) {
            bool written = i == n ? k->disk == REPLICA_DISK_UP_TO_DATE
                                  : i == k->peer && k->peer_disk == REPLICA_DISK_UP_TO_DATE;

            d->files[i].complete &= written;
            *copies += written;
        }
    }
    for (int n = 0; n < DRBD_NODES; n++)
        survives |= d->files[n].complete;
    return d->has_data && !survives ? "the last copy of an acknowledged write was destroyed" : NULL;
}

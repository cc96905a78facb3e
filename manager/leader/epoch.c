/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/epoch.h"

#include <errno.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/crypto/keys.h"
#include "common/crypto/secret.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define LIVE_MAX 2u

static bool has_key(const Swarm__V1__Node *n, uint64_t epoch)
{
    for (size_t i = 0; i < n->n_data_keys; i++) {
        if (n->data_keys[i]->epoch == epoch)
            return true;
    }
    return false;
}

static bool has_installed(const Swarm__V1__Node *n, uint64_t epoch)
{
    return n->data_epoch >= epoch;
}

/* The tasks of a disconnected node still exchange packets with the keys that it has. */
static bool carries_traffic(const Swarm__V1__Node *n)
{
    return node_is_ready(n) || node_is_disconnected(n);
}

static bool every_node(const struct view *v, bool (*is)(const Swarm__V1__Node *, uint64_t),
                       uint64_t epoch)
{
    view_each_node(n, v)
    {
        if (carries_traffic(n->n) && n->n->n_data_keys > 0 && !is(n->n, epoch))
            return false;
    }
    return true;
}

static Swarm__V1__Cluster *edit(const struct view *v, struct txn *x)
{
    return txn_edit(x, view_object(v, view_cluster(v)->meta->key));
}

/* A clock that was far ahead when @since was written must not stop everything until then. */
static bool is_over(int64_t now_ns, uint64_t since_ns, int64_t span_ns, int64_t *next_ns)
{
    int64_t age = now_ns - (int64_t)since_ns;

    *next_ns = (int64_t)since_ns + span_ns;
    return age >= span_ns || age < -span_ns;
}

static void drop_oldest(Swarm__V1__Cluster *c, size_t keep)
{
    while (c->n_epochs > keep) {
        Swarm__V1__EpochSecret *e = c->epochs[0];

        sw_wipe(e->secret.data, e->secret.len);
        pb_free(e);
        memmove(&c->epochs[0], &c->epochs[1], --c->n_epochs * sizeof(c->epochs[0]));
    }
}

void epoch_announce(Swarm__V1__Cluster *c, int64_t now_ns, const struct txn_random *rnd)
{
    Swarm__V1__EpochSecret *e = pb_new(&swarm__v1__epoch_secret__descriptor);
    uint8_t secret[SW_KEY_BYTES];

    rnd->fill(rnd->arg, secret, sizeof(secret));
    e->epoch = c->n_epochs > 0 ? c->epochs[c->n_epochs - 1]->epoch + 1 : 1;
    e->since_ns = (uint64_t)now_ns;
    if (c->n_epochs == 0) /* nothing to break */
        e->known_ns = e->send_ns = e->since_ns;
    pb_set_bytes(&e->secret, secret, sizeof(secret));
    pb_add(&c->n_epochs, &c->epochs, e);
    sw_wipe(secret, sizeof(secret));
}

static void rotate(const struct view *v, int64_t now_ns, const struct txn_random *rnd,
                   struct txn *x)
{
    Swarm__V1__Cluster *c = edit(v, x);

    drop_oldest(c, LIVE_MAX - 1);
    epoch_announce(c, now_ns, rnd);
    c->rotate_epoch = false;
}

/* The newest epoch is in use: how long still? */
static int64_t step_used(const struct view *v, const Swarm__V1__Cluster *c,
                         const Swarm__V1__EpochSecret *e, int64_t now_ns,
                         const struct txn_random *rnd, struct txn *x)
{
    int64_t period = c->spec != NULL && c->spec->data_key_period_ns > 0
                         ? c->spec->data_key_period_ns
                         : EPOCH_PERIOD_NS;
    int64_t at, drop_at;

    if (is_over(now_ns, e->since_ns, period, &at) || c->rotate_epoch) {
        rotate(v, now_ns, rnd, x);
        return 0;
    }
    if (c->n_epochs < LIVE_MAX)
        return at;
    if (!is_over(now_ns, e->send_ns, EPOCH_KEEP_NS, &drop_at))
        return SW_MIN(at, drop_at);
    if (every_node(v, has_installed, e->epoch)) {
        drop_oldest(edit(v, x), 1);
        return 0;
    }
    return at;
}

int64_t epoch_step(const struct view *v, int64_t now_ns, const struct txn_random *rnd,
                   struct txn *x)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    const Swarm__V1__EpochSecret *e;
    Swarm__V1__Cluster *copy;
    int64_t at;

    if (c == NULL)
        return 0;
    if (c->n_epochs == 0) {
        rotate(v, now_ns, rnd, x);
        return 0;
    }
    e = c->epochs[c->n_epochs - 1];
    if (e->send_ns != 0 || c->n_epochs == 1)
        return step_used(v, c, e, now_ns, rnd, x);
    if (e->known_ns == 0) {
        if (!every_node(v, has_key, e->epoch) && !is_over(now_ns, e->since_ns, EPOCH_WAIT_NS, &at))
            return at;
        copy = edit(v, x);
        copy->epochs[copy->n_epochs - 1]->known_ns = (uint64_t)now_ns;
        return 0;
    }
    if (!every_node(v, has_installed, e->epoch) &&
        !is_over(now_ns, e->known_ns, EPOCH_WAIT_NS, &at))
        return at;
    copy = edit(v, x);
    copy->epochs[copy->n_epochs - 1]->send_ns = (uint64_t)now_ns;
    return 0;
}

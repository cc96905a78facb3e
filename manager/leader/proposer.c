/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/proposer.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/metrics/histogram.h"
#include "manager/state/store/snapshot.h"
#include "manager/view/patch.h"
#include "proto/pb.h"

static_assert(PROPOSER_BYTES_MAX < CONSENSUS_ENTRY_MAX, "the control loops need a margin");

struct proposer {
    struct store *store;
    struct view *view;
    struct consensus *consensus;
    void (*on_fatal)(void *arg, const struct sw_err *err);
    void *fatal_arg;
    struct sw_err last;              /* why the store refused the entry applied last */
    uint64_t next_key;               /* keys below may be in transactions under way */
    size_t service_batches;          /* undecided ones with @changes_services */
    struct store_snapshot *snapshot; /* the one being taken, or NULL */
    struct consensus_piece piece;
    struct sw_histogram *latency; /* NULL: it is not measured */
};

/* One call of propose or propose_all: several entries, one completion. */
struct batch {
    struct proposer *p;
    size_t pending;
    bool changes_services;
    bool sealed; /* all entries were handed over */
    uint64_t index;
    int64_t begun_ns;  /* monotonic; 0: it is not measured */
    struct sw_err err; /* first failure */
    proposer_done *done;
    void *arg;
};

static void random_fill(void *arg, void *out, size_t n)
{
    (void)arg;
    sw_random(out, n);
}

const struct txn_random *proposer_random(void)
{
    static const struct txn_random kernel = { random_fill, NULL };

    return &kernel;
}

struct proposer *proposer_new(struct store *store, struct view *view,
                              void (*on_fatal)(void *arg, const struct sw_err *err), void *arg)
{
    struct proposer *p = sw_calloc(1, sizeof(*p));

    p->store = store;
    p->view = view;
    p->on_fatal = on_fatal;
    p->fatal_arg = arg;
    p->next_key = 1;
    return p;
}

void proposer_free(struct proposer *p)
{
    sw_free(p);
}

void proposer_attach(struct proposer *p, struct consensus *c)
{
    p->consensus = c;
}

void proposer_measure(struct proposer *p, struct sw_histogram *h)
{
    p->latency = h;
}

/* ---- consensus' state machine ---------------------------------------------------------------- */

static int on_apply(void *arg, uint64_t index, const uint8_t *data, size_t len)
{
    struct proposer *p = arg;
    struct sw_err err;
    int r = store_apply_step(p->store, index, data, len, &p->last, &err);

    if (r < 0)
        p->on_fatal(p->fatal_arg, &err);
    return r == STORE_AGAIN ? CONSENSUS_APPLY_AGAIN : p->last.code;
}

static void snapshot_release(struct consensus_snapshot *s)
{
    struct proposer *p = s->arg;

    store_snapshot_free(sw_steal(p->snapshot));
}

static int snapshot_step(struct consensus_snapshot *s, struct sw_err *err)
{
    struct proposer *p = s->arg;
    int r = store_snapshot_step(p->snapshot, err);

    if (r == 0) {
        p->piece.base = store_snapshot_data(p->snapshot, &p->piece.len);
        s->pieces = &p->piece;
        s->n_pieces = 1;
    }
    return r;
}

static int snapshot_work(struct consensus_snapshot *s, struct sw_err *err)
{
    const struct proposer *p = s->arg;

    return store_snapshot_work(p->snapshot, err);
}

static int on_snapshot(void *arg, struct consensus_snapshot *out, struct sw_err *err)
{
    struct proposer *p = arg;

    if (p->snapshot != NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the last snapshot is still being written");
    *out = (struct consensus_snapshot){ .release = snapshot_release,
                                        .arg = p,
                                        .disposable = true,
                                        .step = snapshot_step,
                                        .work = snapshot_work };
    return store_snapshot_begin(&p->snapshot, p->store, err);
}

static int on_load(const uint8_t *data, size_t len, void **state, struct sw_err *err)
{
    struct store *loaded = NULL;
    int r = store_load(&loaded, data, len, err);

    *state = loaded;
    return r;
}

static void on_swap(void *arg, uint64_t index, void *state)
{
    struct proposer *p = arg;

    store_swap(p->store, state);
    log_info("store restored index=%llu tasks=%zu", (unsigned long long)index,
             view_count(p->view, VIEW_TASK));
}

static void on_unload(void *state)
{
    store_free(state);
}

static int on_restore(void *arg, uint64_t index, const uint8_t *data, size_t len,
                      struct sw_err *err)
{
    void *state = NULL;
    int r = on_load(data, len, &state, err);

    if (r == 0)
        on_swap(arg, index, state);
    on_unload(state);
    return r;
}

struct consensus_fsm proposer_fsm(struct proposer *p)
{
    return (struct consensus_fsm){ .arg = p,
                                   .apply = on_apply,
                                   .snapshot = on_snapshot,
                                   .restore = on_restore,
                                   .load = on_load,
                                   .swap = on_swap,
                                   .unload = on_unload };
}

/* ---- proposing ------------------------------------------------------------------------------- */

uint64_t proposer_keys(const struct proposer *p)
{
    uint64_t committed = view_next_key(p->view);

    return p->next_key > committed ? p->next_key : committed;
}

void proposer_claim(struct proposer *p, uint64_t next_key)
{
    if (next_key > p->next_key)
        p->next_key = next_key;
}

bool proposer_may_change_services(const struct proposer *p)
{
    return p->service_batches > 0;
}

static void batch_failed(struct batch *b, const struct sw_err *err)
{
    if (b->err.code == 0)
        b->err = *err;
}

static void on_done(void *arg, int status, uint64_t index, int result)
{
    struct batch *b = arg;
    struct sw_err err;

    b->pending--;
    if (status == 0 && result == 0) {
        b->index = index;
    } else if (status == 0) {
        batch_failed(b, &b->p->last);
    } else {
        if (status == SW_E_NO_LEADER)
            (void)sw_err_set(&err, status,
                             "The swarm does not have a leader. It's possible that too few "
                             "managers are online. Make sure more than half of the managers are "
                             "online.");
        else
            (void)sw_err_set(&err, status, "the write may or may not have happened: %s",
                             status == SW_E_UNAVAILABLE ? "leadership changed meanwhile"
                                                        : sw_err_name(status));
        batch_failed(b, &err);
    }
    if (b->pending > 0 || !b->sealed)
        return;
    b->p->service_batches -= b->changes_services;
    if (b->begun_ns != 0 && b->err.code == 0)
        sw_histogram_add(b->p->latency, sw_mono_ns() - b->begun_ns);
    b->done(b->arg, b->index, &b->err);
    sw_free(b);
}

static int too_large(const Swarm__V1__Transaction *txn, size_t bytes, struct sw_err *err)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        const Swarm__V1__Change *c = txn->changes[i];

        if (c->object_case != SWARM__V1__CHANGE__OBJECT_SERVICE ||
            protobuf_c_message_get_packed_size(&c->base) <= bytes / 2)
            continue;
        return proposer_refuse_service(c->service->spec->annotations->name, bytes,
                                       c->action == SWARM__V1__CHANGE__ACTION__CREATE, err);
    }
    return sw_err_set(err, SW_E_INVALID,
                      "the change is too large: storing it takes %zu bytes, and the limit is %d "
                      "MiB. Make the objects smaller, or change fewer at once",
                      bytes, PROPOSER_MIB_MAX);
}

static int submit(struct batch *b, const Swarm__V1__Transaction *txn, size_t max_bytes,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    struct proposer *p = b->p;
    int r;

    if (p->consensus == NULL)
        r = sw_err_set(err, SW_E_UNAVAILABLE, "this manager is starting or stopping");
    else if (pb_pack(txn, &bytes) < 0)
        r = sw_err_set(err, -ENOMEM, "encode a transaction");
    else if (bytes.len > max_bytes)
        r = too_large(txn, bytes.len, err);
    else
        r = consensus_propose(p->consensus, bytes.data, bytes.len, on_done, b, err);
    if (r < 0)
        return r;
    b->pending++;
    for (size_t i = 0; !b->changes_services && i < txn->n_changes; i++) {
        b->changes_services = txn->changes[i]->object_case == SWARM__V1__CHANGE__OBJECT_SERVICE ||
                              txn->changes[i]->action == SWARM__V1__CHANGE__ACTION__DELETE;
        b->p->service_batches += b->changes_services;
    }
    return 0;
}

static struct batch *batch_new(struct proposer *p, proposer_done *done, void *arg)
{
    struct batch *b = sw_calloc(1, sizeof(*b));

    b->p = p;
    b->begun_ns = p->latency != NULL ? sw_mono_ns() : 0;
    b->done = done;
    b->arg = arg;
    return b;
}

int proposer_propose(struct proposer *p, const Swarm__V1__Transaction *txn, proposer_done *done,
                     void *arg, struct sw_err *err)
{
    struct batch *b = batch_new(p, done, arg);
    int r;

    b->sealed = true;
    r = submit(b, txn, CONSENSUS_ENTRY_MAX, err);
    if (r < 0)
        sw_free(b);
    return r;
}

int proposer_propose_all(struct proposer *p, struct txn *x, proposer_done *done, void *arg,
                         struct sw_err *err)
{
    struct batch *b = batch_new(p, done, arg);
    Swarm__V1__Transaction *t;
    int r = 0;

    proposer_claim(p, txn_next_key(x));
    while (r == 0) {
        r = txn_take(x, &t);
        if (r == 0) {
            patch_shrink(p->view, t);
            r = submit(b, t, PROPOSER_BYTES_MAX, err);
            pb_free(t);
        }
    }
    txn_free(x);
    if (b->pending == 0) {
        sw_free(b);
        return r > 0 ? sw_err_set(err, SW_E_NOT_MODIFIED, "nothing to change") : r;
    }
    if (r < 0)
        batch_failed(b, err);
    b->sealed = true;
    return 0;
}

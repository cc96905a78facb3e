/* SPDX-License-Identifier: Apache-2.0
 * fsm.c - between libraft's state machine interface and the user's: sealing and the chain. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/consensus/core.h"
#include "manager/state/consensus/entry.h"

#define PLAIN_KEPT (64u * 1024)

static struct consensus *self(struct raft_fsm *fsm)
{
    return fsm->data;
}

/* ---- sealing ------------------------------------------------------------------------------- */

int cons_seal(const struct consensus *c, const uint64_t ad[3], const void *in, size_t len,
              uint8_t *out, size_t *out_len, struct sw_err *err)
{
    uint8_t bytes[24];

    if (c->o.seal.seal == NULL) {
        memcpy(out, in, len);
        *out_len = len;
        return 0;
    }
    for (unsigned i = 0; i < 3; i++)
        cons_put_u64(bytes + 8 * i, ad[i]);
    return c->o.seal.seal(c->o.seal.arg, bytes, sizeof(bytes), in, len, out, out_len, err);
}

int cons_unseal(const struct consensus *c, const uint64_t ad[3], const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err)
{
    uint8_t bytes[24];

    if (c->o.seal.open == NULL) {
        memcpy(out, in, len);
        *out_len = len;
        return 0;
    }
    for (unsigned i = 0; i < 3; i++)
        cons_put_u64(bytes + 8 * i, ad[i]);
    return c->o.seal.open(c->o.seal.arg, bytes, sizeof(bytes), in, len, out, out_len, err);
}

/* ---- apply --------------------------------------------------------------------------------- */

static int apply_entry(struct consensus *c, const struct raft_buffer *buf, struct sw_err *err)
{
    uint64_t ad[3] = { CONS_AD_ENTRY, 0, 0 };
    struct cons_entry e;
    uint64_t chain;
    const uint8_t *plain;
    size_t len;
    int r;

    r = cons_entry_decode(buf->base, buf->len, &e, err);
    if (r < 0)
        return r;
    chain = cons_chain_next(c->log.applied_chain, e.index, e.data, e.len);
    if (e.index != c->raft.last_applied + 1 && e.index != c->raft.last_applied)
        return sw_err_set(err, SW_E_CORRUPT, "raft applies entry %" PRIu64 " behind %" PRIu64,
                          e.index, (uint64_t)c->raft.last_applied);
    if (chain != e.chain)
        return sw_err_set(err, SW_E_CORRUPT,
                          "raft log differs from the leader's before entry %" PRIu64, e.index);
    plain = e.data;
    len = e.len;
    if (c->o.seal.open != NULL) {
        sw_buf_clear(&c->plain);
        if (sw_buf_reserve(&c->plain, e.len) == NULL)
            return sw_err_set(err, -ENOMEM, "open raft entry of %zu bytes", e.len);
        ad[1] = e.index;
        r = cons_unseal(c, ad, e.data, e.len, c->plain.data, &len, err);
        if (r < 0)
            return sw_err_wrap(err, "raft entry %" PRIu64, e.index);
        plain = c->plain.data;
    }
    r = c->o.fsm.apply(c->o.fsm.arg, e.index, plain, len);
    if (c->plain.cap > PLAIN_KEPT)
        sw_buf_fini(&c->plain);
    if (r == CONSENSUS_APPLY_AGAIN) {
        cons_apply_postpone(c);
        return 0;
    }
    cons_log_applied(&c->log, e.index, chain);
    cons_apply_charge(c, buf->len);
    cons_prop_applied(c, e.index, chain, r);
    cons_snap_applied(c, e.index, buf->len);
    return 0;
}

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
    struct consensus *c = self(fsm);
    struct sw_err err;

    *result = NULL;
    if (c->failed || c->closing)
        return RAFT_SHUTDOWN;
    if (!cons_apply_has_budget(c)) {
        cons_apply_postpone(c);
        return 0;
    }
    if (apply_entry(c, buf, &err) < 0) {
        cons_fatal(c, err.code, "%s", err.msg);
        return RAFT_CORRUPT;
    }
    return 0;
}

void cons_fsm_init(struct consensus *c)
{
    sw_buf_init(&c->plain);
    c->fsm.data = c;
    c->fsm.apply = fsm_apply;
    cons_snap_init(c);
}

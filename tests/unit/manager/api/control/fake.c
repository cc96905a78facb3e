/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/api/control/fake.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"

struct fake f;

/* ---- the proposer ---- */

uint64_t proposer_keys(const struct proposer *p)
{
    (void)p;
    return view_next_key(f.m.view) + 1000 * f.n;
}

static void fill(void *arg, void *out, size_t n)
{
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)model_random(arg);
}

const struct txn_random *proposer_random(void)
{
    static const struct txn_random r = { fill, &f.m };

    return &r;
}

/* The runner is linked with the API. A test that starts a loop defines these two itself. */
__attribute__((weak)) void proposer_claim(struct proposer *p, uint64_t next_key)
{
    (void)p;
    (void)next_key;
    fail();
}

__attribute__((weak)) int proposer_propose(struct proposer *p, const Swarm__V1__Transaction *txn,
                                           proposer_done *done, void *arg, struct sw_err *err)
{
    (void)p;
    (void)txn;
    (void)done;
    (void)arg;
    fail();
    return sw_err_set(err, SW_E_UNAVAILABLE, "not written");
}

int proposer_propose_all(struct proposer *p, struct txn *x, proposer_done *done, void *arg,
                         struct sw_err *err)
{
    (void)p;
    if (f.fail != 0) {
        txn_free(x);
        return sw_err_set(err, f.fail, "not written");
    }
    assert_true(f.n < PROPOSALS);
    f.queue[f.n].x = x;
    f.queue[f.n].done = done;
    f.queue[f.n++].arg = arg;
    return 0;
}

/* Apply the oldest proposal, as the store does, and tell. */
void decide(void)
{
    struct sw_err first = { 0 };
    Swarm__V1__Transaction *t;
    struct txn *x = f.queue[0].x;
    proposer_done *done = f.queue[0].done;
    void *arg = f.queue[0].arg;

    assert_true(f.n > 0);
    f.n--;
    memmove(&f.queue[0], &f.queue[1], f.n * sizeof(f.queue[0]));
    if (f.fail != 0)
        (void)sw_err_set(&first, f.fail, "not written");
    while (f.fail == 0 && txn_take(x, &t) == 0) {
        struct sw_err err = { 0 };

        f.transactions++;
        f.most_changes = SW_MAX(f.most_changes, t->n_changes);
        if (view_check(f.m.view, t, &err) == 0) {
            view_expand(f.m.view, t);
            assert_int_equal(view_apply(f.m.view, t, ++f.m.index), 0);
            f.m.next_key = view_next_key(f.m.view);
        } else if (first.code == 0) {
            first = err;
        }
        pb_free(t);
    }
    txn_free(x);
    done(arg, f.m.index, &first);
}

/* ---- what became of a request ---- */

void on_done(void *arg, const char *id, const struct sw_err *err)
{
    struct outcome *o = arg;

    o->fired++;
    (void)snprintf(o->id, sizeof(o->id), "%s", id);
    o->err = *err;
}

void is_refused(int r, const struct sw_err *err, int code, const char *text)
{
    if (r != code || err->code != code || strcmp(err->msg, text) != 0)
        fail_msg("gave %d \"%s\"\n  not %d \"%s\"", r, err->msg, code, text);
    assert_int_equal(f.n, 0);
}

const char *id_of(uint64_t key)
{
    return view_object(f.m.view, key)->id;
}

uint64_t version_of(uint64_t key)
{
    return view_meta(view_object(f.m.view, key)->msg)->version;
}

Swarm__V1__ServiceSpec *spec_of(Swarm__V1__Service *s)
{
    Swarm__V1__ServiceSpec *spec = s->spec;

    s->spec = NULL;
    pb_free(s);
    return spec;
}

void touch(uint64_t key)
{
    struct txn *x = model_begin(&f.m);

    assert_non_null(txn_edit(x, view_object(f.m.view, key)));
    model_commit(&f.m, x);
}

int fake_setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    model_init(&f.m, 7);
    f.c.view = f.m.view;
    return 0;
}

int fake_teardown(void **state)
{
    (void)state;
    assert_int_equal(f.n, 0);
    control_fini(&f.c);
    model_fini(&f.m);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * fixture.h - one cluster a test, and a count of how asynchronous calls ended. */
#ifndef SWARM_TESTS_CONSENSUS_FIXTURE_H
#define SWARM_TESTS_CONSENSUS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cluster.h"

struct fixture {
    struct cluster cl;
    struct sw_err err;
};

static inline int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    cluster_init(&f->cl);
    *state = f;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *f = *state;

    cluster_fini(&f->cl);
    free(f);
    return 0;
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

struct tally {
    unsigned done, ok, unknown, refused, canceled;
    int last_result;
};

static inline void on_tally(void *arg, int status, uint64_t index, int result)
{
    struct tally *t = arg;

    (void)index;
    t->done++;
    t->ok += status == 0;
    t->unknown += status == SW_E_UNAVAILABLE;
    t->refused += status == SW_E_NO_LEADER;
    t->canceled += status == SW_E_CANCELED;
    t->last_result = result;
}

static inline bool tally_one(struct cluster *cl, void *arg)
{
    (void)cl;
    return ((struct tally *)arg)->done == 1;
}

#endif

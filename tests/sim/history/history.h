/* SPDX-License-Identifier: Apache-2.0
 * history.h - checks that a history of operations on registers is linearizable.
 *
 * A history is linearizable if every operation can be given one moment between its call and its
 * return, such that the results are those of running the operations in that order (Herlihy and
 * Wing, 1990). Registers are independent and are checked separately. Each starts with the value 0.
 * The check is fastest if no other value is written twice. */
#ifndef SWARM_TESTS_SIM_HISTORY_HISTORY_H
#define SWARM_TESTS_SIM_HISTORY_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* The return time of an operation without a definite result. It may take effect at any time after
 * its call, or never. */
#define HISTORY_UNKNOWN INT64_MAX

enum history_kind {
    HISTORY_READ,     /* returned @value */
    HISTORY_WRITE,    /* stored @value */
    HISTORY_CAS,      /* found @expected and stored @value */
    HISTORY_MISMATCH, /* a compare-and-swap that was refused because it did not find @expected */
};

struct history_op {
    uint64_t key; /* the register */
    int64_t call; /* any unit, from one clock */
    int64_t ret;
    enum history_kind kind;
    uint64_t expected;
    uint64_t value;
};

struct history { /* zero-initialized: empty */
    struct history_op *ops;
    size_t n, cap;
};

/** history_add() - append a copy of @op; the order does not matter. Aborts without memory. */
void history_add(struct history *h, const struct history_op *op);
void history_fini(struct history *h);

/**
 * history_check() - search for a legal order; sorts the operations
 * @stuck: set on failure to the earliest operation that the longest legal order could not include
 *
 * Return: true if the history is linearizable.
 */
bool history_check(struct history *h, struct history_op *stuck);

/** history_parse() - read a line such as "1 100 250 cas 7 8"; see README.md. Return: false if it is
 * malformed. */
bool history_parse(const char *line, struct history_op *out);
/** history_print() - write @op as a line that history_parse() reads. */
void history_print(FILE *to, const struct history_op *op);
/** history_explain() - print @stuck and the operations on its register around that time. */
void history_explain(FILE *to, const struct history *h, const struct history_op *stuck);

#endif

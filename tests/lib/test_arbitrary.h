/* SPDX-License-Identifier: Apache-2.0
 * test_arbitrary.h - protobuf messages with seeded random contents, for showing that no stored record and no
 * report makes an assertion fail. Link with test_arbitrary.
 *
 * Numbers and strings come from short lists, so that fields are often equal to each other or to a real key. */
#ifndef SWARM_TESTS_LIB_TEST_ARBITRARY_H
#define SWARM_TESTS_LIB_TEST_ARBITRARY_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

struct arbitrary {
    uint64_t state; /* set it to the seed */
    const uint64_t *numbers;
    size_t n_numbers;
    const char *const *strings;
    size_t n_strings;
};

/** arbitrary_seeds() - call @run with each seed from 1 to @n. $ARBITRARY_FACTOR multiplies @n, and
 * $ARBITRARY_SEED selects a single one. If the process aborts, the seed is printed. */
void arbitrary_seeds(uint64_t n, void (*run)(uint64_t seed));

/** arbitrary_below() - a number from 0 to @n - 1. */
uint64_t arbitrary_below(struct arbitrary *a, uint64_t n);
/** arbitrary_one_in() - true with a probability of 1 / @n. */
bool arbitrary_one_in(struct arbitrary *a, uint64_t n);
/** arbitrary_number() - one of a->numbers. */
uint64_t arbitrary_number(struct arbitrary *a);
/** arbitrary_message() - a message for pb_free(). Any field may be absent, a repeated one has up to three
 * items, and an enum sometimes has an unknown value. Bytes and the members of a oneof stay empty. */
void *arbitrary_message(struct arbitrary *a, const ProtobufCMessageDescriptor *desc);

#endif

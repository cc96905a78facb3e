/* SPDX-License-Identifier: Apache-2.0
 * test_rounds.h - the length of a long series of seeds or rounds.
 *
 * A test runs about ten times slower under AddressSanitizer, so that build runs a quarter of a
 * series. The optimized build, which is the layer "unit" of tests/run, runs all of it. */
#ifndef SWARM_TESTS_LIB_TEST_ROUNDS_H
#define SWARM_TESTS_LIB_TEST_ROUNDS_H

#if defined(__SANITIZE_ADDRESS__)
#define TEST_ROUNDS_DIVISOR 4
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define TEST_ROUNDS_DIVISOR 4
#endif
#endif
#ifndef TEST_ROUNDS_DIVISOR
#define TEST_ROUNDS_DIVISOR 1
#endif

/* Rounds up, so that a series is never empty. */
#define TEST_ROUNDS(full) (((full) + TEST_ROUNDS_DIVISOR - 1) / TEST_ROUNDS_DIVISOR)

/* Only a whole series can be expected to reach the rare cases. */
#define TEST_ALL_ROUNDS (TEST_ROUNDS_DIVISOR == 1)

#endif

/* SPDX-License-Identifier: Apache-2.0
 * test_clock.h - fake timers (common/io/timer.h) and clocks that a test advances explicitly.
 *
 * The monotonic and real-time clocks start far apart, so that code which confuses them fails. To
 * replace the real implementations, call swarm_test_clock(test) in the test's CMakeLists.txt. */
#ifndef SWARM_TESTS_LIB_TEST_CLOCK_H
#define SWARM_TESTS_LIB_TEST_CLOCK_H

#include <stdint.h>

#include "common/base/time.h"

#define TEST_MONO_NS (50 * SW_NS_PER_S) /* initial values of the two clocks */
#define TEST_REAL_NS (1700000000 * SW_NS_PER_S)

/** test_clock_reset() - reset the clocks; fails the test if a timer still exists. */
void test_clock_reset(void);
/** test_clock_pass() - advance the clocks by @ms and fire the timers that expire, in order. */
void test_clock_pass(uint64_t ms);

#endif

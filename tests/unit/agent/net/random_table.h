/* SPDX-License-Identifier: Apache-2.0
 * random_table.h - a network table that changes at random, for property tests.
 *
 * Keys, addresses, ports and names come from small ranges, so entries often conflict or refer to
 * entries that do not exist. The same seed gives the same changes. */
#ifndef SWARM_TESTS_UNIT_AGENT_NET_RANDOM_TABLE_H
#define SWARM_TESTS_UNIT_AGENT_NET_RANDOM_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "swarm/v1/network.pb-c.h"

#define RANDOM_KEY      7
#define RANDOM_SUBNET   0x0a000000u /* a /24 */
#define RANDOM_NODES    6           /* the keys begin at 1 */
#define RANDOM_SERVICES 8
#define RANDOM_NAMES    10 /* "name0" and so on */

struct random_table {
    uint64_t state;
    bool unique_addrs;              /* no two entries get the same address */
    Swarm__V1__NetworkTable *whole; /* the current content */
};

void random_table_init(struct random_table *r, uint64_t seed, bool unique_addrs);
void random_table_fini(struct random_table *r);
unsigned random_below(struct random_table *r, unsigned n);
/** random_table_change() - change a few entries. Return: the difference; release with pb_free(). */
Swarm__V1__NetworkTableDiff *random_table_change(struct random_table *r);
/** random_table_equal() - whether @a and @b have the same entries in any order, and the same
 * settings. The versions may differ. */
bool random_table_equal(const Swarm__V1__NetworkTable *a, const Swarm__V1__NetworkTable *b);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * uuids.h - DRBD's generation identifiers, and what two nodes conclude from them when they connect.
 * Source: the behaviour of drbd_uuid_compare() in Linux 6.1, with its rule numbers, for protocol 101. */
#ifndef SWARM_TESTS_SIM_REPLICATION_UUIDS_H
#define SWARM_TESTS_SIM_REPLICATION_UUIDS_H

#include <stdbool.h>
#include <stdint.h>

/* The high byte of an identifier stands for a random number. The low byte counts the resynchronizations
 * that have derived their sync UUID from it. The bit for the role is left out. */
#define UUID_RANDOM_PART(id) ((id) >> 8)
#define UUID_JUST_CREATED    4

struct uuids {
    uint16_t current, bitmap, history[2];
};

enum uuid_relation {
    UUIDS_EQUAL,       /* rules 10 and 40 */
    UUIDS_BITMAP,      /* the source's bitmap is taken to list what the target lacks */
    UUIDS_FULL,        /* the target needs every block */
    UUIDS_SAME_PARENT, /* split brain, rule 90 */
    UUIDS_SAME_PAST,   /* split brain, rule 100 */
    UUIDS_UNRELATED,
};

struct uuid_verdict {
    enum uuid_relation relation;
    int source; /* UUIDS_BITMAP and UUIDS_FULL: 0 or 1 */
};

/** uuids_compare() - the verdict for two nodes. Like DRBD, it corrects the identifiers of a source whose
 * last resynchronization seems to have lost its first or last packet. */
struct uuid_verdict uuids_compare(struct uuids *const side[2]);

/** uuids_begin_resync() - give @source a sync UUID as its bitmap UUID. @unused: a new identifier. */
void uuids_begin_resync(struct uuids *source, uint16_t unused);
/** uuids_end_resync() - move the sync UUID of @u to its history. */
void uuids_end_resync(struct uuids *u);

#endif

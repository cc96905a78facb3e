/* SPDX-License-Identifier: Apache-2.0
 * state.h - the states and events that the model checker explores: one volume, three nodes and a leader. */
#ifndef SWARM_TESTS_SIM_REPLICATION_STATE_H
#define SWARM_TESTS_SIM_REPLICATION_STATE_H

#include "tests/sim/replication/drbd.h"

struct agent {
    struct packed_config order;
    struct packed_config reported; /* the last report that has reached the leader */
    uint32_t paired,
        connection; /* with @step, @force and @discard: a decision that has yet to be run */
    uint32_t reported_paired, reported_closed, reported_verified;
    uint16_t reported_generation, reported_parent;
    uint8_t step;
    bool force, discard;
    uint8_t order_kind;
    uint8_t status; /* of the report */
    bool has_reported, reported_image;
    bool has_session; /* with the present leader */
};

struct state {
    struct drbd drbd;
    struct agent agents[DRBD_NODES];
    struct packed_config config;
    struct packed_config backup;
    uint8_t faults_left;
    uint8_t backup_kind;
    bool unconfirmed;
    bool disk_has_failed;
};

/** state_initial() - a volume that has yet to be created. With @restores, the store is backed up once. */
struct state state_initial(unsigned faults, bool restores);
/** state_events() - the number of events. */
unsigned state_events(void);
/** state_apply() - let @event happen. @violation is set to the guarantee that it breaks, or to NULL.
 * Return: false if it is not possible in @s, which is then undefined. */
bool state_apply(struct state *s, unsigned event, const char **violation);
/** state_recover() - the next state on a fair schedule without faults. Return: false if there is none. */
bool state_recover(struct state *s);
/** state_is_healthy() - true if the volume is protected and a task writes to it. */
bool state_is_healthy(const struct state *s);
/** state_print() - describe @s, and @event unless it is state_events(), on standard output. */
void state_print(const struct state *s, unsigned event);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * state.h - the states and events that the model checker explores: one volume, three nodes and a leader. */
#ifndef SWARM_TESTS_SIM_REPLICATION_STATE_H
#define SWARM_TESTS_SIM_REPLICATION_STATE_H

#include "tests/sim/replication/drbd.h"

/* The first events are the steps of the nodes, the messages, and the leader's reaction to them. */
#define STATE_ROUTINE_EVENTS (4 * DRBD_NODES + 1)

/* The number of events of each kind but the first is limited. */
enum event_kind {
    EVENT_FREE,
    EVENT_FAULT,
    EVENT_RESTORE,
    EVENT_REPLACEMENT,
    EVENT_SET_BACK,
    EVENT_CORRUPTION,
    EVENT_COMPARISON,
    EVENT_KINDS
};

struct packed_report { /* a ReplicaReport */
    struct packed_config accepted;
    uint32_t paired, closed, verified;
    uint16_t generation, parent;
    uint8_t status, position, marked_blocks;
    bool has_image, is_present;
    uint8_t carried, closed_position;
    bool is_mounted : 1, is_connected : 1; /* only until a restored record is confirmed */
    uint8_t unused : 6;
};

struct agent {
    struct packed_config order;
    struct packed_report report; /* the last one that has reached the leader */
    uint32_t set_back_pairing;   /* as in ReplicaReport */
    /* With @step, @force and @discard: a decision that has yet to be run. */
    uint32_t paired, connection;
    uint8_t step;
    bool force, discard;
    uint8_t order_kind;
    bool has_session; /* with the present leader */
    bool was_set_back;
    bool position_lags;
    bool has_old_report; /* one that its next session is assumed to replace; see README.md */
};

struct state {
    struct drbd drbd;
    struct agent agents[DRBD_NODES];
    struct packed_config config;
    struct packed_config backup;
    uint8_t left[EVENT_KINDS];
    uint8_t snapshot_node;  /* keys; 0: none */
    uint8_t wanted_standby; /* until the record has it */
    uint8_t differing_node; /* a standby for which the leader has seen marked blocks */
    bool has_backup;
    bool unconfirmed;
    bool disk_has_failed;
    bool stores_old_data;  /* as a release without rules 14 to 18 has, until the event "upgrade" */
    bool lacks_proofs;     /* old data or a restore, since the copies were last proven equal */
    bool starts_paired;    /* the volume is not created without a standby */
    bool loses_reports;    /* a rollback also replaces the leader */
    bool drbd_has_decided; /* in RECOVERING, since the copies were last proven equal */
    uint8_t unused[2];
};

/** state_events() - the number of events, at most 64. */
unsigned state_events(void);
/** state_find_event() - the event that state_print() calls @name; state_events() if there is none. */
unsigned state_find_event(const char *name);
/** state_allows() - false if @s has had all events of the kind of @event, or has no use for it. */
bool state_allows(const struct state *s, unsigned event);
/** state_apply() - set @next to @s after @event, which must be allowed. The first state is all zeros, apart
 * from `left` and the options. @violation is set to the guarantee that the event breaks, or to NULL.
 * Return: false if the event is not possible in @s. @next is then undefined. */
bool state_apply(struct state *next, const struct state *s, unsigned event, const char **violation);
/** state_end_faults() - allow only free events from now on, and upgrade if that is still due. */
void state_end_faults(struct state *s);
/** state_recover() - the next state on a fair schedule without faults. @violation: as above.
 * Return: false if there is none; @s is then unchanged. */
bool state_recover(struct state *s, const char **violation);
/** state_is_healthy() - true if the volume is protected and a task writes to it. */
bool state_is_healthy(const struct state *s);
/** state_needs_promotion() - true if it is right that only "volume promote" leads out of @s. */
bool state_needs_promotion(const struct state *s);
/** state_renumber() - give @s its canonical form. */
void state_renumber(struct state *s);
/** state_print() - describe @s, and @event unless it is state_events(), on standard output. */
void state_print(const struct state *s, unsigned event);

#endif

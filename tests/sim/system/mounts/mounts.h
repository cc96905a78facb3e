/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the services of the scenario --mounts, and its oracles M1 to M5 (README.md). A violation calls
 * sim_fail(). In other scenarios, no service has one of these names, so the hooks do nothing. */
#ifndef SWARM_TESTS_SIM_SYSTEM_MOUNTS_MOUNTS_H
#define SWARM_TESTS_SIM_SYSTEM_MOUNTS_MOUNTS_H

#include "tests/sim/system/volume/copies.h"

#define APP_PLACES 3
#define APPS       6

enum place_kind {
    PLACE_NONE,
    PLACE_NAMED,
    PLACE_OF_SLOT, /* a named volume whose name ends with the slot */
    PLACE_DISPOSABLE,
    PLACE_ANONYMOUS,
    PLACE_BIND,
    PLACE_BOUND_VOLUME,
};

struct app_place {
    enum place_kind kind;
    const char *source; /* a volume's name, or a path of the host */
    const char *target;
};

/* What a stack file describes. During a rename, it has two services. */
struct app {
    const char *names[2]; /* the second is NULL if it is never renamed */
    struct app_place places[APP_PLACES];
    bool scales;
    const char *policy;     /* swarm.lost-volume; NULL: the default */
    unsigned open_choices;  /* "volume use" requests that may still take effect */
    uint64_t chosen_before; /* the operator has given up the writes of tasks with lower keys */
    uint64_t renamed_at;    /* tasks with lower keys belong to a service that was removed */
    bool is_renaming;       /* such a request may still take effect */
};

extern struct app apps[APPS];

/** app_service() - the service with name number @i in the committed state, or NULL. */
const struct view_service *app_service(const struct app *a, size_t i);

/** mounts_check_observe() - watch cluster.committed. */
void mounts_check_observe(void);
/** mounts_check_start() - M1 and M4 for a container that is about to run on @n; then write to its mounts. */
void mounts_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr);
/** mounts_check_prune() - M3 for a copy that a prune is about to delete. */
void mounts_check_prune(const struct copy *c);
/** mounts_check_at_rest() - M2 and M5. */
void mounts_check_at_rest(void);
/** mounts_describe() - add the folders and anonymous volumes that were written on @n to @d. */
void mounts_describe(const struct node *n, Swarm__V1__NodeDescription *d);

#endif

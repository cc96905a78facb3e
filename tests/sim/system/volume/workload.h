/* SPDX-License-Identifier: Apache-2.0
 * workload.h - services with data, and an operator who changes them. The scenarios --volumes and --mounts use it. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_WORKLOAD_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_WORKLOAD_H

#include "common/rules/task_status.h"
#include "tests/sim/system/cluster.h"

#define REPLICAS_MAX  3
#define UNANSWERED_NS SIM_S(30) /* a request without a response may still take effect */

enum place_kind {
    PLACE_NONE,
    PLACE_NAMED,
    PLACE_OF_SLOT, /* a named volume whose name ends with the slot */
    PLACE_PROJECT,
    PLACE_IMAGE, /* a VOLUME of the image */
    PLACE_SOURCELESS,
    PLACE_BIND,
    PLACE_BOUND_VOLUME,
};

struct place {
    enum place_kind kind;
    const char *source; /* a volume's name, or a path of the host */
    const char *target;
};

/* Services that share data. The seed chooses the members, which hold for the whole run. */
struct app {
    bool is_chosen, is_used;
    const char *lost_volume, *drain_volume; /* the labels of its writers; NULL: the default */
    bool is_limited, leaves_in_drain;       /* what these mean */
    unsigned write_percent;                 /* of its tasks write */
    unsigned open_choices;                  /* "volume use" requests that may still take effect */
};

struct data_service {
    const char *name;
    struct app *app;
    struct place places[3]; /* ends with PLACE_NONE */
    bool is_job;
    bool read_only;     /* it has no constraints */
    bool scales;        /* it has up to REPLICAS_MAX replicas */
    bool spreads;       /* each of them has its own copy */
    bool is_renamed;    /* the scenario creates and removes it */
    json_t *first_spec; /* NULL: it is not part of this run */
};

/* What a run has done, for its summary. */
struct volume_counts {
    unsigned writes, writes_in_stop, project_writes, slot_writes, folder_writes;
    unsigned readers, jobs, spread_replicas, starts_without_data;
    unsigned clones, returns, set_backs;
    unsigned moved, drains, chosen, chosen_empty, pruned;
    unsigned waits[SW_REASON_VOLUME_MOVE_FAILED + 1], waits_ended;
};

extern struct volume_counts volume_counts;

/** place_is_slot_volume() - true if the node names the volume after the service, the path and the slot. */
static inline bool place_is_slot_volume(const struct place *p)
{
    return p->kind == PLACE_IMAGE || p->kind == PLACE_SOURCELESS;
}

/** place_is_folder() - true for a path of the host. */
static inline bool place_is_folder(const struct place *p)
{
    return p->kind == PLACE_BIND || p->kind == PLACE_BOUND_VOLUME;
}

/** task_volume_wait() - the reason for which @t waits for a volume, or SW_REASON_NONE. */
uint32_t task_volume_wait(const Swarm__V1__Task *t);
/** data_service_named() - the service @name of this run, or NULL. */
struct data_service *data_service_named(const char *name);
/** data_service_object() - @d in the committed state, or NULL. */
const struct view_service *data_service_object(const struct data_service *d);

/** volume_workload_start() - choose some apps of the @n @services, which are borrowed for good, and the actions of
 * this run. Most of the services are created at once. */
void volume_workload_start(struct data_service *services, size_t n);
/** volume_workload_deploy() - submit the first specification of each service again. */
void volume_workload_deploy(void);
/** volume_workload_act() - start one random action. Errors are ignored. */
void volume_workload_act(void);
/** volume_workload_is_unrestricted() - true if all nodes are usable and no service excludes a hostname. Otherwise it
 * sends the requests for that. */
bool volume_workload_is_unrestricted(void);

struct data_volume;
/** volume_workload_use() - request "volume use" of @v on @n, and tell the oracle. @from may be NULL. @status: receives that of the
 * response, or 0 without one; may be NULL. */
void volume_workload_use(const struct data_volume *v, const struct node *n, bool empty,
                         const char *from, int *status);
/** volume_workload_print_counts() - print those that are not 0, each after a space. */
void volume_workload_print_counts(void);

#endif

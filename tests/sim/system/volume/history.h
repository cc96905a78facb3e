/* SPDX-License-Identifier: Apache-2.0
 * history.h - what has really happened to the volumes, and the facts about the cluster that the oracle needs.
 *
 * Each task writes at most once to each of its volumes. The write gets its number when the task is assigned, so a set
 * can also have writes that are still to come. Nothing here reads the records of manager/volume, and nothing is freed. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_HISTORY_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_HISTORY_H

#include "tests/sim/system/volume/workload.h"

#define MACHINES_MAX 8

__extension__ typedef unsigned __int128 write_set; /* one bit for each write */

/* A name that tasks mount: a volume, or the path of a folder. */
struct data_volume {
    struct data_volume *next;
    const char *name;
    struct app *app; /* NULL until a task of the workload is assigned with it */
    uint64_t slot;   /* if only this slot has the name; otherwise 0 */
    bool ties_when_written;
    bool had_writer; /* one was assigned, perhaps to a node that had just been removed */
    const struct node *declared; /* whose folder a user has last chosen, since the restore */
    write_set accepted;          /* left by "volume use --empty" */
    bool was_chosen;             /* by "volume use" without --empty, perhaps before a restore */
    bool was_copied;             /* a disk that was cloned or restored has it, or has lost it */
    unsigned n_writes;
    write_set written;
    write_set before_restore; /* of the tasks that were assigned before it */
    write_set of_machine[MACHINES_MAX];
    write_set of_slot[REPLICAS_MAX +
                      1]; /* of spread replicas, but not those into the home of another one */

    /* For check.c. */
    write_set reported; /* the leader has been told of them */
    write_set
        shown; /* likewise, but also before a restore, or only by the last status of their task */
    write_set overlooked;    /* the leader was free to go on without their machine */
    write_set left;          /* tasks may do without them, but they must be kept and reported */
    write_set taken_over;    /* likewise, but another replica has them, so nothing is reported */
    write_set given_up;      /* a user has chosen other data */
    uint64_t chosen_index;   /* of the committed state after the last choice */
    uint64_t reported_index; /* of the last entry that has added to @reported */
};

/* One volume of one task. */
struct mount {
    struct mount *next;
    struct data_volume *volume;
    const struct data_service *service;
    const struct place *place;
    uint64_t task, slot;
    const struct node *node;
    write_set write;    /* 0 for a reader, and when the volume has no numbers left */
    write_set expected; /* for check.c */
    struct copy *copy;  /* NULL until its container is created */
    const struct ctr_table *containers; /* of its node then; a rejoin replaces them */
    bool has_started;
};

extern struct data_volume *volumes;
extern struct mount *mounts; /* newest first */

/** history_observe() - watch cluster.committed, and call the oracle. Call it again after a restore. */
void history_observe(void);
/** history_volume() - the volume @name, which is added if it is new. */
struct data_volume *history_volume(const char *name);
/** history_volume_at() - the volume that @slot of @d has at @p. */
struct data_volume *history_volume_at(const struct data_service *d, const struct place *p,
                                      uint64_t slot);
/** history_mount() - the next mount after @m (NULL: the first) of the last assignment of @task to @n, or NULL. */
struct mount *history_mount(const struct mount *m, const struct node *n, uint64_t task);

/** history_needed() - the writes so far that are meant for the slot of @m. */
write_set history_needed(const struct mount *m);
/** history_on_disk() - the writes in the copy of @v that tasks on @n would mount. */
write_set history_on_disk(const struct data_volume *v, const struct node *n);
/** history_on_machine() - those, the ones that a move has sent to @n, and the ones that its tasks may still make. */
write_set history_on_machine(const struct data_volume *v, const struct node *n);

/** machine_is_awaited() - true if @n is a member that has not connected since the restore. */
bool machine_is_awaited(const struct node *n);
/** machine_is_absent() - true if @n is no member, or is down and not awaited. */
bool machine_is_absent(const struct node *n);
/** machine_is_drained() - true if @n is drained, or has the label that all services exclude. */
bool machine_is_drained(const struct node *n);
/** service_has_diverged() - true if the committed state gives @d the problem of a diverged copy. */
bool service_has_diverged(const struct data_service *d);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * data_places.h - list the places that hold data, and what protects each. README.md has the rules. Pure. */
#ifndef SWARM_MANAGER_BACKUP_DATA_PLACES_DATA_PLACES_H
#define SWARM_MANAGER_BACKUP_DATA_PLACES_DATA_PLACES_H

#include "common/base/strs.h"
#include "common/rules/service/volume.h"
#include "manager/backup/data_places/backup_choice.h"
#include "manager/volume/node_mounts.h"
#include "proto/data_mount.h"
#include "swarm/v1/snapshot.pb-c.h"

struct data_place {            /* borrowed for the call; a string is NULL where it does not apply */
    enum data_mount_kind kind; /* neither DATA_MOUNT_NONE nor DATA_MOUNT_ANONYMOUS */
    const struct view_node *node;    /* NULL for a replicated volume */
    const char *volume;              /* its name */
    const char *host_path;           /* a template if the node has not reported it */
    const char *target;              /* the path in the container of a service that writes to it */
    struct sw_strs services;         /* that write to it and have a task on its node; sorted */
    Swarm__V1__MountContent content; /* never MOUNT_SPECIAL */
    bool ended;                      /* only tasks that have ended mount this path */
    bool unchanged; /* a path of the host in which no task of these services has changed anything */
    bool incomplete; /* the node's search has failed or reached a limit */

    /* What protects it: */
    enum sw_mount_use use;
    enum sw_folder_backup choice;
    bool remote;                             /* its files are on other storage than the node's */
    const char *replication;                 /* the state of a replicated volume */
    bool has_standby;                        /* a second copy is current */
    const Swarm__V1__SnapshotVolume *backup; /* the outcome of the last attempt; may be NULL */
    int64_t saved_ns;                        /* when this data was last saved; 0: never */
};

struct data_places_visitor {
    void (*on_place)(void *arg, const struct data_place *place);
    /** on_gap() - @node has not reported all of its volumes and mounts. */
    void (*on_gap)(void *arg, const struct view_node *node);
    void *arg;
};

struct data_places { /* {0} is the start of the list */
    /* NODE/NAME of the outdated copies so far, unless their node is down or a move will delete them */
    struct sw_strs outdated;

    /* Private: */
    uint64_t key; /* of the last node or replicated volume */
    bool nodes_done;
    struct sw_map replicated; /* name -> what the nodes have shown of that volume */
};

/** data_places_step() - visit the places of the next node, or the next replicated volume. The visitor must
 * not change @v. Return: the number of objects that were examined; 0 at the end. */
size_t data_places_step(struct data_places *list, const struct view *v,
                        const struct data_places_visitor *visitor);
void data_places_fini(struct data_places *list);

/** data_places_expand() - the templates of a mount's @source for @t, which has a service and a node.
 * Return: NULL if they need a value that only the node knows. Release it with sw_free(). */
char *data_places_expand(const struct view_task *t, const char *source);

#endif

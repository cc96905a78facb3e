/* SPDX-License-Identifier: Apache-2.0
 * copies.h - the simulated agent/volume: the copies of volumes and the folders on the disks of all machines.
 *
 * The content of a copy is the set of writes that it has received. Copies survive reboots and rejoins,
 * and are never freed. Arguments are borrowed. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_COPIES_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_COPIES_H

#include "agent/volume/volume.h"
#include "tests/sim/system/volume/history.h"

enum copy_state {
    COPY_LISTED,
    COPY_HIDDEN,    /* a move has not installed it yet */
    COPY_ANONYMOUS, /* a slot volume that is not known to be written */
    COPY_DELETED,
};

struct copy {
    struct copy *next;
    const struct node *node;
    struct data_volume *volume;
    enum copy_state state;
    Swarm__V1__VolumeIdentity *identity; /* NULL for a folder */
    uint64_t token; /* of a folder: that of the last claim with which a task has run there */
    const struct copy *origin; /* if it comes from the image of a disk */
    write_set writes;
    bool found_written;   /* its node has noticed a write */
    uint64_t removal;     /* its entry in NodeDescription.removed_volumes, or 0 */
    const char *moved_to; /* hostname, if a move has deleted it */
};

extern struct copy *copies; /* newest first */

/** copy_find() - the listed copy of the volume or folder @name on @n, or NULL. */
struct copy *copy_find(const struct node *n, const char *name);
/** copy_find_anonymous() - the anonymous copy of the slot volume @name on @n, or NULL. */
struct copy *copy_find_anonymous(const struct node *n, const char *name);
/** copy_find_image() - the copy of @name in the image of a disk (images.h), or NULL. */
struct copy *copy_find_image(const char *name);
/** copy_new() - an empty, hidden copy of @v on @n. It gets the ID of @claim, which may be NULL, or a new one. */
struct copy *copy_new(const struct node *n, struct data_volume *v,
                      const Swarm__V1__VolumeClaim *claim);
/** copy_clone() - a hidden duplicate of @c on @n. */
struct copy *copy_clone(const struct copy *c, const struct node *n);
/** copy_install() - list @c. */
void copy_install(struct copy *c);
/** copy_delete() - delete @c after its move to the node with the hostname @target, or NULL for a removal. Checks V3. */
void copy_delete(struct copy *c, const char *target);
/** copy_is_reported() - true if the committed description of its node has the data and the present identity of @c. */
bool copy_is_reported(const struct copy *c);

/** copies_report_later() - let the agent of @n, if it runs, send its description within a second. */
void copies_report_later(const struct node *n);
/** copies_describe() - add the volumes of @n to @d. */
void copies_describe(const struct node *n, Swarm__V1__NodeDescription *d);
/** copies_claim_of() - the claim for @name, or NULL. */
const Swarm__V1__VolumeClaim *copies_claim_of(const struct volume_claims *claims, const char *name);
/** copies_provide() - create the missing volumes and folders of @spec for a task with @claims.
 * Return: 0; SW_E_CONFLICT during a move. */
int copies_provide(const struct node *n, const Swarm__V1__ContainerSpec *spec,
                   const struct volume_claims *claims, struct sw_err *err);
/** copies_check_not_moved(), copies_check_claim(), copies_store_claim(), copies_await_token() - for struct worker_options. */
int copies_check_not_moved(void *node, const char *name, struct sw_err *err);
int copies_check_claim(void *node, const Swarm__V1__VolumeClaim *claim, struct sw_err *err);
void copies_store_claim(void *node, const Swarm__V1__VolumeClaim *claim);
int copies_await_token(void *node, const char *name, struct sw_err *err);

#endif

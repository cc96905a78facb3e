/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the volumes of this node.
 *
 * A volume is a directory that outlives the containers which write to it. One is there as a whole
 * or not at all, whenever the power is cut: it is made beside its place and then renamed, and goes
 * the same way. Which containers use one is asked of their keeper each time, never counted here.
 *
 * Volumes that an earlier version made have no record: no labels, and what a container's mount says
 * of their options counts, as it did then.
 *
 * Everything runs on the loop thread. Source: moby volume/service and volume/local. */
#ifndef SWARM_AGENT_VOLUME_VOLUME_H
#define SWARM_AGENT_VOLUME_VOLUME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/volume.pb-c.h"

struct event_log;
struct uv_loop_s;
struct volumes; /* all of a node; opaque */

#define VOLUME_NAME_MAX  200                           /* characters */
#define VOLUME_ANONYMOUS "com.docker.volume.anonymous" /* label of those whose name was made up */

/* Borrowed until the loop's next turn. */
struct volume {
    char *name;
    char *path;                            /* of its files: ".../NAME/_data" */
    const Swarm__V1__VolumeRecord *record; /* never NULL */
    bool recorded;                         /* false: an earlier version made it */
};

struct volumes_options {
    struct uv_loop_s *loop;   /* borrowed */
    const char *dir;          /* volumes/; made when missing; copied */
    struct event_log *events; /* borrowed; NULL: nobody hears what happens to volumes */
    /** users() - tell @seen the id of each container that has the volume mounted, or will.
     * Return: false: there are containers that can't be read, so nobody knows. */
    bool (*users)(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg);
    /** on_change() - one was made or removed. May be NULL. */
    void (*on_change)(void *arg);
    void *arg;
};

/** volumes_new() - know those that are there. @out: volumes_free(). Return: 0; -errno. */
int volumes_new(struct volumes **out, const struct volumes_options *o, struct sw_err *err);
/** volumes_free() - forget; whoever waits for a volumes_done hears of none. */
void volumes_free(struct volumes *all);

size_t volumes_count(const struct volumes *all);
const struct volume *volumes_at(const struct volumes *all, size_t i);          /* by name */
const struct volume *volume_find(const struct volumes *all, const char *name); /* NULL: none */
/** volume_users() - how many containers have it mounted, or will. @known: false: at least. */
size_t volume_users(const struct volumes *all, const char *name, bool *known);

struct volume_wish {
    const char *name;   /* NULL or "": one is made up, and the volume is labelled as anonymous */
    const char *driver; /* NULL or "": "local" */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    Swarm__V1__Label *const *options; /* type, o, device */
    size_t n_options;
};
/**
 * volume_create() - one that is there already stays as it is, whatever @w says of it
 * @out: borrowed, as of volume_find()
 * Return: 0; SW_E_INVALID and SW_E_NOT_FOUND (the driver) in Docker's words; -errno.
 */
int volume_create(struct volumes *all, const struct volume_wish *w, const struct volume **out,
                  struct sw_err *err);

/** volume_take() - @dir, which has a "_data", moves here as the anonymous volume @name. Needs no room
 * on the disk. Return: 0; -errno: @dir is where it was. */
int volume_take(struct volumes *all, const char *name, const char *dir, struct sw_err *err);

/** volumes_settle() - before anything is made of @c: its mounts get the options of the volumes that
 * they name. Return: 0; -ENOMEM. */
int volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c, struct sw_err *err);
/** volumes_provide() - make those that @c names and that are missing. Return: as volume_create(). */
int volumes_provide(struct volumes *all, const Swarm__V1__ContainerSpec *c, struct sw_err *err);

/**
 * volume_remove() - with all its files, which takes until later
 * @force: one that is not there is fine
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT: "remove x: volume is in use - [id, id]"; -errno.
 */
int volume_remove(struct volumes *all, const char *name, bool force, struct sw_err *err);

struct volume_size {
    char *name;
    uint64_t bytes; /* sum of its files' lengths */
};
/** Once, on the loop, never inside the call. @v: by name, borrowed for the call. */
typedef void volumes_done(void *arg, const struct volume_size *v, size_t n);

/**
 * volumes_measure() - how much those hold that have no options; the others' files are elsewhere
 * @wanted: which ones; NULL: all
 * Return: 0: @done follows; -ENOMEM.
 */
int volumes_measure(struct volumes *all, bool (*wanted)(void *arg, const struct volume *v),
                    volumes_done *done, void *arg, struct sw_err *err);
/**
 * volumes_prune() - remove those that no container uses and that have no options
 * @wanted: which of them
 * @done:   those that are removed
 * Return: 0: @done follows; SW_E_CONFLICT: one is under way; -ENOMEM.
 */
int volumes_prune(struct volumes *all, bool (*wanted)(void *arg, const struct volume *v),
                  volumes_done *done, void *arg, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * item.h - an object to adopt, and the operations of each kind of object. Private to cli/adopt. */
#ifndef SWARM_CLI_ADOPT_ITEM_H
#define SWARM_CLI_ADOPT_ITEM_H

#include "cli/adopt/adopt.h"
#include "cli/adopt/translate.h"

#define TEMP_SUFFIX ".swarm-adopt"      /* name suffix of temporary containers */
#define EMPTY_IMAGE "swarm-adopt:empty" /* image of the helper containers in volumes.c */

enum step {
    STEP_UNDECIDED,
    STEP_NONE, /* already exists here and is left unchanged */
    STEP_FINAL,
    STEP_DRAFT,
    STEP_FAILED,
};

/* One of the two daemons, with the state that was read from it for the plan. */
struct side {
    struct client *client;
    json_t *info;
    json_t *containers; /* this and the next two are the API's list responses */
    json_t *networks;
    json_t *services; /* NULL if the node is not a swarm manager */
};

struct item {
    const struct kind *kind;
    char *name;
    struct strv other_names; /* further names that select it: tags, its stack or project */
    json_t *object;          /* the API's description of the object */
    json_t *draft;           /* the draft from an earlier run, or NULL */
    char *id_here;           /* image: its ID in swarmd; NULL until known */
    struct strv users;       /* volume: containers here to remove before it is copied again */
    struct strv writers;     /* volume: containers and services that write to it in dockerd */
    bool gone;               /* removed from dockerd; @object then describes the draft */
    bool on_demand;          /* adopted only if it is named or another item needs it */
    bool active;             /* running or being written to in dockerd */
    bool runs;               /* to be started here once it is final */
    bool chosen;             /* part of the plan */
    enum step step;
    char *why;           /* reason for STEP_FAILED */
    struct item **needs; /* the items that it depends on */
    size_t n_needs;
};

struct kind {
    const char *name;
    /** list() - call item_add() for each object of this kind. */
    int (*list)(struct adopt *a, struct sw_err *err);
    /** examine() - examine a selected item: find its dependencies and whether it is active, and set
     * STEP_NONE if it already exists. An error becomes the reason why the item cannot be
     * adopted. */
    int (*examine)(struct adopt *a, struct item *it, struct sw_err *err);
    /** make() - create it in swarmd according to @it->step. Its dependencies already exist. */
    int (*make)(struct adopt *a, struct item *it, struct sw_err *err);
    /** stop() - stop it in dockerd and wait for that. NULL for kinds that do not run. */
    int (*stop)(struct adopt *a, struct item *it, struct sw_err *err);
};

extern const struct kind kind_image, kind_network, kind_volume, kind_config, kind_secret,
    kind_container, kind_service;

struct adopt {
    struct adopt_options o;
    struct side there, here;
    struct item **items;
    size_t n_items;
    struct item **order; /* the selected items, each after its dependencies */
    size_t n_order;
    struct strv notes;
};

/**
 * item_add() - add an object to the list of candidates
 * @name:   copied
 * @object: a reference is taken
 * @labels: the object's labels, which name its stack or compose project; may be NULL
 *
 * Return: the new item, owned by @a.
 */
struct item *item_add(struct adopt *a, const struct kind *kind, const char *name, json_t *object,
                      const json_t *labels);
void item_free(struct item *it);
/** item_find() - look up an item by name or by its ID in dockerd. Return: borrowed, or NULL. */
struct item *item_find(const struct adopt *a, const struct kind *kind, const char *name);
/** item_need() - record that @it depends on the item @name. Unknown names are ignored. */
void item_need(const struct adopt *a, struct item *it, const struct kind *kind, const char *name);
/** item_check_needs() - if a dependency has failed, mark @it as failed and return false. */
bool item_check_needs(struct item *it);
/** item_fail() - set STEP_FAILED with the reason @why (owned). */
void item_fail(struct item *it, char *why);
/** item_note() - add a note about @it, to be printed below the plan. @text: owned. */
void item_note(struct adopt *a, const struct item *it, char *text);

/** item_note_socket() - add a note if one of @mounts is Docker's socket. */
void item_note_socket(struct adopt *a, const struct item *it, const json_t *mounts);

/** adopt_is_draft() - whether @labels mark an object as a draft copied from this dockerd. */
bool adopt_is_draft(const struct adopt *a, const json_t *labels);
/** adopt_needs_swarm() - check that swarmd is a swarm manager. If it is not in a swarm at all, a
 * note tells the user how to create one. Return: 0; SW_E_UNAVAILABLE. */
[[nodiscard]] int adopt_needs_swarm(struct adopt *a, struct sw_err *err);

/* The side_*() requests replace the "*" in @path with @name, escaped. Return: as client_call(). */
/** side_get() - @out: returned, release with json_decref(); NULL if the daemon answers 404. */
[[nodiscard]] int side_get(const struct side *s, const char *path, const char *name, json_t **out,
                           struct sw_err *err);
[[nodiscard]] int side_post(const struct side *s, const char *path, const char *name,
                            const json_t *body, struct sw_err *err);
/** side_delete() - deleting an object that does not exist succeeds. */
[[nodiscard]] int side_delete(const struct side *s, const char *path, const char *name,
                              struct sw_err *err);
/** side_path() - @path with @name filled in. Return: release with sw_free(). */
char *side_path(const char *path, const char *name);

/** listed_is_running() - whether an entry of side.containers is running, paused or restarting. */
bool listed_is_running(const json_t *container);
/** listed_name() - the name of an entry of side.containers. Return: borrowed. */
const char *listed_name(const json_t *container);

/**
 * images_name_here() - choose the reference under which swarmd will find an adopted image
 * @reference: the reference that the container or service uses in dockerd
 * @id:        the image's ID in dockerd
 * @out:       returned; release with sw_free()
 *
 * The result is the same tag, created if necessary, or the image ID if that tag refers to another
 * image in swarmd. If the image was not adopted, it is @reference unchanged.
 */
[[nodiscard]] int images_name_here(struct adopt *a, const char *reference, const char *id,
                                   char **out, struct sw_err *err);
/** layer_copy() - copy the files that the container @it has added or changed in dockerd into the
 * container @name in swarmd. */
[[nodiscard]] int layer_copy(struct adopt *a, const struct item *it, const char *name,
                             struct sw_err *err);
/** layer_examine() - add a note if the container has deleted files, which is not carried over. */
[[nodiscard]] int layer_examine(struct adopt *a, const struct item *it, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * item.h - one thing to adopt, and what its kind does with it. Private to cli/adopt. */
#ifndef SWARM_CLI_ADOPT_ITEM_H
#define SWARM_CLI_ADOPT_ITEM_H

#include "cli/adopt/adopt.h"
#include "cli/adopt/translate.h"

#define HALF_MADE   ".swarm-adopt"      /* ends the name of a container that is only a means */
#define EMPTY_IMAGE "swarm-adopt:empty" /* of carriers (volumes.c) */

enum step {
    STEP_OPEN, /* not decided yet */
    STEP_NONE, /* it is here, and stays as it is */
    STEP_FINAL,
    STEP_DRAFT,
    STEP_FAILED,
};

struct side {
    struct client *client;
    json_t *info;
    json_t *containers; /* these three as the API lists them */
    json_t *networks;
    json_t *services; /* NULL: it is no manager */
};

struct item {
    const struct kind *kind;
    char *name;
    struct strv other_names; /* by which people may mean it, too */
    json_t *object;          /* as inspected */
    json_t *draft;           /* of an earlier run, as inspected; NULL: none */
    char *id_here;           /* of an image; NULL: not yet */
    struct strv users;       /* of a volume: the containers here that go when it is copied anew */
    struct strv writers;     /* of a volume: containers and services there */
    bool gone;               /* there: @object is its draft */
    bool on_demand;          /* adopted only when named or needed */
    bool at_work;            /* there */
    bool runs;               /* here, when it is final */
    bool chosen;
    enum step step;
    char *why; /* it failed */
    struct item **needs;
    size_t n_needs;
};

struct kind {
    const char *name;
    /** list() - item_add() for each. */
    int (*list)(struct adopt *a, struct sw_err *err);
    /** look() - at a chosen one: its needs, whether it is at work, STEP_NONE. An error is the
     * reason why this one can't be adopted. */
    int (*look)(struct adopt *a, struct item *it, struct sw_err *err);
    /** make() - here, as @it->step says; its needs are made. */
    int (*make)(struct adopt *a, struct item *it, struct sw_err *err);
    /** stop() - there, and wait for that. NULL: such things do not run. */
    int (*stop)(struct adopt *a, struct item *it, struct sw_err *err);
};

extern const struct kind kind_image, kind_network, kind_volume, kind_config, kind_secret,
    kind_container, kind_service;

struct adopt {
    struct adopt_options o;
    struct side there, here;
    struct item **items;
    size_t n_items;
    struct item **order; /* the chosen ones, each behind its needs */
    size_t n_order;
    struct strv notes;
};

/** item_add() - @name: copied. @object: a reference is taken. @labels: of the object, to find its
 * stack or project; may be NULL. Return: borrowed from @a. */
struct item *item_add(struct adopt *a, const struct kind *kind, const char *name, json_t *object,
                      const json_t *labels);
void item_free(struct item *it);
/** item_find() - by name or by its id there. Return: borrowed; NULL: none. */
struct item *item_find(const struct adopt *a, const struct kind *kind, const char *name);
/** item_need() - @it needs that one, if there is one. */
void item_need(const struct adopt *a, struct item *it, const struct kind *kind, const char *name);
/** item_has_needs() - Return: false when one of them has failed, and now @it has, too. */
bool item_has_needs(struct item *it);
/** item_fail() - @why: owned. */
void item_fail(struct item *it, char *why);
/** item_note() - for people to read below the plan. @text: owned. */
void item_note(struct adopt *a, const struct item *it, char *text);

/** item_note_socket() - when one of @mounts is Docker's socket. */
void item_note_socket(struct adopt *a, const struct item *it, const json_t *mounts);

/** adopt_is_draft() - do @labels say so, of this dockerd? */
bool adopt_is_draft(const struct adopt *a, const json_t *labels);
/** adopt_needs_swarm() - Return: 0 on a manager; SW_E_UNAVAILABLE, and a note says what to type. */
int adopt_needs_swarm(struct adopt *a, struct sw_err *err);

/* Requests to @path, whose "*" stands for @name. Return: as client_call(). */
/** side_get() - @out: returned, release with json_decref(); NULL when there is no such thing. */
int side_get(const struct side *s, const char *path, const char *name, json_t **out,
             struct sw_err *err);
int side_post(const struct side *s, const char *path, const char *name, const json_t *body,
              struct sw_err *err);
/** side_delete() - what is not there is deleted. */
int side_delete(const struct side *s, const char *path, const char *name, struct sw_err *err);
/** side_path() - Return: release with sw_free(). */
char *side_path(const char *path, const char *name);

/** listed_is_running() - a container of side.containers; paused and restarting count. */
bool listed_is_running(const json_t *container);
/** listed_name() - of such a one. Return: borrowed. */
const char *listed_name(const json_t *container);

/** images_name_here() - what to call an image that was @reference and @id there: by that name
 * where it is free or means the same. @out: returned, release with sw_free(). */
int images_name_here(struct adopt *a, const char *reference, const char *id, char **out,
                     struct sw_err *err);
/** layer_copy() - what @it has added and changed there, into the container @name here. */
int layer_copy(struct adopt *a, const struct item *it, const char *name, struct sw_err *err);
/** layer_look() - note what layer_copy() can't bring along. */
int layer_look(struct adopt *a, const struct item *it, struct sw_err *err);

#endif

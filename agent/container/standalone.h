/* SPDX-License-Identifier: Apache-2.0
 * standalone.h - containers that people run by hand: docker run. They belong to no service.
 *
 * Many clients may give orders to one container at a time; its box takes one after the other. So
 * each order waits for the one before, but for a container that is being stopped: whoever has less
 * patience is heard at once. */
#ifndef SWARM_AGENT_CONTAINER_STANDALONE_H
#define SWARM_AGENT_CONTAINER_STANDALONE_H

#include "agent/container/ctr.h"

struct plains; /* all of a node; opaque */
struct plain;  /* one; opaque */

/** plains_new() - claim those of before, before boxes_start(). @loop, @boxes: borrowed. Return: 0,
 * -ENOMEM. */
int plains_new(struct plains **out, struct uv_loop_s *loop, struct boxes *boxes,
               struct sw_err *err);
/** plains_found() - boxes_start() is done: orders that came meanwhile are carried out. */
void plains_found(struct plains *all);
/** plains_free() - forget; containers live on. Who waits for an answer gets SW_E_UNAVAILABLE. */
void plains_free(struct plains *all);

/** plain_find() - by its whole id; NULL: it is none of them. Valid until the loop's next turn. */
struct plain *plain_find(const struct plains *all, const char *id);
struct box *plain_box(const struct plain *p);
/** plains_each() - @visit gives no orders. */
void plains_each(const struct plains *all, void (*visit)(void *arg, const struct plain *p),
                 void *arg);
/** plain_code() - with which it ended last, or was not started. */
int plain_code(const struct plain *p);
/** plain_error() - why it could not be started, "": it could. */
const char *plain_error(const struct plain *p);
bool plain_is_running(const struct plain *p); /* also when its node starts it again in a moment */

/**
 * plain_create() - make one; it waits to be started
 * @spec: owned, also on failure; without a name it gets one
 * @done: once, never inside the call; @id: NULL with @err
 * Return: 0; SW_E_CONFLICT: the name is taken; SW_E_INVALID: it can't be one; -ENOMEM.
 */
int plain_create(struct plains *all, Swarm__V1__BoxSpec *spec,
                 void (*done)(void *arg, const char *id, const struct sw_err *err), void *arg,
                 struct sw_err *err);
/** plain_change() - another name, other limits or wishes; as box_change(). Return: as plain_create().
 */
int plain_change(struct plain *p, Swarm__V1__BoxSpec *spec, struct sw_err *err);

enum plain_what { PLAIN_START, PLAIN_STOP, PLAIN_RESTART, PLAIN_REMOVE };

#define PLAIN_FOREVER_MS ((int64_t)1 << 31)

struct plain_order {
    enum plain_what what;
    int signo;        /* 0: its stop signal */
    int64_t grace_ms; /* -1: its own; 0 kills; at most PLAIN_FOREVER_MS */
    bool force;       /* PLAIN_REMOVE: also a running one */
    bool volumes;     /* PLAIN_REMOVE: also its volumes without a name */
    /** done() - once, never inside plain_order(). @err: NULL: it is done; SW_E_NOT_MODIFIED: it was
     * so; SW_E_CONFLICT; SW_E_INTERNAL: it does not end, though it was killed ... May be NULL. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};
/** plain_order() - @o: copied. Return: 0, -ENOMEM. */
int plain_order(struct plain *p, const struct plain_order *o, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * standalone.h - containers that people run by hand: docker run. They belong to no service.
 *
 * Many clients may give orders to one container at a time; its container takes one after the other. So
 * each order waits for the one before, but for a container that is being stopped: whoever has less
 * patience is heard at once. */
#ifndef SWARM_AGENT_CONTAINER_STANDALONE_H
#define SWARM_AGENT_CONTAINER_STANDALONE_H

#include "agent/container/ctr.h"

struct standalone_table; /* all of a node; opaque */
struct standalone;       /* one; opaque */

/** standalone_table_new() - claim those of before, before ctr_table_start(). @loop, @ctr_table: borrowed. Return: 0,
 * -ENOMEM. */
int standalone_table_new(struct standalone_table **out, struct uv_loop_s *loop,
                         struct ctr_table *ctr_table, struct sw_err *err);
/** standalone_table_ready() - ctr_table_start() is done: orders that came meanwhile are carried out. */
void standalone_table_ready(struct standalone_table *all);
/** standalone_table_free() - forget; containers live on. Who waits for an answer gets SW_E_UNAVAILABLE. */
void standalone_table_free(struct standalone_table *all);

/** standalone_find() - by its whole id; NULL: it is none of them. Valid until the loop's next turn. */
struct standalone *standalone_find(const struct standalone_table *all, const char *id);
struct ctr *standalone_ctr(const struct standalone *p);
/** standalone_table_each() - @visit gives no orders. */
void standalone_table_each(const struct standalone_table *all,
                           void (*visit)(void *arg, const struct standalone *p), void *arg);
/** standalone_exit_code() - with which it ended last, or was not started. */
int standalone_exit_code(const struct standalone *p);
/** standalone_error() - why it could not be started, "": it could. */
const char *standalone_error(const struct standalone *p);
bool standalone_is_running(
    const struct standalone *p); /* also when its node starts it again in a moment */

/**
 * standalone_create() - make one; it waits to be started
 * @spec: owned, also on failure; without a name it gets one
 * @done: once, never inside the call; @id: NULL with @err
 * Return: 0; SW_E_CONFLICT: the name is taken; SW_E_INVALID: it can't be one; -ENOMEM.
 */
int standalone_create(struct standalone_table *all, Swarm__V1__ContainerConfig *spec,
                      void (*done)(void *arg, const char *id, const struct sw_err *err), void *arg,
                      struct sw_err *err);
/** standalone_change() - another name, other limits or wishes; as ctr_update_config(). Return: as standalone_create().
 */
int standalone_change(struct standalone *p, Swarm__V1__ContainerConfig *spec, struct sw_err *err);

enum standalone_action { STANDALONE_START, STANDALONE_STOP, STANDALONE_RESTART, STANDALONE_REMOVE };

#define STANDALONE_FOREVER_MS ((int64_t)1 << 31)

struct standalone_request {
    enum standalone_action what;
    int signo;        /* 0: its stop signal */
    int64_t grace_ms; /* -1: its own; 0 kills; at most STANDALONE_FOREVER_MS */
    bool force;       /* STANDALONE_REMOVE: also a running one */
    bool volumes;     /* STANDALONE_REMOVE: also its volumes without a name */
    /** done() - once, never inside standalone_request(). @err: NULL: it is done; SW_E_NOT_MODIFIED: it was
     * so; SW_E_CONFLICT; SW_E_INTERNAL: it does not end, though it was killed ... May be NULL. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};
/** standalone_request() - @o: copied. Return: 0, -ENOMEM. */
int standalone_request(struct standalone *p, const struct standalone_request *o,
                       struct sw_err *err);

#endif

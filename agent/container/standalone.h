/* SPDX-License-Identifier: Apache-2.0
 * standalone.h - standalone containers: those of "docker run", which belong to no service.
 *
 * Many clients may send requests for one container at the same time, but ctr.h takes one operation
 * at a time, so the requests are queued. The exception is a container that is being stopped: a
 * shorter grace period in a later request takes effect at once. */
#ifndef SWARM_AGENT_CONTAINER_STANDALONE_H
#define SWARM_AGENT_CONTAINER_STANDALONE_H

#include "agent/container/ctr.h"

struct standalone_table; /* all standalone containers of a node; opaque */
struct standalone;       /* opaque */

/** standalone_table_new() - claim the loaded standalone containers; call before ctr_table_start().
 * @loop, @ctr_table: borrowed. */
struct standalone_table *standalone_table_new(struct uv_loop_s *loop, struct ctr_table *ctr_table);
/** standalone_table_ready() - adoption is complete, so queued requests may run. */
void standalone_table_ready(struct standalone_table *table);
/** standalone_table_free() - release the memory; the containers keep running. Pending requests fail
 * with SW_E_UNAVAILABLE. */
void standalone_table_free(struct standalone_table *table);

/** standalone_find() - the standalone container with the full id @id, or NULL. Valid until the next
 * loop iteration. */
struct standalone *standalone_find(const struct standalone_table *table, const char *id);
struct ctr *standalone_ctr(const struct standalone *p);
/** standalone_table_each() - @visit must not make requests. */
void standalone_table_each(const struct standalone_table *table,
                           void (*visit)(void *arg, const struct standalone *p), void *arg);
/** standalone_exit_code() - the code of the last exit or failed start. */
int standalone_exit_code(const struct standalone *p);
/** standalone_error() - why the last start failed, or "". */
const char *standalone_error(const struct standalone *p);
/** standalone_is_running() - true also while the restart policy is restarting it. */
bool standalone_is_running(const struct standalone *p);

/**
 * standalone_create() - create a container without starting it
 * @spec: owned, also on failure; a name is generated if it has none
 * @done: called once, never inside this call, with either @id or @err
 *
 * Return: 0; SW_E_CONFLICT if the name is in use; SW_E_INVALID for a bad name or log driver.
 */
[[nodiscard]] int
standalone_create(struct standalone_table *table, Swarm__V1__ContainerConfig *spec,
                  void (*done)(void *arg, const char *id, const struct sw_err *err), void *arg,
                  struct sw_err *err);
/** standalone_adopt() - take over the stopped container of a build step, whose previous owner gets
 * no further callback. Return: 0; SW_E_INTERNAL if it cannot be saved. */
[[nodiscard]] int standalone_adopt(struct standalone_table *table, struct ctr *ctr,
                                   struct sw_err *err);
/** standalone_change() - ctr_update_config(), with a check of a new name. Return: 0; SW_E_CONFLICT;
 * SW_E_INVALID; SW_E_INTERNAL if it cannot be saved. */
[[nodiscard]] int standalone_change(struct standalone *p, Swarm__V1__ContainerConfig *spec,
                                    struct sw_err *err);

enum standalone_action { STANDALONE_START, STANDALONE_STOP, STANDALONE_RESTART, STANDALONE_REMOVE };

#define STANDALONE_FOREVER_MS ((int64_t)1 << 31)

struct standalone_request {
    enum standalone_action what;
    int signo; /* 0: the container's stop signal */
    /* -1: the container's default; 0 kills at once; at most STANDALONE_FOREVER_MS */
    int64_t grace_ms;
    bool force;   /* STANDALONE_REMOVE: kill it if it is running */
    bool volumes; /* STANDALONE_REMOVE: remove its anonymous volumes too */
    /** done() - called once, never inside standalone_request(); may be NULL. @err: NULL on success;
     * SW_E_NOT_MODIFIED if it was in that state already; SW_E_CONFLICT; SW_E_INTERNAL if it
     * survives SIGKILL; or the error of a failed start. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};
/** standalone_request() - queue a request. @o: copied. */
void standalone_request(struct standalone *p, const struct standalone_request *o);

#endif

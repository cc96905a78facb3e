/* SPDX-License-Identifier: Apache-2.0
 * put.h - create or update the objects of a stack, in a transaction of the caller.
 *
 * Nothing is proposed, and no txn_mark() is set. The functions see only the view, so what an object refers to
 * must have been committed before. Specifications are borrowed, and have a name. After an error, the
 * transaction must be discarded. */
#ifndef SWARM_MANAGER_API_CONTROL_PUT_H
#define SWARM_MANAGER_API_CONTROL_PUT_H

#include "common/base/strs.h"
#include "manager/api/control/control.h"
#include "manager/stack/writes.h"
#include "manager/view/stack/unbind.h"

#define CONTROL_STOPPED_JOB_TEXT                                                                   \
    "service %s is stopped, and a job without a schedule runs at once: start it before removing "  \
    "its schedule"

enum control_outcome { CONTROL_KEPT, CONTROL_CREATED, CONTROL_UPDATED, CONTROL_NEW_CONTENT };

/** control_network_put() - create the network, unless its stack has one of that name. With @x NULL, only check.
 * Return: CONTROL_KEPT; CONTROL_CREATED; the errors of control_network_create(). */
[[nodiscard]] int control_network_put(struct control *c, struct txn *x,
                                      const Swarm__V1__NetworkSpec *spec, struct sw_err *err);

/** control_data_put() - create or update a secret or config. Of the services that use it, only those of other
 * stacks are updated. Return: a control_outcome; the errors of control_data_update(). */
[[nodiscard]] int control_data_put(struct control *c, struct txn *x, const struct stack_file *file,
                                   struct sw_err *err);

/** control_service_put() - create or update a service. Ports are not compared with those of its own stack.
 * @spec: after control_service_prepare() and stack_unbind()
 * Return: 0; the errors of control_service_create(). */
[[nodiscard]] int control_service_put(struct control *c, struct txn *x,
                                      const Swarm__V1__ServiceSpec *spec, struct stack_put *p,
                                      struct sw_err *err);
/** control_service_has_ended() - true if a deploy of @next, unless it is a step, replaces the tasks of @s because one has ended. */
bool control_service_has_ended(const struct view_service *s, const Swarm__V1__ServiceSpec *next);
/** control_service_bind() - give the secrets and configs of @spec the IDs that belong to their names. */
void control_service_bind(const struct view *v, Swarm__V1__ServiceSpec *spec);

struct control_missing {
    /** is_pending() - whether the same deploy creates that object. */
    bool (*is_pending)(void *arg, enum view_kind kind, const char *name);
    /** refuse() - @name is NULL for the service itself. */
    void (*refuse)(void *arg, enum view_kind kind, const char *name, const char *text);
    void *arg;
};
/** control_service_check_references() - refuse each network, secret or config that @spec would not find. */
void control_service_check_references(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                      const struct control_missing *m);

/** control_check_ports() - check that no service other than @self, or those of @stack, publishes a port of @want.
 * @want and @stack may be NULL. Return: 0; SW_E_INVALID. */
[[nodiscard]] int control_check_ports(struct control *c, const Swarm__V1__EndpointSpec *want,
                                      uint64_t self, const char *stack, struct sw_err *err);

/** control_stack_writes() - these functions, for the loops of manager/stack. @c is borrowed by the result. */
struct stack_writes control_stack_writes(struct control *c);

#endif

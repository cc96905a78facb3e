/* SPDX-License-Identifier: Apache-2.0
 * submit.h - from a collection of changes to the caller's done(). Private to the folder. */
#ifndef SWARM_MANAGER_API_CONTROL_SUBMIT_H
#define SWARM_MANAGER_API_CONTROL_SUBMIT_H

#include "manager/api/control/control.h"

/* How an object that exists is changed or removed. The system itself changes objects all the time
 * (status, addresses, keys): a request that lost such a race is made again from the new state, and
 * refused only if it is no longer right there. */
struct control_change {
    enum view_kind kind;
    /** make() - check, then add to @x what is to become of @o. Called for every attempt. */
    int (*make)(struct control *c, void *op, const struct view_object *o, struct txn *x,
                struct sw_err *err);
    void (*release)(void *op); /* NULL for requests without @op */
};

/** control_change() - @how: static. @what: id, name or prefix. @op: owned; what make() needs to
 * know of the request, or NULL. */
[[nodiscard]] int control_change(struct control *c, const struct control_change *how,
                                 const char *what, void *op, control_done *done, void *arg,
                                 struct sw_err *err);
/** control_change_cluster() - control_change() of the cluster object. */
[[nodiscard]] int control_change_cluster(struct control *c, const struct control_change *how,
                                         void *op, control_done *done, void *arg,
                                         struct sw_err *err);
/** control_submit() - propose @x (owned), once. @id: text handed to done(), copied. */
[[nodiscard]] int control_submit(struct control *c, struct txn *x, const char *id,
                                 control_done *done, void *arg, struct sw_err *err);
/** control_create() - the commonest case: one new object @msg (owned). */
[[nodiscard]] int control_create(struct control *c, enum view_kind kind, void *msg,
                                 control_done *done, void *arg, struct sw_err *err);
/** control_spec_version() - the same for nodes and services, whose other parts the system changes
 * all the time: @version may be older than the object's as long as the specification, last changed
 * from version @base, has not changed since. */
[[nodiscard]] int control_spec_version(const struct view_object *o, uint64_t version, uint64_t base,
                                       struct sw_err *err);
/** control_version() - Return: 0 or SW_E_SEQUENCE with the text clients match. */
[[nodiscard]] int control_version(const struct view_object *o, uint64_t version,
                                  struct sw_err *err);

/** control_respecify() - make @next (owned) the specification of @s, and keep the current one as
 * the previous specification, unless an update repeats it.
 * @change (copied) is recorded in the history with the present time.
 * Return: the edited copy in @x, borrowed. */
Swarm__V1__Service *control_respecify(struct txn *x, const struct view_service *s,
                                      Swarm__V1__ServiceSpec *next,
                                      const Swarm__V1__SpecChange *change);

/** control_skip_run() - mark the new specification of the migration or job @edit as one that is not run.
 * @was: the service before the change; NULL for a new one. */
void control_skip_run(Swarm__V1__Service *edit, const Swarm__V1__Service *was);

/** control_check_service() - validate @spec, and resolve its references.
 * @was:   the current specification of the service @self; NULL for a new service
 * @stack: as for control_check_ports() */
[[nodiscard]] int control_check_service(struct control *c, Swarm__V1__ServiceSpec *spec,
                                        const Swarm__V1__ServiceSpec *was, uint64_t self,
                                        const char *stack, struct sw_err *err);
/** control_new_service() - a service with the checked @spec, which is owned. Return: for pb_free(). */
Swarm__V1__Service *control_new_service(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                        const struct control_origin *by);
/** control_check_exclusive_network() - refuse another network beside "host" or "none". The networks of @s
 * have their keys, or 0 if they do not exist yet. */
[[nodiscard]] int control_check_exclusive_network(const struct view *v,
                                                  const Swarm__V1__ServiceSpec *s,
                                                  struct sw_err *err);
/** control_ingress() - the ingress network, or NULL if there is none. */
const struct view_object *control_ingress(const struct view *v);

#endif

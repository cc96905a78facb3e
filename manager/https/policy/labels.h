/* SPDX-License-Identifier: Apache-2.0
 * labels.h - the route labels of a service specification. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_LABELS_H
#define SWARM_MANAGER_HTTPS_POLICY_LABELS_H

#include "common/base/strs.h"
#include "common/rules/route.h"
#include "manager/view/view.h"

struct route_label { /* {0} is before the first label */
    const char *key; /* borrowed from the specification */
    struct sw_route route;
    struct sw_err invalid; /* why it cannot be served; the code is 0 if it can */

    /* private */
    size_t next;
    const char *closed_by;
};

/** route_label_next() - read the next route label of @spec into @l. Labels of the container follow
 * those of the service, and are invalid. If an invalid label has auth or allow, all others are invalid
 * too. Return: false after the last one. */
bool route_label_next(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                      struct route_label *l);
/** route_labels_exist() - true if there is such a label. It parses none. @spec may be NULL. */
bool route_labels_exist(const Swarm__V1__ServiceSpec *spec);
/** route_label_status() - the stored status of label number @i of @s, which is @l. Borrowed; NULL if
 * the leader has not written it yet. */
const Swarm__V1__RouteStatus *route_label_status(const Swarm__V1__Service *s, size_t i,
                                                 const struct route_label *l);

/** route_labels_need_ingress() - true if the tasks of @spec must be reachable for the proxy. */
bool route_labels_need_ingress(const struct view *v, const Swarm__V1__ServiceSpec *spec);
/** route_labels_are_attached() - EndpointSpec.routed of @spec, which may be NULL. */
bool route_labels_are_attached(const Swarm__V1__ServiceSpec *spec);
/** route_labels_resolve() - set EndpointSpec.routed in @spec, which replaces @was (NULL for a new
 * service). Disabling HTTPS does not clear it, because that would replace the tasks. */
void route_labels_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was);
/** route_labels_check_removal() - refuse to remove @secret while HTTPS is enabled and a route uses it.
 * Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int route_labels_check_removal(const struct view *v, const struct view_object *secret,
                                             struct sw_err *err);

struct route_request {   /* what else a deploy does */
    bool secrets_change; /* so the secret of a route is not read */
    const char *removed; /* the names of the services that it removes, with commas; or NULL */
};

/** route_labels_warn() - append the warnings for such a request, other than those about the syntax and
 * the place of a label, which common/rules/settings gives. */
void route_labels_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__ServiceSpec *was, struct route_request r,
                       struct sw_strs *out);

#endif

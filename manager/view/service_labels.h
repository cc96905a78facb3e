/* SPDX-License-Identifier: Apache-2.0
 * service_labels.h - present a service specification to the parsers of common/rules/service. Pure. */
#ifndef SWARM_MANAGER_VIEW_SERVICE_LABELS_H
#define SWARM_MANAGER_VIEW_SERVICE_LABELS_H

#include "common/rules/service/labels.h"
#include "manager/view/view.h"

/** service_labels() - the labels and their context of @spec, which the result borrows. Allocates
 * nothing. If @spec is NULL, the result has no labels. */
struct sw_labels service_labels(const Swarm__V1__ServiceSpec *spec);
/** service_labels_only() - likewise for @a, which may be NULL, without the context. */
struct sw_labels service_labels_only(const Swarm__V1__Annotations *a);

#endif

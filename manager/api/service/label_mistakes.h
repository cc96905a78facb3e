/* SPDX-License-Identifier: Apache-2.0
 * label_mistakes.h - the labels for which the specification of a service is refused. Pure. */
#ifndef SWARM_MANAGER_API_SERVICE_LABEL_MISTAKES_H
#define SWARM_MANAGER_API_SERVICE_LABEL_MISTAKES_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/**
 * label_mistakes_find() - append a line to @out for each setting that is wrong or cannot take effect
 * @spec:    after api_zones_attach(); has a container but need not be valid
 * @was:     the specification that it replaces, or NULL
 * @preview: of a deploy. Otherwise the mistakes that @was has too are left out, so that a stored
 *           service can be scaled and updated.
 */
void label_mistakes_find(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, bool preview, struct sw_buf *out);

#endif

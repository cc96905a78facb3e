/* SPDX-License-Identifier: Apache-2.0
 * mount_options.h - the subpaths of volumes that the first release stored and did not apply. */
#ifndef SWARM_MANAGER_API_CONTROL_MOUNT_OPTIONS_H
#define SWARM_MANAGER_API_CONTROL_MOUNT_OPTIONS_H

#include "manager/view/view.h"

/** mount_options_inherit() - disable each subpath of @next that @current has too and does not apply.
 * The first release stored a subpath and mounted the whole volume, and an unrelated update must not
 * hide the files of such a service. */
void mount_options_inherit(Swarm__V1__ServiceSpec *next, const Swarm__V1__ServiceSpec *current);

#endif

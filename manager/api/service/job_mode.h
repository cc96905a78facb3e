/* SPDX-License-Identifier: Apache-2.0
 * job_mode.h - the job mode that the label swarm.cron implies.
 *
 * Docker's client sends the mode "replicated" for a stack file that names none. Such a service would run
 * its command at once and restart it forever. */
#ifndef SWARM_MANAGER_API_SERVICE_JOB_MODE_H
#define SWARM_MANAGER_API_SERVICE_JOB_MODE_H

#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

/**
 * job_mode_imply() - turn a replicated or global @spec with swarm.cron into a job of that kind
 * @was:      the specification that @spec replaces, or NULL. A mode never changes, so an update is
 *            converted only if @was is a job.
 * @warnings: gets what was changed
 */
void job_mode_imply(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                    struct sw_strs *warnings);

#endif

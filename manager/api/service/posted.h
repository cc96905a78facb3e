/* SPDX-License-Identifier: Apache-2.0
 * posted.h - decode the specification of a service that a client has sent, alone or in a deploy. Pure. */
#ifndef SWARM_MANAGER_API_SERVICE_POSTED_H
#define SWARM_MANAGER_API_SERVICE_POSTED_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

struct api_posted_service { /* all borrowed */
    json_t *body;
    const Swarm__V1__ServiceSpec *was;   /* the one that it replaces, or NULL */
    bool has_old_networks;               /* the client may know only Spec.Networks */
    const char *auth, *digest, *volumes; /* the headers of /services/create; each may be NULL */
};

/** api_read_service() - decode @p, and append to @warnings what is ignored.
 * @out: returned, pb_free(); it has a container, but need not be valid. Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int api_read_service(const struct api_posted_service *p, Swarm__V1__ServiceSpec **out,
                                   struct sw_strs *warnings, struct sw_err *err);
/** api_default_mode() - give @s one replica if it has no mode. */
void api_default_mode(Swarm__V1__ServiceSpec *s);

/**
 * job_mode_imply() - turn a replicated or global @spec with swarm.cron into a job of that kind
 * @was:      the specification that @spec replaces, or NULL. A mode never changes, so an update is
 *            converted only if @was is a job.
 * @warnings: gets what was changed
 */
void job_mode_imply(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                    struct sw_strs *warnings);

#endif

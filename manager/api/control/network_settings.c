/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/network_settings.h"

#include <string.h>

#include "common/rules/endpoint_options.h"
#include "manager/view/level.h"

static bool has_endpoint_options(const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; spec != NULL && spec->task != NULL && i < spec->task->n_networks; i++) {
        const Swarm__V1__NetworkAttachmentSpec *at = spec->task->networks[i];

        for (size_t j = 0; j < at->n_driver_opts; j++)
            if (strcmp(at->driver_opts[j]->key, SW_ENDPOINT_IFNAME) == 0 ||
                strcmp(at->driver_opts[j]->key, SW_ENDPOINT_SYSCTLS) == 0)
                return true;
    }
    return false;
}

int network_settings_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err)
{
    static const struct level_feature feature = { "an interface name or sysctl in DriverOpts",
                                                  SW_LEVEL_OPTIONS, true };

    return has_endpoint_options(spec) && !has_endpoint_options(was) ? level_use(v, &feature, x, err)
                                                                    : 0;
}

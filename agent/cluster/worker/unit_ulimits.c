/* SPDX-License-Identifier: Apache-2.0
 * unit_ulimits.c - lower the ulimits of a task to what this node can grant, if its service allows it. */
#include <linux/capability.h>
#include <sys/resource.h>

#include "agent/cluster/worker/unit.h"
#include "agent/sandbox/core/caps.h"
#include "agent/sandbox/core/ulimit.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"

/* The shim inherits the limits of swarmd. As an rlim_t, -1 is RLIM_INFINITY. */
static void clamp(struct unit *u, Swarm__V1__Ulimit *limit)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    int resource = ulimit_resource(limit->name);
    struct rlimit own;

    if (resource < 0 || getrlimit((__rlimit_resource_t)resource, &own) < 0 ||
        (rlim_t)limit->hard <= own.rlim_max)
        return;
    limit->hard = (int64_t)own.rlim_max;
    if ((rlim_t)limit->soft > own.rlim_max)
        limit->soft = limit->hard;
    text = sw_asprintf(SW_PROJECT_KEPT_NOTICE "service %s: ulimit %s is lowered to %lld, because "
                                              "swarmd on %s cannot raise its hard limit",
                       task_assigned(u->task)->service_name, limit->name, (long long)limit->hard,
                       u->w->hostname);
    task_add_notice(u->task, text);
}

void unit_clamp_ulimits(struct unit *u, Swarm__V1__ContainerSpec *c)
{
    /* setrlimit(2) needs the capability in the initial user namespace. */
    if (!translate_setting(task_assigned(u->task), SW_LABEL_CLAMP_ULIMITS) ||
        (!sw_in_user_ns() && (caps_available() & CAPS_BIT(CAP_SYS_RESOURCE)) != 0))
        return;
    for (size_t i = 0; i < c->n_ulimits; i++)
        clamp(u, c->ulimits[i]);
}

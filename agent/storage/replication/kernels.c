/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/kernels.h"

#include <string.h>

#include "agent/base/problem/problem.h"
#include "common/rules/node/software.h"

struct kernel_release kernels_newest_without_drbd(const char *root)
{
    const struct kernel_release running = kernel_running();
    struct kernel_release newest = kernel_newest(root);

    if (strcmp(running.name, newest.name) == 0 ||
        kernel_drbd(root, newest.name) != SWARM__V1__NODE_SOFTWARE__MODULE__ABSENT)
        newest.name[0] = '\0';
    return newest;
}

void kernels_update_problem(const struct kernel_release *lacking, bool has_copy)
{
    if (has_copy && lacking->name[0] != '\0')
        problem_set("drbd-module", 0, PROBLEM_WARNING,
                    "Linux %.64s has no module drbd, so this node's replicated volumes will not "
                    "work after a reboot: run \"" SW_INSTALL_COMMAND "\"",
                    lacking->name);
    else
        problem_clear("drbd-module", 0);
}

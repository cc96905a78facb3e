/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/mounts.h"

#include "agent/cluster/mounts/mounts.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/rules/service/container_path.h"

#define CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

static void exclude(struct backup_mount_plan *p, const char *cause, const char *reason)
{
    p->cause = cause;
    (void)sw_err_set(&p->reason, SW_E_PRECONDITION, "%s", reason);
}

static void check(const struct agent_api *a, const struct task_mount *m,
                  struct backup_mount_plan *p)
{
    if (m->remote)
        exclude(p, "remote", "it is on a network file system, so its files are not on the node");
    else if (policy_check_volume_transfer(a->policy, &p->reason) < 0 ||
             policy_check_directory(a->policy, m->path, &p->reason) < 0)
        p->cause = "policy";
    else if (m->is_file || m->content == CONTENT(SPECIAL))
        exclude(p, "type",
                "it is not a directory; mount the directory that contains it, or make the mount "
                "read-only");
    else if (sw_container_path_contains(m->path, a->state_dir))
        exclude(p, "state",
                "it contains the state directory of swarmd; mount a subdirectory, or make the "
                "mount read-only");
    sw_text_repair(p->reason.msg);
}

bool backup_mount_plan(const struct agent_api *a, const struct writers *all, const char *name,
                       struct backup_mount_plan *out)
{
    const bool declared = writers_declare_backup(all, name);
    struct task_mount m;

    if (writers_mode(all, name, NULL, 0) == SW_BACKUP_OFF ||
        volume_find(a->volumes, name, VOLUME_FOR_FILES) != NULL ||
        !task_mounts_find(a->mounts, name, &m) ||
        (!declared && (m.remote || m.content == CONTENT(SPECIAL))))
        return false;
    *out = (struct backup_mount_plan){ .path = m.path, .declared = declared, .written = m.written };
    check(a, &m, out);
    return true;
}

int backup_mount_source(const struct agent_api *a, const struct writers *all, const char *name,
                        char **path, struct sw_err *err)
{
    struct backup_mount_plan plan;

    if (!backup_mount_plan(a, all, name, &plan))
        return sw_err_set(err, SW_E_NOT_FOUND, "no task on node %s has the mount %s any more",
                          a->hostname, name);
    if (plan.cause != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "%s cannot be saved: %s", name, plan.reason.msg);
    *path = sw_strdup(plan.path);
    return 0;
}

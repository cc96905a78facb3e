/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/mounts.h"

#include "agent/cluster/mounts/mounts.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"

#define CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

static void exclude(struct backup_mount_plan *p, const char *cause, const char *reason)
{
    p->cause = cause;
    (void)sw_err_set(&p->reason, SW_E_PRECONDITION, "%s", reason);
}

static void check_bind(const struct agent_api *a, const struct task_mount *m,
                       struct backup_mount_plan *p)
{
    if (policy_check_directory(a->policy, m->path, &p->reason) < 0)
        p->cause = "policy";
    else if (m->remote)
        exclude(p, "remote", "it is on a network file system, so its files are not on the node");
    else if (m->is_file || m->content == CONTENT(SPECIAL))
        exclude(p, "type", "it is not a directory; mount the directory that contains it");
    else if (sw_container_path_contains(m->path, a->state_dir))
        exclude(p, "state", "it contains the state directory of swarmd");
}

/* Return: as backup_mount_plan(). */
static bool decide(const struct agent_api *a, const struct writers *all, const char *name,
                   struct task_mount *m, struct backup_mount_plan *out)
{
    const bool off = writers_mode(all, name, NULL, 0) == SW_BACKUP_OFF;

    if (off || !task_mounts_find(a->mounts, name, m))
        return false;
    *out = (struct backup_mount_plan){ .path = m->path };
    if (policy_check_volume_transfer(a->policy, &out->reason) < 0)
        out->cause = "policy";
    else if (sw_backup_is_bind(name))
        check_bind(a, m, out);
    sw_text_repair(out->reason.msg);
    return true;
}

bool backup_mount_plan(const struct agent_api *a, const struct writers *all, const char *name,
                       struct backup_mount_plan *out)
{
    struct task_mount m;

    return volume_find(a->volumes, name, VOLUME_FOR_FILES) == NULL &&
           decide(a, all, name, &m, out) &&
           (sw_backup_is_bind(name) || m.content != CONTENT(EMPTY));
}

/* An anonymous volume that is empty by now does not make its group fail. */
int backup_mount_source(const struct agent_api *a, const struct writers *all, const char *name,
                        char **path, struct sw_err *err)
{
    struct backup_mount_plan plan;
    struct task_mount m;

    if (!decide(a, all, name, &m, &plan))
        return sw_err_set(err, SW_E_NOT_FOUND, "no task on node %s has the mount %s any more",
                          a->hostname, name);
    if (plan.cause != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "%s cannot be saved: %s", name, plan.reason.msg);
    *path = sw_strdup(plan.path);
    return 0;
}

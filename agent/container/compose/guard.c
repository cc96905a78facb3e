/* SPDX-License-Identifier: Apache-2.0
 * guard.c - keep Compose and a stack from running one project on the same data.
 *
 * Both name a volume PROJECT_NAME, so "compose run" in a deployed project would start a second
 * database on the files of the first. A container of Compose is therefore refused a service's
 * volume, and a task waits while such a container is running with its volume or folder.
 *
 * Read-only mounts do not count. Nor does a container with another project name and another service
 * name, because it has the volume only if its user has asked for that. */
#include <errno.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/volume/need.h"
#include "common/base/alloc.h"
#include "proto/data_mount.h"
#include "proto/label_list.h"

/* Return: NULL unless @ctr is a standalone container with that label. */
static const char *compose_label(const struct ctr *ctr, const char *key)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    return ctr_spec(ctr)->owner[0] == '\0' ? label_list_get(c->n_labels, c->labels, key) : NULL;
}

/* A stack's service is named STACK_SERVICE. @name: that of the service or of a task's container. */
static bool is_same_project(const struct ctr *compose, const char *name)
{
    const char *project = compose_label(compose, "com.docker.compose.project");
    const char *service = compose_label(compose, "com.docker.compose.service");
    const size_t len = strcspn(name, ".");
    const size_t n = service != NULL ? strlen(service) : len;

    if (project == NULL)
        return false;
    return (strncmp(name, project, strlen(project)) == 0 && name[strlen(project)] == '_') ||
           (n < len && name[len - n - 1] == '_' && memcmp(&name[len - n], service, n) == 0);
}

static bool is_written(const Swarm__V1__Mount *m)
{
    return !m->read_only && m->source[0] != '\0' && data_mount_kind(m) != DATA_MOUNT_NONE;
}

static bool writes_to(const struct ctr *ctr, const char *source)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, source) == 0 && is_written(c->mounts[i]))
            return true;
    }
    return false;
}

static bool is_task(const struct ctr *ctr)
{
    return strcmp(ctr_spec(ctr)->owner, "task") == 0;
}

static int check_task(const struct ctr *task, const char *source, struct sw_err *err)
{
    sw_list_each(l, &task->table->list)
    {
        const struct ctr *other = sw_list_entry(l, struct ctr, link);

        if ((other->stage == CTR_RUNNING || other->work == CTR_WORK_START) &&
            is_same_project(other, ctr_spec(task)->name) && writes_to(other, source))
            return sw_err_set(err, -EAGAIN,
                              "Compose is still running with %.80s; on this node, run \"swarm "
                              "stop %.80s\"",
                              source, ctr_spec(other)->name);
    }
    return 0;
}

static int check_compose(const struct ctr *compose, const char *source, struct sw_err *err)
{
    const struct volumes *volumes = compose->table->o.volumes;
    const char *user = volumes != NULL ? volume_needed_by(volumes, source) : NULL;
    SW_CLEANUP(sw_free_ptr) char *service = NULL;

    /* Only the tasks themselves show the users of a folder. A prepared one starts without another check. */
    sw_list_each(l, &compose->table->list)
    {
        const struct ctr *other = sw_list_entry(l, struct ctr, link);

        if (is_task(other) && other->container != NULL && other->stage != CTR_DEAD &&
            is_same_project(compose, ctr_spec(other)->name) && writes_to(other, source))
            user = ctr_spec(other)->name;
    }
    if (user == NULL || !is_same_project(compose, user))
        return 0;
    service = sw_strndup(user, strcspn(user, "."));
    return sw_err_set(err, SW_E_FORBIDDEN,
                      "%.64s has the data of service %.40s, which a second writer can destroy; to "
                      "run a command there, use \"swarm service exec %.40s COMMAND\"",
                      source, service, service);
}

int ctr_check_compose(const struct ctr *ctr, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    if (!is_task(ctr) && compose_label(ctr, "com.docker.compose.project") == NULL)
        return 0;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (is_written(c->mounts[i]) &&
            (is_task(ctr) ? check_task : check_compose)(ctr, c->mounts[i]->source, err) < 0)
            return err->code;
    }
    return 0;
}

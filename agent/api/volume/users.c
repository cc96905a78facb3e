/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/users.h"

#include <errno.h>
#include <string.h>

#include "agent/api/volume/backup_mounts.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/rules/service/backup_mount.h"

struct walk {
    const struct agent_api *a;
    const char *name;
    volume_user_visit *visit;
    void *arg;
};

static void visit_id(void *arg, const char *id)
{
    const struct walk *w = arg;
    const struct ctr *ctr = ctr_table_find(w->a->ctr_table, id);
    struct ctr_info info;

    if (ctr == NULL)
        return;
    ctr_get_info(ctr, &info);
    w->visit(w->arg, ctr, &info);
}

/* The name of an anonymous volume is derived from its container, and is in no specification. */
static int each_anonymous_user(struct walk *w, const char *name, struct sw_err *err)
{
    json_auto_t *containers = api_container_list(w->a, true);
    const json_t *c, *m;
    size_t i, k;

    if (containers == NULL)
        return sw_err_set(err, -ENOMEM, "find the users of volume %s: out of memory", name);
    json_array_foreach(containers, i, c)
    {
        json_array_foreach(docker_json_get(c, "Mounts"), k, m)
        {
            const char *mounted = docker_json_str(m, "Name");

            if (mounted != NULL && strcmp(mounted, name) == 0)
                visit_id(w, docker_json_str(c, "Id"));
        }
    }
    return 0;
}

static void visit_mount_writer(void *arg, struct ctr *ctr)
{
    const struct walk *w = arg;
    struct ctr_info info;

    ctr_get_info(ctr, &info);
    if (backup_mount_is_written_by(w->a, w->name, &info))
        w->visit(w->arg, ctr, &info);
}

int volume_each_user(const struct agent_api *a, const char *name, volume_user_visit *visit,
                     void *arg, struct sw_err *err)
{
    struct walk w = { a, name, visit, arg };

    if (volume_find(a->volumes, name, VOLUME_FOR_FILES) == NULL && sw_backup_is_bind(name)) {
        ctr_table_each(a->ctr_table, NULL, visit_mount_writer, &w);
        return 0;
    }
    if (volume_find(a->volumes, name, VOLUME_FOR_FILES) == NULL)
        return each_anonymous_user(&w, name, err);
    if (!ctr_table_volume_users(a->ctr_table, name, visit_id, &w))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s may be in use by a container whose record is unreadable",
                          name);
    return 0;
}

struct search {
    const char *name;
    bool found, has_options;
    char *path; /* owned */
};

static bool find_anonymous(void *arg, const json_t *volume, const char *user)
{
    struct search *s = arg;

    (void)user;
    s->found = strcmp(docker_json_str(volume, "Name"), s->name) == 0;
    if (s->found)
        s->path = sw_strdup(docker_json_str(volume, "Mountpoint"));
    return !s->found;
}

/* @s->name is "" for an anonymous volume. */
static void find_mount_options(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    const Swarm__V1__ContainerSpec *c = info->spec->container;
    struct search *s = arg;

    (void)ctr;
    for (size_t i = 0; i < c->n_mounts; i++)
        s->has_options |=
            c->mounts[i]->n_volume_driver_opts > 0 && strcmp(c->mounts[i]->source, s->name) == 0;
}

int volume_find_files(const struct agent_api *a, const char *name, char **path, struct sw_err *err)
{
    const struct volume *v = volume_find(a->volumes, name, VOLUME_FOR_FILES);
    struct search s = { .name = name };
    struct sw_err ignored;

    if (v != NULL) {
        const char *files;

        if (volume_files(v, &files, err) < 0)
            return err->code;
        s.path = sw_strdup(files);
    } else {
        if (api_anonymous_volumes_each(a, find_anonymous, &s, err) < 0)
            return err->code;
        if (!s.found)
            return sw_err_set(err, SW_E_NOT_FOUND, "no such volume on node %s: %s", a->hostname,
                              name);
        s.name = "";
    }
    if ((v == NULL || v->driver->describe(v).options_in_mounts) &&
        volume_each_user(a, name, find_mount_options, &s, &ignored) == -ENOMEM) {
        sw_free(s.path);
        return sw_err_set(err, -ENOMEM, "out of memory");
    }
    if (s.has_options) {
        sw_free(s.path);
        return volume_refuse_driver_options(name, err);
    }
    *path = s.path;
    return 0;
}

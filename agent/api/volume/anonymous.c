/* SPDX-License-Identifier: Apache-2.0
 * anonymous.c - anonymous volumes. They are stored in their container's directory, not by
 * agent/volume, so they are found through the containers' mounts and listed with the named
 * volumes. */
#include <errno.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/volume/move_state.h"
#include "common/base/time.h"
#include "common/json/member.h"

/* @c: an entry of GET /containers/json */
static json_t *volume_json(const json_t *c, const json_t *mount)
{
    char created[SW_RFC3339_MAX];

    sw_rfc3339(docker_json_int(c, "Created", 0) * SW_NS_PER_S, created);
    return json_pack("{s:s, s:s, s:{s:s}, s:s, s:s, s:n, s:s}", "CreatedAt", created, "Driver",
                     "local", "Labels", VOLUME_ANONYMOUS, "", "Mountpoint",
                     docker_json_text(mount, "Source"), "Name", docker_json_text(mount, "Name"),
                     "Options", "Scope", "local");
}

/* A stopped container may still name a volume that has been moved to another node. */
static bool is_named(const struct agent_api *a, const json_t *mount)
{
    const char *dir = volumes_dir(a->volumes);
    const char *source = docker_json_text(mount, "Source");

    return strcmp(docker_json_text(mount, "Driver"), "local") != 0 ||
           volume_get(a->volumes, &volume_driver_local, docker_json_text(mount, "Name")) != NULL ||
           (strncmp(source, dir, strlen(dir)) == 0 && source[strlen(dir)] == '/');
}

int api_anonymous_volumes_each(const struct agent_api *a,
                               bool (*visit)(void *arg, const json_t *volume, const char *user),
                               void *arg, struct sw_err *err)
{
    json_auto_t *containers = api_container_list(a, true);
    json_auto_t *seen = json_object();
    const json_t *c;
    const json_t *m;
    bool more = true;
    size_t i;
    size_t k;

    if (containers == NULL)
        return sw_err_set(err, -ENOMEM, "list anonymous volumes: out of memory");
    json_array_foreach(containers, i, c)
    {
        json_array_foreach(docker_json_get(c, "Mounts"), k, m)
        {
            const char *name = docker_json_text(m, "Name");
            json_t *v;

            if (!more || strcmp(docker_json_text(m, "Type"), "volume") != 0 || name[0] == '\0' ||
                json_object_get(seen, name) != NULL || is_named(a, m))
                continue;
            v = volume_json(c, m);
            more = visit(arg, v, docker_json_text(c, "Id"));
            (void)json_object_set_new(seen, name, v);
        }
    }
    return 0;
}

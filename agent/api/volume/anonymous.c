/* SPDX-License-Identifier: Apache-2.0
 * anonymous.c - anonymous volumes. They are stored in their container's directory, not by
 * agent/volume, so they are found through the containers' mounts and listed with the named
 * volumes. */
#include "agent/api/volume/anonymous.h"

#include <errno.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/local.h"
#include "agent/volume/move_state.h"
#include "common/base/alloc.h"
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

struct removal {
    struct http_request *req;
    struct volumes *volumes;
    char *name;
};

/* The container has left its anonymous volumes to the node. */
static void on_container_removed(void *arg, const struct sw_err *failed)
{
    struct removal *r = arg;
    struct sw_err err;

    if (failed != NULL)
        http_reply_err(r->req, failed);
    else if (local_volume_remove(r->volumes, r->name, true, &err) < 0)
        http_reply_err(r->req, &err);
    else
        http_reply_empty(r->req, 204);
    sw_free(r->name);
    sw_free(r);
}

void api_anonymous_volume_remove(struct http_request *req, const struct agent_api *a,
                                 const char *name, const char *user)
{
    struct worker_request request = { .remove = true, .done = on_container_removed };
    struct sw_err err;
    bool known;

    if (a->worker == NULL || !worker_task_has_ended(a->worker, user) ||
        volume_users(a->volumes, name, &known) > 0) {
        http_reply_error(req, 409, "remove %s: volume is in use - [%s]", name, user);
        return;
    }
    request.arg =
        sw_memdup(&(struct removal){ req, a->volumes, sw_strdup(name) }, sizeof(struct removal));
    if (worker_request(a->worker, user, &request, &err) < 0)
        on_container_removed(request.arg, &err);
}

/* SPDX-License-Identifier: Apache-2.0
 * inspect_mounts.c - "Mounts" of docker inspect.
 *
 * Source of the modes: moby daemon/volumes_unix.go, setBindModeIfNull(). */
#include <string.h>

#include "agent/api/container/inspect.h"
#include "agent/volume/mounts.h"
#include "common/base/macro.h"
#include "common/json/member.h"

/* ".../volumes/NAME/_data" */
static json_t *volume_name(const char *path)
{
    const char *end = strrchr(path, '/');
    const char *start = end;

    while (start != NULL && start > path && start[-1] != '/')
        start--;
    return end != NULL ? json_stringn(start, (size_t)(end - start)) : json_string(path);
}

/* Returns "ro" for the entry "data:/data:ro" of HostConfig.Binds, or NULL if no entry mounts at
 * @target. */
static const char *mode_of_bind(const json_t *host, const char *target)
{
    const json_t *binds = docker_json_get(host, "Binds");
    const json_t *v;
    size_t len = strlen(target);
    size_t i;

    json_array_foreach(binds, i, v)
    {
        const char *at = json_is_string(v) ? strchr(json_string_value(v), ':') : NULL;

        if (at != NULL && strcspn(at + 1, ":") == len && strncmp(at + 1, target, len) == 0)
            return at[len + 1] == ':' ? at + len + 2 : "";
    }
    return NULL;
}

static bool is_in_host_mounts(const json_t *host, const char *target)
{
    const json_t *v;
    size_t i;

    json_array_foreach(docker_json_get(host, "Mounts"), i, v)
    {
        const char *at = docker_json_str(v, "Target");

        if (at != NULL && strcmp(at, target) == 0)
            return true;
    }
    return false;
}

/* Returns the options given with the mount. Docker shows "z" for a named volume that has none. @m
 * is NULL for a volume that the image declares. */
static const char *mode(const struct container_view *t, const json_t *host,
                        const Swarm__V1__Mount *m)
{
    const char *given = m != NULL ? mode_of_bind(host, m->target) : NULL;

    if (given != NULL && given[0] != '\0')
        return given;
    return m != NULL && m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' &&
                   (given != NULL || !t->standalone || is_in_host_mounts(host, m->target))
               ? "z"
               : "";
}

static json_t *mount_json(size_t type, const struct container_mount *at, const char *mode_text,
                          const Swarm__V1__Mount *m)
{
    static const char *const types[] = { "bind", "volume", "tmpfs", "npipe", "cluster", "image" };
    const char *from = m != NULL && m->type == SWARM__V1__MOUNT__TYPE__IMAGE ? m->source
                       : at->source != NULL                                  ? at->source
                                                                             : "";
    json_t *o;

    if (type >= SW_ARRAY_LEN(types))
        return NULL;
    o = json_pack("{s:s,s:s,s:s,s:s,s:b,s:s}", "Type", types[type], "Source", from, "Destination",
                  at->target, "Mode", mode_text, "RW", (int)!at->read_only, "Propagation",
                  type != SWARM__V1__MOUNT__TYPE__BIND ? ""
                  : at->propagation != NULL            ? at->propagation
                                                       : "rprivate");
    if (type == SWARM__V1__MOUNT__TYPE__IMAGE)
        (void)json_object_set_new(o, "Name", json_string(from));
    if (type == SWARM__V1__MOUNT__TYPE__VOLUME) {
        (void)json_object_set_new(o, "Name",
                                  m != NULL && m->source[0] != '\0' ? json_string(m->source)
                                                                    : volume_name(from));
        (void)json_object_set_new(o, "Driver",
                                  json_string(m != NULL ? volume_mount_driver_name(m) : "local"));
    }
    return o;
}

json_t *inspect_mounts(const struct container_view *t, const struct container_spec *c)
{
    /* the stored specification, in which volumes carry their own options */
    const Swarm__V1__ContainerSpec *w = t->spec->container;
    const Swarm__V1__StandaloneOptions *asked = t->spec->options;
    json_t *host =
        asked != NULL && w->n_mounts > 0
            ? json_loadb((const char *)asked->host_config.data, asked->host_config.len, 0, NULL)
            : NULL;
    json_t *out = json_array();

    for (size_t i = 0; c != NULL && i < c->mounts_len; i++) {
        /* NULL: a volume of the image */
        const Swarm__V1__Mount *m = i < w->n_mounts ? w->mounts[i] : NULL;
        size_t type = m != NULL ? (size_t)m->type : SWARM__V1__MOUNT__TYPE__VOLUME;
        json_t *o = mount_json(type, &c->mounts[i], mode(t, host, m), m);

        if (m != NULL && docker_json_get(docker_json_get(host, "Tmpfs"), m->target) != NULL)
            json_decref(o); /* docker run --tmpfs appears only in HostConfig.Tmpfs */
        else if (o != NULL)
            (void)json_array_append_new(out, o);
    }
    json_decref(host);
    return out;
}

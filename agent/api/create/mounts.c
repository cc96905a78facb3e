/* SPDX-License-Identifier: Apache-2.0
 * mounts.c - docker run -v and --tmpfs, and the options of HostConfig.Mounts.
 *
 * Source: moby volume/mounts/linux_parser.go and the handler of POST /containers/create. */
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

static int add(Swarm__V1__ContainerSpec *c, Swarm__V1__Mount__Type type, const char *source,
               const char *target, Swarm__V1__Mount **out, struct sw_err *err)
{
    Swarm__V1__Mount *m;

    if (target[0] != '/')
        return sw_err_set(err, SW_E_INVALID, "invalid mount path: '%s' mount path must be absolute",
                          target);
    if (spec_find_mount(c, target) != NULL)
        return sw_err_set(err, SW_E_INVALID, "Duplicate mount point: %s", target);
    m = pb_new(&swarm__v1__mount__descriptor);
    pb_set_string(&m->source, source);
    pb_set_string(&m->target, target);
    pb_add(&c->n_mounts, &c->mounts, m);
    m->type = type;
    *out = m;
    return 0;
}

/* Parses options such as "ro,Z". The SELinux relabeling options are accepted and ignored. */
static int read_mode(Swarm__V1__Mount *m, char *mode, struct sw_err *err)
{
    static const char *const ignored[] = { "rw", "z", "Z", "consistent", "cached", "delegated" };
    static const char *const propagations[] = { "private", "rprivate", "shared",
                                                "rshared", "slave",    "rslave" };
    char *next = NULL;

    for (char *word = strtok_r(mode, ",", &next); word != NULL; word = strtok_r(NULL, ",", &next)) {
        bool known = strcmp(word, "ro") == 0 || strcmp(word, "nocopy") == 0;

        m->read_only |= strcmp(word, "ro") == 0;
        m->volume_nocopy |= strcmp(word, "nocopy") == 0;
        for (size_t i = 0; i < SW_ARRAY_LEN(ignored); i++)
            known |= strcmp(word, ignored[i]) == 0;
        for (size_t i = 0; i < SW_ARRAY_LEN(propagations); i++) {
            if (strcmp(word, propagations[i]) != 0)
                continue;
            known = true;
            pb_set_string(&m->propagation, word);
        }
        if (!known)
            return sw_err_set(err, SW_E_INVALID, "invalid mode: %s", word);
    }
    return 0;
}

static unsigned depth(const char *path)
{
    unsigned n = 0;

    for (; *path != '\0'; path++)
        n += path[0] == '/' && path[1] != '/' && path[1] != '\0';
    return n;
}

/* "/etc:/etc:ro", "data:/data" */
static int parse_bind(Swarm__V1__ContainerSpec *c, const char *text, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    Swarm__V1__Mount *m = NULL;
    char *target;
    char *mode;
    int r;

    target = strchr(copy, ':');
    if (target == NULL || target == copy)
        return sw_err_set(err, SW_E_INVALID, "invalid volume specification: '%s'", text);
    *target++ = '\0';
    mode = strchr(target, ':');
    if (mode != NULL)
        *mode++ = '\0';
    if (target[0] != '/' || depth(target) == 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid volume specification: '%s': invalid mount config for type \"%s\": "
            "%s%s%s",
            text, copy[0] == '/' ? "bind" : "volume",
            target[0] == '/' ? "invalid specification: destination can't be '/'"
                             : "invalid mount path: '",
            target[0] == '/' ? "" : target,
            target[0] == '/' ? "" : "' mount path must be absolute");
    r = add(c, copy[0] == '/' ? SWARM__V1__MOUNT__TYPE__BIND : SWARM__V1__MOUNT__TYPE__VOLUME, copy,
            target, &m, err);
    if (r < 0)
        return r;
    m->create_mountpoint = copy[0] == '/';
    return mode != NULL ? read_mode(m, mode, err) : 0;
}

/* Clients list mounts in any order, but a parent must be mounted before its children. */
void create_mounts_sort(Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 1; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];
        size_t k = i;

        for (; k > 0 && depth(c->mounts[k - 1]->target) > depth(m->target); k--)
            c->mounts[k] = c->mounts[k - 1];
        c->mounts[k] = m;
    }
}

/* --volume-driver applies to the mounts of -v, which begin at @first, and not to those of --mount. */
static void set_volume_driver(Swarm__V1__ContainerSpec *c, size_t first, const char *driver)
{
    for (size_t i = first; sw_driver_is_plugin(driver) && i < c->n_mounts; i++)
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__VOLUME)
            pb_set_string(&c->mounts[i]->volume_driver, driver);
}

int create_mounts(Swarm__V1__ContainerSpec *c, const json_t *config, const json_t *host,
                  struct sw_err *err)
{
    const size_t first = c->n_mounts;
    Swarm__V1__Mount *m;
    const char *target;
    const json_t *v;
    size_t i;
    int r = docker_json_check(host, "Binds", JSON_ARRAY, "HostConfig.Binds", err);

    if (r == 0)
        r = docker_json_check(host, "Tmpfs", JSON_OBJECT, "HostConfig.Tmpfs", err);
    if (r == 0)
        r = docker_json_check(config, "Volumes", JSON_OBJECT, "Config.Volumes", err);
    if (r < 0)
        return r;
    json_array_foreach(docker_json_get(host, "Binds"), i, v)
    {
        r = json_is_string(v)
                ? parse_bind(c, json_string_value(v), err)
                : sw_err_set(err, SW_E_INVALID, "HostConfig.Binds must be an array of strings");
        if (r < 0)
            return r;
    }
    json_object_foreach(docker_json_get(host, "Tmpfs"), target, v)
    {
        r = add(c, SWARM__V1__MOUNT__TYPE__TMPFS, "", target, &m, err);
        if (r < 0)
            return r;
        if (json_is_string(v))
            pb_set_string(&m->tmpfs_options, json_string_value(v));
    }
    json_object_foreach(docker_json_get(config, "Volumes"), target, v)
    {
        if (spec_find_mount(c, target) == NULL &&
            add(c, SWARM__V1__MOUNT__TYPE__VOLUME, "", target, &m, err) < 0)
            return err->code;
    }
    set_volume_driver(c, first, docker_json_str(host, "VolumeDriver"));
    create_mounts_sort(c);
    return 0;
}

/* ---- HostConfig.Mounts ----------------------------------------------------------------------- */

#define IS(m, kind) ((m)->type == SWARM__V1__MOUNT__TYPE__##kind)

static int invalid(const Swarm__V1__Mount *m, const char *why, struct sw_err *err)
{
    const char *type = IS(m, BIND)     ? "bind"
                       : IS(m, VOLUME) ? "volume"
                       : IS(m, TMPFS)  ? "tmpfs"
                                       : "image";

    return sw_err_set(err, SW_E_INVALID, "invalid mount config for type \"%s\": %s", type, why);
}

static int check_type(const Swarm__V1__Mount *m, struct sw_err *err)
{
    if (m->has_bind_options && !IS(m, BIND))
        return invalid(m, "field BindOptions must not be specified", err);
    if (m->has_volume_options && !IS(m, VOLUME))
        return invalid(m, "field VolumeOptions must not be specified", err);
    if (m->has_tmpfs_options && !IS(m, TMPFS))
        return invalid(m, "field TmpfsOptions must not be specified", err);
    if (m->has_image_options && !IS(m, IMAGE))
        return invalid(m, "field ImageOptions must not be specified", err);
    if (IS(m, IMAGE) && m->source[0] == '\0')
        return invalid(m, "field Source must not be empty", err);
    if (m->subpath_enabled && m->source[0] == '\0')
        return invalid(m, "must not set Subpath when using anonymous volumes", err);
    return 0;
}

static int check(const Swarm__V1__Mount *m, unsigned version, struct sw_err *err)
{
    if (IS(m, IMAGE) && version < 148)
        return sw_err_set(err, SW_E_INVALID, "Mount type \"Image\" needs API v1.48 or newer");
    if (m->volume_subpath[0] != '\0' && version < 145)
        return sw_err_set(err, SW_E_INVALID, "VolumeOptions.Subpath needs API v1.45 or newer");
    /* Before 1.42, clients could send the options of another type. */
    return version < 142 || IS(m, NPIPE) || IS(m, CLUSTER) ? 0 : check_type(m, err);
}

/* The container keeps this image even if the tag moves. */
static int pin_image(const struct image_store *images, Swarm__V1__Mount *m, struct sw_err *err)
{
    const struct image *img = NULL;

    if (image_find(images, m->source, &img, err) < 0)
        return err->code;
    m->read_only = true;
    pb_set_string(&m->image_id, img->id);
    return 0;
}

int create_mount_options(Swarm__V1__ContainerSpec *c, const struct image_store *images,
                         unsigned version, struct sw_err *err)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];

        if (check(m, version, err) < 0 || (IS(m, IMAGE) && pin_image(images, m, err) < 0))
            return err->code;
    }
    return 0;
}

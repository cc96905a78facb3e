/* SPDX-License-Identifier: Apache-2.0
 * spec_mounts.c - the mounts of a container: binds, tmpfs, volumes and images. */
#include <string.h>

#include "agent/container/spec/spec_priv.h"
#include "agent/volume/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/anonymous_volume.h"
#include "common/rules/name.h"
#include "common/rules/service/container_path.h"
#include "proto/data_mount.h"

static const char *anonymous_name(struct spec *s, const struct spec_input *in, const char *target)
{
    char hex[SW_ANONYMOUS_VOLUME_BYTES];

    sw_anonymous_volume_name(in->container_id, target, hex);
    return spec_keep(s, sw_strdup(hex));
}

static bool has_option(const char *list, const char *word)
{
    size_t n = strlen(word);

    for (; *list != '\0'; list += strcspn(list, ","), list += *list == ',')
        if (strcspn(list, ",") == n && strncmp(list, word, n) == 0)
            return true;
    return false;
}

/* A volume with the options type, o and device, as for mount(8). If the device is on a file server,
 * every node that runs the task sees the same files. */
static int mount_device(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                        struct container_mount *out, struct sw_err *err)
{
    const char *type = data_mount_option(m, "type");
    const char *o = data_mount_option(m, "o");
    char server[VOLUME_SERVERS_NAME_MAX];
    const char *address =
        volume_servers_name(m, server) ? volume_servers_address(in->servers, server) : NULL;

    out->source = data_mount_option(m, "device");
    if (has_option(o, "bind") || has_option(o, "rbind")) {
        out->type = CONTAINER_MOUNT_BIND;
        out->non_recursive = !has_option(o, "rbind");
        /* the volume itself is read-only, so nothing can be copied into it */
        if (has_option(o, "ro")) {
            out->read_only = true;
            out->copy_up = false;
        }
        return 0;
    }
    if (type[0] == '\0' || strcmp(type, "none") == 0)
        return sw_err_set(err, SW_E_INVALID, "missing required option: \"type\"");
    out->type = CONTAINER_MOUNT_FS;
    out->fs_type = type;
    out->fs_options = address != NULL ? spec_keep(s, volume_servers_options(m, address)) : o;
    return 0;
}

/* The directory of anonymous volumes: in this container's bundle, or in that of the container that
 * owns the volume (--volumes-from). */
static char *anonymous_volumes_dir(const struct spec_input *in, const Swarm__V1__Mount *m)
{
    const char *end = strrchr(in->bundle, '/');

    return m->volume_of[0] != '\0' && end != NULL
               ? sw_asprintf("%.*s/%s/volumes", (int)(end - in->bundle), in->bundle, m->volume_of)
               : sw_asprintf("%s/volumes", in->bundle);
}

bool spec_fs_is_in_memory(const char *fs_type)
{
    return strcmp(fs_type, "tmpfs") == 0 || strcmp(fs_type, "ramfs") == 0;
}

static int mount_local_volume(struct spec *s, const struct spec_input *in,
                              const Swarm__V1__Mount *m, struct container_mount *out,
                              struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *own = anonymous_volumes_dir(in, m);
    const char *volumes = in->volumes_dir;
    const char *name = m->source;
    const char *dir;

    if (name[0] == '\0' || m->volume_of[0] != '\0') /* an anonymous volume */
        volumes = own;
    if (name[0] == '\0')
        name = anonymous_name(s, in, out->target);
    if (sw_name_volume(name, err) < 0)
        return sw_err_wrap(err, "create %s", name);
    if (volumes != own && spec_fs_is_in_memory(data_mount_option(m, "type"))) {
        sw_strs_take(&s->volumes, sw_asprintf("%s/%s/_data", volumes, name));
        out->share_lock = spec_keep(s, sw_asprintf("%s/%s/mount.lock", volumes, name));
    }
    if (data_mount_option(m, "device")[0] != '\0')
        return mount_device(s, in, m, out, err);
    dir = spec_keep(s, sw_asprintf("%s/%s/_data", volumes, name));
    sw_strs_add(&s->volumes, dir);
    out->type = CONTAINER_MOUNT_BIND;
    out->source = dir;
    out->keep_owners = true;
    return 0;
}

static int mount_volume(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                        struct container_mount *out, struct sw_err *err)
{
    if (in->plugins_unmounted && volume_needs_mount(m)) {
        *out = (struct container_mount){ .type = CONTAINER_MOUNT_TMPFS, .target = out->target };
        return 0;
    }
    out->copy_up = !m->volume_nocopy;
    if (m->subpath_enabled && m->volume_subpath[0] != '\0') {
        out->subpath = m->volume_subpath;
        out->subpath_optional = in->provisional;
    }
    if (!volume_needs_mount(m))
        return mount_local_volume(s, in, m, out, err);
    /* The source is "" while the volume is not mounted, and no sandbox can be created with that. */
    out->type = CONTAINER_MOUNT_BIND;
    out->source = spec_keep(s, sw_strdup(volume_mounted_path(in->volumes, m, in->container_id)));
    out->keep_owners = m->replicated;
    return 0;
}

/* A build step mounts only directories of the builder, never a path from the user. */
static bool is_build_step(const struct spec_input *in)
{
    return strcmp(in->ctr->owner, "build") == 0;
}

static const char *const *keep_layers(struct spec *s, char *const *from, size_t n)
{
    const char **layers = sw_calloc(n + 1, sizeof(*layers));

    (void)spec_keep(s, (char *)layers);
    for (size_t i = 0; i < n; i++)
        layers[i] = spec_keep(s, sw_strdup(from[i]));
    return layers;
}

/* Writes go to a layer in the container's bundle, unless the option "upper" names another
 * directory. */
static int mount_image(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                       struct container_mount *out, struct sw_err *err)
{
    const char *reference = m->image_id[0] != '\0' ? m->image_id : m->source;
    const char *upper = data_mount_option(m, "upper");
    struct image_config *image = NULL;

    if (is_build_step(in) && m->source[0] == '/') /* a directory as the only layer */
        out->layers = keep_layers(s, &m->source, 1);
    else if (image_resolve(in->images, reference, &image, err) == 0)
        out->layers = keep_layers(s, image->lower, image->n_lower);
    else
        return err->code;
    image_config_free(image);
    out->type = CONTAINER_MOUNT_IMAGE;
    out->source = m->volume_subpath[0] != '\0' ? m->volume_subpath : ".";
    out->upper =
        upper[0] != '\0'
            ? upper
            : spec_keep(s, sw_asprintf("%s/image-%zu", in->bundle, (size_t)(out - s->mounts)));
    return 0;
}

/* Whether one of the paths is the other or lies below it. */
static bool paths_overlap(const char *a, const char *b)
{
    return sw_container_path_contains(a, b) || sw_container_path_contains(b, a);
}

/* A private bind of the state directory would keep file systems busy that the node has unmounted.
 * Later submounts are not read-only, so a bind that requires that stays private.
 * Source: moby daemon/volumes_linux.go, validateBindDaemonRoot(). */
static const char *propagation(const struct spec_input *in, const Swarm__V1__Mount *m)
{
    if (m->propagation[0] != '\0')
        return m->propagation;
    if (in->state_dir == NULL || is_build_step(in) || m->read_only_all || m->non_recursive)
        return NULL;
    return paths_overlap(m->source, in->state_dir) ? "rslave" : NULL;
}

static int build_mount(struct spec *s, const struct spec_input *in, const Swarm__V1__Mount *m,
                       struct container_mount *out, struct sw_err *err)
{
    out->target = m->target;
    if (m->target[0] != '/')
        return sw_err_set(err, SW_E_INVALID, "invalid mount target, must be an absolute path: %s",
                          m->target);
    out->read_only = m->read_only;
    switch (m->type) {
    case SWARM__V1__MOUNT__TYPE__BIND:
        out->type = CONTAINER_MOUNT_BIND;
        out->non_recursive = m->non_recursive;
        out->keep_owners = is_build_step(in);
        out->create_source = m->create_mountpoint;
        out->read_only_top = m->read_only_top;
        out->propagation = propagation(in, m);
        if (m->source[0] != '/')
            return sw_err_set(err, SW_E_INVALID,
                              "invalid bind mount source, must be an absolute "
                              "path: %s",
                              m->source);
        out->source = m->source;
        return 0;
    case SWARM__V1__MOUNT__TYPE__TMPFS:
        out->type = CONTAINER_MOUNT_TMPFS;
        out->tmpfs_bytes = m->tmpfs_size > 0 ? (uint64_t)m->tmpfs_size : 0;
        out->tmpfs_mode = m->tmpfs_mode;
        out->tmpfs_options = m->tmpfs_options[0] != '\0' ? m->tmpfs_options : NULL;
        return 0;
    case SWARM__V1__MOUNT__TYPE__VOLUME:
        return mount_volume(s, in, m, out, err);
    case SWARM__V1__MOUNT__TYPE__IMAGE:
        return mount_image(s, in, m, out, err);
    case SWARM__V1__MOUNT__TYPE__NPIPE:
    case SWARM__V1__MOUNT__TYPE__CLUSTER:
    case _SWARM__V1__MOUNT__TYPE_IS_INT_SIZE:
        break;
    }
    return sw_err_set(err, SW_E_INVALID, "mounts of this type are not supported by swarmd");
}

static bool is_taken(const struct spec *s, size_t n, const char *target)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(s->mounts[i].target, target) == 0)
            return true;
    return false;
}

/* With "VOLUME /data/" and a mount at "/data", the anonymous volume would hide the mount. A standalone
 * container may have its data in such a volume already, so only a task goes without it. */
static bool is_covered_in_task(const struct spec *s, const struct spec_input *in,
                               const char *target)
{
    for (size_t i = 0; in->ctr->options == NULL && i < in->ctr->container->n_mounts; i++)
        if (sw_container_path_equal(s->mounts[i].target, target))
            return true;
    return false;
}

int spec_mounts(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    Swarm__V1__Mount own = SWARM__V1__MOUNT__INIT;
    const Swarm__V1__StandaloneOptions *options = in->ctr->options;
    size_t volumes = options != NULL && options->without_volumes ? 0 : in->image->n_volumes;
    size_t n_cdi = in->cdi != NULL ? in->cdi->n_mounts : 0;
    size_t n = 0;

    s->mounts = sw_calloc(c->n_mounts + volumes + n_cdi + 1, sizeof(*s->mounts));
    for (; n < c->n_mounts; n++) {
        int r = build_mount(s, in, c->mounts[n], &s->mounts[n], err);

        if (r < 0)
            return r;
    }
    own.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    for (size_t i = 0; i < volumes; i++) {
        int r;

        own.target = in->image->volumes[i];
        if (is_taken(s, n, own.target) || is_covered_in_task(s, in, own.target))
            continue;
        r = build_mount(s, in, &own, &s->mounts[n], err);
        if (r < 0)
            return r;
        n++;
    }
    for (size_t i = 0; i < n_cdi; i++) /* a mount that the user asked for takes precedence */
        if (!is_taken(s, n, in->cdi->mounts[i].target))
            s->mounts[n++] = in->cdi->mounts[i];
    s->c.mounts = s->mounts;
    s->c.mounts_len = n;
    return 0;
}

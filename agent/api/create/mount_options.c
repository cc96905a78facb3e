/* SPDX-License-Identifier: Apache-2.0
 * mount_options.c - checks the options of HostConfig.Mounts against the type of each mount and the
 * API version, and finds the images of image mounts.
 *
 * Source: moby volume/mounts/linux_parser.go and the handler of POST /containers/create. */

#include "agent/api/create/priv.h"
#include "proto/pb.h"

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

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/mount_labels.h"

#include <string.h>

#include <jansson.h>

#include "common/base/macro.h"
#include "common/rules/limit.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/volume.h"
#include "common/rules/shown_text.h"
#include "manager/view/service_labels.h"
#include "manager/view/view.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define WARNINGS_MAX 3

static bool matches(const char *key, const Swarm__V1__ContainerSpec *c, const json_t *volumes)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_mount_label_is_for(key, c->mounts[i]->target))
            return true;
    }
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const char *path = json_string_value(json_array_get(volumes, i));

        if (path != NULL && sw_mount_label_is_for(key, path))
            return true;
    }
    return false;
}

/* Return: the mount whose path on the host ends @key, or NULL. */
static const Swarm__V1__Mount *mount_of_host_path(const char *key,
                                                  const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *path = data_mount_host_path(c->mounts[i]);

        if (path != NULL && sw_mount_label_is_for(key, path))
            return c->mounts[i];
    }
    return NULL;
}

static void warn(const char *key, const Swarm__V1__Mount *of_host, bool image_is_known,
                 struct sw_strs *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "The label %.256s matches no mount, so it has no effect%s. ", key,
                  image_is_known ? "" : " unless the image has a VOLUME at that path");
    sw_buf_puts(&text, "It must end with the path in the container");
    if (of_host != NULL)
        sw_buf_printf(&text, ", which is %.256s for that folder", of_host->target);
    sw_buf_putc(&text, '.');
    sw_strs_take(out, sw_shown_copy(sw_buf_str(&text)));
}

static bool asks_for_impossible_backup(const Swarm__V1__ServiceSpec *spec,
                                       const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels(spec);

    return m->type == SWARM__V1__MOUNT__TYPE__BIND &&
           (m->read_only || data_mount_kind(m) == DATA_MOUNT_NONE) &&
           sw_mount_asks_for_backup(&labels, m->target);
}

static void warn_of_backup(const Swarm__V1__Mount *m, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf(
        "The label " SW_LABEL_MOUNT "%.256s=backup has no effect: %.256s is %s.", m->target,
        m->source,
        m->read_only ? "mounted read-only" : "a path of the system; mount a directory below it");

    sw_strs_take(out, sw_shown_copy(text));
}

void mount_labels_warn(const char *volumes, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__ServiceSpec *was, struct sw_strs *out)
{
    json_auto_t *list = volumes != NULL ? json_loads(volumes, 0, NULL) : NULL;
    const bool image_is_known = json_is_array(list);
    const bool tasks_stay = was != NULL && pb_equal(spec->task, was->task);
    const Swarm__V1__Annotations *a = spec->annotations;
    const size_t limit = out->n + WARNINGS_MAX;

    for (size_t i = 0; i < SW_MIN(spec->task->container->n_mounts, SW_MOUNTS_MAX) && out->n < limit;
         i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (asks_for_impossible_backup(spec, m) &&
            !(tasks_stay && asks_for_impossible_backup(was, m)))
            warn_of_backup(m, out);
    }
    for (size_t i = 0; a != NULL && i < a->n_labels && out->n < limit; i++) {
        const char *key = a->labels[i]->key;
        const Swarm__V1__Mount *of_host;

        /* A label without an absolute path is invalid, and has its own warning. */
        if (strncmp(key, SW_LABEL_MOUNT "/", strlen(SW_LABEL_MOUNT "/")) != 0 ||
            matches(key, spec->task->container, list))
            continue;
        of_host = mount_of_host_path(key, spec->task->container);
        if (!image_is_known && tasks_stay && view_label(was->annotations, key) != NULL)
            continue;
        /* The usual use of "disposable" is for a VOLUME, and no data is lost if it has no effect. */
        if (image_is_known || of_host != NULL ||
            sw_setting_value(key, a->labels[i]->value) != SW_MOUNT_DISPOSABLE)
            warn(key, of_host, image_is_known, out);
    }
}

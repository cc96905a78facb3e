/* SPDX-License-Identifier: Apache-2.0
 * local.c - the "local" driver: its row, and the validation of options with Docker's messages.
 *
 * A volume with driver options (type, device, o), such as an NFS export, is mounted separately
 * for each container by its shim (agent/sandbox/core/mounts_fs.c), so an unresponsive server
 * blocks only that container. Its _data stays empty, and it is neither measured nor pruned. The
 * shim also copies the image's files into a new, empty volume
 * (agent/sandbox/core/mounts_copy.c). If a crash interrupts that, the volume holds a directory
 * .swarm-fill until the next container fills it. */
#include "agent/volume/local.h"

#include <string.h>

#include "agent/volume/volume_priv.h"
#include "common/base/macro.h"
#include "proto/data_mount.h"
#include "proto/label_list.h"

/* ---- validation ---- */

/* A bind mount needs no "type". dockerd requires one anyway, but services created by earlier
 * versions have none, and the managers accept them (manager/api/control/validate.c). */
static bool binds(Swarm__V1__Label *const *options, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(options[i]->key, "o") == 0 && strstr(options[i]->value, "bind") != NULL)
            return true;
    return false;
}

int volume_options_check(Swarm__V1__Label *const *options, size_t n, struct sw_err *err)
{
    static const struct {
        const char *given, *needs;
    } pairs[] = { { "device", "type" }, { "type", "device" }, { "o", "device" }, { "o", "type" } };

    for (size_t i = 0; i < n; i++) {
        const char *key = options[i]->key;

        if (strcmp(key, "size") == 0)
            return sw_err_set(err, SW_E_INVALID, "quota size requested but no quota support");
        if (strcmp(key, "type") != 0 && strcmp(key, "o") != 0 && strcmp(key, "device") != 0)
            return sw_err_set(err, SW_E_INVALID, "invalid option: \"%s\"", key);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(pairs); i++) {
        if (strcmp(pairs[i].needs, "type") == 0 && binds(options, n))
            continue;
        if (label_list_get(n, options, pairs[i].given) != NULL &&
            label_list_get(n, options, pairs[i].needs) == NULL)
            return sw_err_set(err, SW_E_INVALID, "missing required option: \"%s\"", pairs[i].needs);
    }
    return 0;
}

/* ---- lookup ---- */

static struct local_volume *local_of(const struct volume *v)
{
    return v != NULL ? sw_container_of(v, struct local_volume, base) : NULL;
}

size_t local_volumes_count(const struct volumes *all)
{
    return volume_table_count(all, &volume_driver_local);
}

struct local_volume *local_volume_get_at(const struct volumes *all, size_t i)
{
    return local_of(volume_table_at(all, &volume_driver_local, i));
}

const struct local_volume *local_volumes_at(const struct volumes *all, size_t i)
{
    return local_volume_get_at(all, i);
}

struct local_volume *local_volume_get(const struct volumes *all, const char *name)
{
    return local_of(volume_get(all, &volume_driver_local, name));
}

const struct local_volume *local_volume_find(const struct volumes *all, const char *name)
{
    return local_volume_get(all, name);
}

/* ---- the driver ---- */

static const char *host_directory(const struct local_volume *v)
{
    const char *device = NULL;

    if (v->record->n_options == 0)
        return v->path;
    for (size_t i = 0; i < v->record->n_options; i++) {
        const Swarm__V1__Label *option = v->record->options[i];

        if (strcmp(option->key, "device") == 0 && option->value[0] == '/')
            device = option->value;
    }
    return binds(v->record->options, v->record->n_options) ? device : NULL;
}

bool local_volume_is_anonymous(const struct local_volume *v)
{
    return volume_labels_are_anonymous(v->record->labels, v->record->n_labels);
}

static struct volume_info describe(const struct volume *base)
{
    const struct local_volume *v = local_of(base);

    return (struct volume_info){ .driver = base->driver->name,
                                 .labels = v->record->labels,
                                 .n_labels = v->record->n_labels,
                                 .host_directory = host_directory(v),
                                 .anonymous = local_volume_is_anonymous(v),
                                 .missing = v->missing,
                                 .options_in_mounts = !v->recorded };
}

static json_t *inspect(const struct volume *v)
{
    const Swarm__V1__VolumeRecord *r = local_of(v)->record;
    const struct volume_json_fields f = { .mountpoint = local_of(v)->path,
                                          .options = volume_labels_json(r->options, r->n_options),
                                          .created = volume_time_json(r->created_ns) };

    return volume_json(v, &f);
}

static int create(struct volumes *all, const struct volume_wish *w, volume_done *done, void *arg,
                  struct sw_err *err)
{
    const struct local_volume *v = w->n_options > 0 ? local_volume_find(all, w->name) : NULL;

    (void)done, (void)arg;
    if (v != NULL && !local_volume_has_options(v, w->options, w->n_options))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s exists with other driver options, which cannot be changed; "
                          "choose another name",
                          w->name);
    return local_volume_create(all, w, &v, err);
}

static int remove_volume(struct volumes *all, const char *name, bool force, volume_done *done,
                         void *arg, struct sw_err *err)
{
    (void)done, (void)arg;
    return local_volume_remove(all, name, force, err);
}

const char *local_volume_folder(const struct local_volume *v)
{
    Swarm__V1__Mount m = SWARM__V1__MOUNT__INIT;

    if (v == NULL)
        return NULL;
    m.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m.volume_driver_opts = v->record->options;
    m.n_volume_driver_opts = v->record->n_options;
    return data_mount_host_path(&m);
}

int volume_refuse_driver_options(const char *name, struct sw_err *err)
{
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s has driver options, so its files are not stored on the node; "
                      "copy them where they are, such as on the NFS server",
                      name);
}

static int files(const struct volume *v, const char **path, struct sw_err *err)
{
    const char *folder = local_volume_folder(local_of(v));

    if (folder != NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s has driver options that bind it to %s; copy the files there",
                          v->name, folder);
    if (local_of(v)->record->n_options > 0)
        return volume_refuse_driver_options(v->name, err);
    *path = local_of(v)->path;
    return 0;
}

const struct volume_driver volume_driver_local = {
    .name = "local",
    .describe = describe,
    .inspect = inspect,
    .create = create,
    .remove = remove_volume,
    .files = files,
};

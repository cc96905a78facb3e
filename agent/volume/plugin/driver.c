/* SPDX-License-Identifier: Apache-2.0
 * driver.c - the driver of all plugins: check a request for one volume, and queue its operation. */
#include <string.h>

#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/rules/plugin_name.h"
#include "proto/label_list.h"
#include "proto/pb.h"

static int check_wish(struct volumes *all, const struct volume_wish *w, struct sw_err *err)
{
    const struct volume_entry *e = volume_entry_find(all, w->name);

    if (!plugin_volume_name_is_valid(w->name))
        return sw_err_set(err, SW_E_INVALID,
                          "a volume name must be printable and have at most %d bytes",
                          PLUGIN_VOLUME_NAME_MAX);
    if (all->o.plugins == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "error looking up volume plugin %s: plugin \"%s\" not found", w->driver,
                          w->driver);
    if (e != NULL)
        return sw_plugin_name_equal(e->record->driver, w->driver)
                   ? 0
                   : volume_refuse_other_driver(w->name, e->record->driver, err);
    if (volume_refresh(all, w->name) != NULL)
        return volume_refuse_other_driver(w->name, "local", err);
    return volume_check_not_reserved(all, w->name, err);
}

static void queue_create(struct volumes *all, const struct volume_wish *w,
                         struct volume_op_options o)
{
    struct volume_entry *e = volume_entry_find(all, w->name);
    struct sw_err err;

    if (check_wish(all, w, &err) < 0) {
        (void)sw_err_wrap(&err, "create %.*s", PLUGIN_VOLUME_NAME_MAX, w->name);
        volume_request_fail(o.request, &err);
        return;
    }
    o.wanted = pb_new(&swarm__v1__plugin_volume_record__descriptor);
    volume_set_labels(&o.wanted->n_labels, &o.wanted->labels, w->labels, w->n_labels);
    volume_set_labels(&o.wanted->n_options, &o.wanted->options, w->options, w->n_options);
    if (w->anonymous)
        label_list_add(&o.wanted->n_labels, &o.wanted->labels, VOLUME_ANONYMOUS, "");
    volume_op_queue(e != NULL ? e : volume_entry_new(all, w->name, w->driver), &o);
}

void volume_entry_queue_create(struct volumes *all, const Swarm__V1__Mount *m,
                               struct volume_op_options o)
{
    struct volume_wish w = volume_wish_of(m);

    w.anonymous = m->generated_source;
    queue_create(all, &w, o);
}

/* If there is no volume @name, the request fails. */
static void queue(struct volumes *all, const char *name, const struct volume_op_options *o)
{
    struct volume_entry *e = volume_entry_find(all, name);
    struct sw_err err;

    if (e != NULL) {
        volume_op_queue(e, o);
        return;
    }
    (void)sw_err_set(&err, SW_E_NOT_FOUND, "get %s: no such volume", name);
    volume_request_fail(o->request, &err);
}

/* ---- the driver ---- */

static bool exists(const struct volume *v)
{
    return volume_entry_of(v)->stored || volume_entry_of(v)->listed;
}

static struct volume_info describe(const struct volume *v)
{
    const Swarm__V1__PluginVolumeRecord *r = volume_entry_of(v)->record;

    return (struct volume_info){ .driver = r->driver,
                                 .labels = r->labels,
                                 .n_labels = r->n_labels,
                                 .anonymous = volume_labels_are_anonymous(r->labels, r->n_labels) };
}

static const char *mounted_path(const struct volume *v, const char *owner)
{
    const Swarm__V1__PluginVolumeRecord *r = volume_entry_of(v)->record;
    const char *path = "";

    for (size_t i = 0; i < r->n_mounts; i++) {
        const Swarm__V1__PluginVolumeMount *m = r->mounts[i];

        if (m->container[0] == '\0' || m->path[0] == '\0')
            continue;
        path = m->path;
        if (strcmp(m->container, owner) == 0)
            break;
    }
    return path;
}

static json_t *inspect(const struct volume *v)
{
    const struct volume_entry *e = volume_entry_of(v);
    const char *path = mounted_path(v, "");
    const struct volume_json_fields f = {
        .mountpoint = path[0] == '\0' && e->mountpoint != NULL ? e->mountpoint : path,
        .options = volume_labels_json(e->record->options, e->record->n_options),
        .created = e->stored ? volume_time_json(e->record->created_ns)
                             : json_string("0001-01-01T00:00:00Z"),
        .status = json_incref(e->status),
        .global = e->record->global,
    };

    return volume_json(v, &f);
}

/* If the plugin is slow or fails, the previous mount point and status are kept, and that is no error. */
static int refresh(struct volumes *all, const char *name, volume_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, QUERY_WAIT_MS, true, done, arg);
    struct volume_entry *e = volume_entry_find(all, name);

    if (e != NULL && plugins_state(all->o.plugins, e->record->driver) != PLUGIN_FAILED)
        volume_op_queue(e, &(struct volume_op_options){ .kind = VOLUME_OP_GET, .request = r });
    return VOLUME_PENDING;
}

static int create_volume(struct volumes *all, const struct volume_wish *w, volume_done *done,
                         void *arg, struct sw_err *err)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);

    (void)err;
    queue_create(all, w, (struct volume_op_options){ .kind = VOLUME_OP_CREATE, .request = r });
    return VOLUME_PENDING;
}

static int remove_volume(struct volumes *all, const char *name, bool force, volume_done *done,
                         void *arg, struct sw_err *err)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);

    (void)err;
    queue(all, name,
          &(struct volume_op_options){ .kind = VOLUME_OP_REMOVE, .request = r, .force = force });
    return VOLUME_PENDING;
}

static void mount(struct volumes *all, const Swarm__V1__Mount *m, const char *owner, bool create,
                  struct volume_request *r)
{
    const struct volume_op_options o = { .kind = VOLUME_OP_MOUNT, .request = r, .owner = owner };

    if (create)
        volume_entry_queue_create(all, m, o);
    else
        queue(all, m->source, &o);
}

static void unmount(struct volumes *all, const Swarm__V1__Mount *m, const char *owner,
                    struct volume_request *r)
{
    struct volume_entry *e = volume_entry_find(all, m->source);
    struct volume_op_options o = { .kind = VOLUME_OP_CLEAN_UP, .owner = owner };

    if (e == NULL)
        return;
    if (plugins_state(all->o.plugins, e->record->driver) != PLUGIN_FAILED)
        o.request = r;
    volume_op_queue(e, &o);
}

const struct volume_driver volume_driver_plugin = {
    .exists = exists,
    .describe = describe,
    .inspect = inspect,
    .refresh = refresh,
    .create = create_volume,
    .remove = remove_volume,
    .mount = mount,
    .unmount = unmount,
    .mounted_path = mounted_path,
};

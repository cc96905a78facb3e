/* SPDX-License-Identifier: Apache-2.0
 * commands.c - check a request for one volume, and queue its operation. */
#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/rules/plugin_name.h"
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
        return sw_plugin_name_equal(e->v.record->driver, w->driver)
                   ? 0
                   : volume_refuse_other_driver(w->name, e->v.record->driver, err);
    if (volume_refresh(all, w->name) != NULL)
        return volume_refuse_other_driver(w->name, "local", err);
    return volume_check_not_reserved(all, w->name, err);
}

void volume_entry_queue_create(struct volumes *all, const struct volume_wish *w, bool anonymous,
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
    if (anonymous)
        volume_add_label(&o.wanted->n_labels, &o.wanted->labels, VOLUME_ANONYMOUS, "");
    volume_op_queue(e != NULL ? e : volume_entry_new(all, w->name, w->driver), &o);
}

void volume_entry_queue(struct volumes *all, const char *name, const struct volume_op_options *o)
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

struct volume_request *plugin_volume_create(struct volumes *all, const struct volume_wish *w,
                                            bool anonymous, volume_request_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);

    volume_entry_queue_create(all, w, anonymous,
                              (struct volume_op_options){ .kind = VOLUME_OP_CREATE, .request = r });
    return r;
}

struct volume_request *plugin_volume_refresh(struct volumes *all, const char *name,
                                             volume_request_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, QUERY_WAIT_MS, true, done, arg);
    struct volume_entry *e = volume_entry_find(all, name);

    if (e != NULL && plugins_state(all->o.plugins, e->v.record->driver) != PLUGIN_FAILED)
        volume_op_queue(e, &(struct volume_op_options){ .kind = VOLUME_OP_GET, .request = r });
    return r;
}

struct volume_request *plugin_volume_remove(struct volumes *all, const char *name, bool force,
                                            volume_request_done *done, void *arg)
{
    struct volume_request *r = volume_request_new(all, CHANGE_WAIT_MS, false, done, arg);

    volume_entry_queue(
        all, name,
        &(struct volume_op_options){ .kind = VOLUME_OP_REMOVE, .request = r, .force = force });
    return r;
}

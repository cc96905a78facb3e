/* SPDX-License-Identifier: Apache-2.0
 * operation.c - the operations of one volume, which run one at a time, in the order of their arrival.
 *
 * An operation is a list of steps (see programs[]). A step either completes at once, or starts a call or
 * a write whose callback continues with advance(). An error skips the remaining steps. In either case
 * the record is saved before the result is reported. */
#include <string.h>

#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RETRY_MS         2000
#define REMOUNT_PAUSE_MS 100

struct op;
/* Return: true if a callback continues the operation. */
typedef bool step_fn(struct op *op);

struct op {
    struct sw_list link; /* volume_entry.ops */
    struct volume_entry *e;
    Swarm__V1__PluginVolumeRecord *record; /* of @e */
    struct volume_op_options o;
    char *owner;
    step_fn *const *step; /* the next one */
    size_t mount;         /* index of the mount that the call in progress concerns */
    bool found;           /* Get has succeeded */
    struct sw_err err;    /* its code is 0 until a step fails */
};

static void advance(struct op *op, const struct sw_err *err);

/* ---- helpers of the steps ---- */

/* @body: owned; gets the volume's name. */
static bool call(struct op *op, const char *method, json_t *body, plugin_done *done)
{
    (void)json_object_set_new(body, "Name", json_string(op->record->name));
    op->e->call = plugin_call(op->e->all->o.plugins, op->record->driver, method, body, done, op);
    return true;
}

static bool call_for_mount(struct op *op, const char *method, plugin_done *done)
{
    return call(op, method, json_pack("{s:s}", "ID", op->record->mounts[op->mount]->id), done);
}

static bool was_answered(const struct sw_err *err)
{
    return err == NULL || err->code == SW_E_INTERNAL;
}

static bool was_not_sent(const struct sw_err *err)
{
    return !was_answered(err) && err->code != SW_E_DEADLINE && err->code != SW_E_PROTOCOL;
}

static void drop_mount(struct op *op, size_t i)
{
    Swarm__V1__PluginVolumeRecord *r = op->record;

    pb_free(r->mounts[i]);
    r->mounts[i] = r->mounts[--r->n_mounts];
    op->e->dirty = true;
}

/* Return: the index of a mount of @owner; n_mounts if there is none. */
static size_t find_mount(const Swarm__V1__PluginVolumeRecord *r, const char *owner)
{
    size_t i = 0;

    while (i < r->n_mounts && strcmp(r->mounts[i]->container, owner) != 0)
        i++;
    return i;
}

/* ---- create ---- */

static void on_got(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct op *op = arg;
    const json_t *volume = docker_json_get(reply, "Volume");

    op->found = json_is_object(volume);
    if (op->found)
        volume_entry_confirm(op->e, volume);
    /* The protocol does not distinguish a missing volume from other errors. */
    advance(op, was_answered(err) ? NULL : err);
}

static bool get(struct op *op)
{
    return call(op, "VolumeDriver.Get", json_object(), on_got);
}

static bool get_before_create(struct op *op)
{
    return op->o.wanted != NULL && get(op);
}

static void on_created(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct op *op = arg;

    (void)reply;
    if (err == NULL) {
        volume_entry_confirm(op->e, NULL);
        volume_emit(op->e->all, "create", op->record->name, "driver", op->record->driver);
    }
    advance(op, err);
}

/* If the plugin has lost a stored volume, and the request has no options, the stored ones apply. */
static bool uses_stored_options(const struct op *op)
{
    return op->e->stored && (op->o.wanted == NULL || op->found || op->o.wanted->n_options == 0);
}

static bool create(struct op *op)
{
    const Swarm__V1__PluginVolumeRecord *from = uses_stored_options(op) ? op->record : op->o.wanted;
    json_t *options;

    if (op->o.wanted == NULL || op->found)
        return false;
    options = json_object();
    for (size_t i = 0; i < from->n_options; i++)
        (void)json_object_set_new(options, from->options[i]->key,
                                  json_string(from->options[i]->value));
    return call(op, "VolumeDriver.Create", json_pack("{s:o}", "Opts", options), on_created);
}

static bool store(struct op *op)
{
    const Swarm__V1__PluginVolumeRecord *wanted = op->o.wanted;
    Swarm__V1__PluginVolumeRecord *r = op->record;

    if (!op->e->stored && !op->e->listed) { /* an earlier operation has removed it */
        (void)sw_err_set(&op->err, SW_E_NOT_FOUND, "no such volume");
        return false;
    }
    op->e->dirty |= r->remove != 0;
    r->remove = false;
    if (uses_stored_options(op))
        return false;
    if (wanted != NULL) {
        volume_set_labels(&r->n_labels, &r->labels, wanted->labels, wanted->n_labels);
        volume_set_labels(&r->n_options, &r->options, wanted->options, wanted->n_options);
    }
    r->created_ns = sw_now_ns();
    op->e->stored = op->e->dirty = true;
    volumes_notify(op->e->all);
    return false;
}

/* ---- mount ---- */

static void on_mount_recorded(void *arg, const struct sw_err *err)
{
    struct op *op = arg;

    if (err != NULL)
        drop_mount(op, op->mount);
    advance(op, err);
}

/* rclone's plugin can deadlock for good if a Mount arrives just after it has answered an Unmount. */
static bool pause_after_unmount(struct op *op)
{
    const int64_t left_ms = (op->e->remount_ns - sw_mono_ns()) / SW_NS_PER_MS;

    if (left_ms > 0)
        sw_timer_start(&op->e->next, (uint64_t)left_ms);
    return left_ms > 0;
}

/* A late Mount could take a disk away from the task's replacement. */
static bool check_still_wanted(struct op *op)
{
    if (volume_request_is_over(op->o.request))
        (void)sw_err_set(&op->err, SW_E_CANCELED, "the request was canceled");
    return false;
}

/* The ID is on disk before the plugin sees it, so that an Unmount follows even after a crash. */
static bool record_mount(struct op *op)
{
    Swarm__V1__PluginVolumeMount *m = pb_new(&swarm__v1__plugin_volume_mount__descriptor);
    char id[VOLUME_RANDOM_BYTES];

    pb_set_string(&m->id, volume_random_name(id));
    pb_set_string(&m->container, op->owner);
    op->mount = op->record->n_mounts;
    pb_add(&op->record->n_mounts, &op->record->mounts, m);
    volume_entry_save(op->e, on_mount_recorded, op);
    return true;
}

static void on_mounted(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct op *op = arg;
    const char *path = plugin_decode_mountpoint(reply);

    if (path != NULL) {
        op->record->mounts[op->mount]->path =
            plugins_host_path(op->e->all->o.plugins, op->record->driver, path);
        op->e->dirty = true;
    } else if (err == NULL) {
        (void)sw_err_set(&op->err, SW_E_PROTOCOL,
                         "volume plugin %s: VolumeDriver.Mount: the reply has no valid Mountpoint",
                         op->record->driver);
    } else if (was_answered(err) || was_not_sent(err)) {
        drop_mount(op, op->mount);
    }
    advance(op, err);
}

static bool mount(struct op *op)
{
    return call_for_mount(op, "VolumeDriver.Mount", on_mounted);
}

/* ---- unmount ---- */

static bool release(struct op *op)
{
    size_t i;

    while (op->owner[0] != '\0' && (i = find_mount(op->record, op->owner)) < op->record->n_mounts) {
        pb_set_string(&op->record->mounts[i]->container, "");
        op->e->dirty = true;
    }
    return false;
}

/* On a full disk, the volume is removed all the same. */
static void on_marked(void *arg, const struct sw_err *err)
{
    (void)err;
    advance(arg, NULL);
}

static bool mark_discarded(struct op *op)
{
    if (!op->o.discard || !op->e->stored)
        return false;
    op->record->remove = true;
    volume_entry_save(op->e, on_marked, op);
    return true;
}

/* A cleanup is retried later, so it need not keep other operations waiting for the plugin. */
static bool postpone_if_failed(struct op *op)
{
    if (plugins_state(op->e->all->o.plugins, op->record->driver) == PLUGIN_FAILED)
        (void)sw_err_set(&op->err, SW_E_UNAVAILABLE, "its plugin is not available");
    return false;
}

/* An error of the plugin is final: after a reboot, many plugins no longer know the ID. */
static void on_unmounted(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct op *op = arg;

    (void)reply;
    if (err != NULL)
        log_warn("volume was not unmounted volume=%s error=\"%s\"", op->record->name, err->msg);
    if (was_answered(err)) {
        drop_mount(op, op->mount);
        op->e->remount_ns = sw_mono_ns() + REMOUNT_PAUSE_MS * SW_NS_PER_MS;
        op->step--; /* there may be more */
    }
    advance(op, was_answered(err) ? NULL : err);
}

static bool unmount_released(struct op *op)
{
    op->mount = find_mount(op->record, "");
    return op->mount < op->record->n_mounts &&
           call_for_mount(op, "VolumeDriver.Unmount", on_unmounted);
}

/* ---- remove ---- */

static int check_users(const struct op *op, struct sw_err *err)
{
    if (volume_check_unused(op->e->all, op->record->name, op->owner, err) < 0)
        return err->code;
    for (size_t i = 0; i < op->record->n_mounts; i++) {
        const char *owner = op->record->mounts[i]->container;

        if (owner[0] != '\0')
            return sw_err_set(err, SW_E_CONFLICT, "volume is in use - [%s]", owner);
    }
    return 0;
}

static bool check_unused(struct op *op)
{
    (void)check_users(op, &op->err);
    return false;
}

static void forget(struct op *op)
{
    struct volume_entry *e = op->e;

    while (op->record->n_mounts > 0)
        drop_mount(op, 0);
    e->dirty |= e->stored;
    e->stored = e->listed = false;
    op->record->remove = false;
    volume_listings_note_removal(e);
    volume_emit(e->all, "destroy", op->record->name, "driver", op->record->driver);
    volumes_notify(e->all);
}

static void on_removed(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct op *op = arg;

    (void)reply;
    if (err == NULL || (was_answered(err) && !op->e->listed)) {
        forget(op);
        err = NULL;
    } else if (was_answered(err) && op->record->remove) {
        log_warn("anonymous volume was not removed volume=%s error=\"%s\"", op->record->name,
                 err->msg);
        op->record->remove = false;
        op->e->dirty = true;
    }
    advance(op, err);
}

static bool remove_volume(struct op *op)
{
    return (op->e->stored || op->e->listed) &&
           call(op, "VolumeDriver.Remove", json_object(), on_removed);
}

static bool remove_discarded(struct op *op)
{
    struct sw_err in_use;

    if (op->e->all->of_plugins->stopping)
        return false;
    if (op->record->remove && check_users(op, &in_use) < 0) {
        op->record->remove = false;
        op->e->dirty = true;
    }
    return op->record->remove && remove_volume(op);
}

/* ---- the queue ---- */

/* Due Unmounts precede a Mount, because a plugin that only counts would apply them to the new mount. */
static const struct {
    const char *verb;
    step_fn *steps[9]; /* NULL-terminated */
} programs[] = {
    [VOLUME_OP_CREATE] = { "create", { get, create, store } },
    [VOLUME_OP_GET] = { "get", { get } },
    [VOLUME_OP_MOUNT] = { "mount",
                          { unmount_released, get_before_create, create, store, pause_after_unmount,
                            check_still_wanted, record_mount, mount } },
    [VOLUME_OP_CLEAN_UP] = { "unmount",
                             { release, mark_discarded, postpone_if_failed, unmount_released,
                               remove_discarded } },
    [VOLUME_OP_REMOVE] = { "remove", { check_unused, unmount_released, remove_volume } },
};

static void op_free(struct op *op)
{
    if (op->o.request != NULL)
        volume_request_end_part(op->o.request, op->err.code != 0 ? &op->err : NULL);
    sw_list_del(&op->link);
    pb_free(op->o.wanted);
    sw_free(op->owner);
    sw_free(op);
}

static bool needs_cleanup(const struct volume_entry *e)
{
    return e->dirty || e->record->remove || find_mount(e->record, "") < e->record->n_mounts;
}

static void finish(void *arg, const struct sw_err *unsaved)
{
    struct op *op = arg;
    struct volume_entry *e = op->e;

    if (op->err.code == 0 && unsaved != NULL)
        op->err = *unsaved;
    if (op->err.code != 0)
        (void)sw_err_wrap(&op->err, "%s %s", programs[op->o.kind].verb, op->record->name);
    op_free(op);
    if (!sw_list_empty(&e->ops))
        sw_timer_start(&e->next, 0);
    else if (needs_cleanup(e))
        sw_timer_start(&e->next, RETRY_MS);
    else if (!e->stored && !e->listed)
        volume_entry_free(e);
}

static void advance(struct op *op, const struct sw_err *err)
{
    op->e->call = NULL;
    if (err != NULL && op->o.force && was_not_sent(err))
        forget(op);
    else if (err != NULL)
        op->err = *err;
    while (op->err.code == 0 && *op->step != NULL) {
        if ((*op->step++)(op))
            return;
    }
    if (op->e->dirty)
        volume_entry_save(op->e, finish, op);
    else
        finish(op, NULL);
}

void volume_ops_on_timer(void *arg)
{
    struct volume_entry *e = arg;
    struct op *op;

    if (sw_list_empty(&e->ops)) {
        if (e->dirty || plugins_state(e->all->o.plugins, e->record->driver) == PLUGIN_READY)
            volume_op_queue(e, &(struct volume_op_options){ .kind = VOLUME_OP_CLEAN_UP });
        else
            sw_timer_start(&e->next, RETRY_MS);
        return;
    }
    op = sw_list_entry(e->ops.next, struct op, link);
    if (op->o.kind != VOLUME_OP_CLEAN_UP && volume_request_is_over(op->o.request))
        finish(op, NULL);
    else
        advance(op, NULL);
}

void volume_op_queue(struct volume_entry *e, const struct volume_op_options *o)
{
    struct op *op = sw_malloc(sizeof(*op));

    *op = (struct op){ .e = e,
                       .record = e->record,
                       .o = *o,
                       .owner = sw_strdup(o->owner != NULL ? o->owner : ""),
                       .step = programs[o->kind].steps };
    if (o->request != NULL)
        (void)volume_request_add_part(o->request);
    if (sw_list_empty(&e->ops))
        sw_timer_start(&e->next, 0);
    sw_list_push_back(&e->ops, &op->link);
}

void volume_ops_cancel(struct volume_entry *e)
{
    plugin_call_cancel(sw_steal(e->call));
    volume_entry_cancel_save(e);
    sw_list_each_safe(l, &e->ops) op_free(sw_list_entry(l, struct op, link));
}

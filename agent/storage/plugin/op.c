/* SPDX-License-Identifier: Apache-2.0
 * op.c - what all operations have in common: the lock on a name, saving the record, the event. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/base/event/event.h"
#include "agent/container/policy.h"
#include "agent/storage/plugin/managed_priv.h"
#include "agent/storage/plugin/spec.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/json/member.h"
#include "common/log/log.h"

struct managed_op *managed_op_new(struct managed_plugins *all, const struct managed_op_cb *cb,
                                  void *arg)
{
    struct managed_op *op = sw_calloc(1, sizeof(*op));

    op->all = all;
    op->cb = cb;
    op->arg = arg;
    sw_list_push_back(&all->ops, &op->link);
    return op;
}

const char *managed_op_name(const struct managed_op *op)
{
    return op->name;
}

struct image_op *managed_op_input(const struct managed_op *op)
{
    return op->transfer;
}

int managed_op_lock(struct managed_op *op, const char *name, struct sw_err *err)
{
    sw_list_each(l, &op->all->ops)
    {
        if (strcmp(sw_list_entry(l, struct managed_op, link)->name, name) == 0)
            return sw_err_set(err, SW_E_CONFLICT, "another operation on plugin %s is in progress",
                              name);
    }
    (void)snprintf(op->name, sizeof(op->name), "%s", name);
    return 0;
}

int managed_op_open(struct managed_op *op, const char *name, struct sw_err *err)
{
    if (managed_find(op->all, name, &op->plugin, err) < 0)
        return err->code;
    op->record = json_copy(op->plugin->record);
    return managed_op_lock(op, sw_json_text(op->record, "Name"), err);
}

int managed_op_check(const struct managed_op *op, const char *policy, struct sw_err *err)
{
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec spec = { 0 };
    const bool pulled = json_is_true(json_object_get(op->record, "Pulled"));

    if (plugin_spec_init(&spec, json_object_get(op->record, "Config"),
                         json_object_get(op->record, "Values"), err) < 0)
        return err->code;
    return policy_check_plugin(policy, pulled ? sw_json_text(op->record, "Reference") : NULL,
                               &spec.container, err);
}

/* ---- saving ---- */

struct save_job {
    char *path;
    char *text; /* allocated by jansson; NULL: remove the file */
};

static int save_work(void *data, struct sw_err *err)
{
    const struct save_job *job = data;

    if (job->text == NULL)
        return sw_file_remove(job->path, err) < 0 ? err->code : 0;
    return sw_file_write(job->path, job->text, strlen(job->text), 0600, err);
}

static void save_free(void *data)
{
    struct save_job *job = data;

    sw_free(job->path);
    free(job->text);
    sw_free(job);
}

static void on_saved(void *arg, void *data, const struct sw_err *err)
{
    struct managed_op *op = arg;

    (void)data;
    op->save = NULL;
    if (err == NULL && op->plugin == NULL) {
        op->plugin = managed_add(op->all, op->record);
    } else if (err == NULL && op->record != NULL) {
        json_decref(op->plugin->record);
        op->plugin->record = json_incref(op->record);
    }
    op->after_save(op, err);
}

int managed_op_save(struct managed_op *op, managed_step *next, struct sw_err *err)
{
    const char *id = sw_json_text(op->record != NULL ? op->record : op->plugin->record, "Id");
    struct save_job *job = sw_calloc(1, sizeof(*job));
    const struct sw_work_ops ops = { .work = save_work,
                                     .done = on_saved,
                                     .free = save_free,
                                     .data = job,
                                     .arg = op,
                                     .what = "save a plugin" };

    job->path = managed_record_path(op->all, id);
    job->text = op->record != NULL ? json_dumps(op->record, JSON_INDENT(2)) : NULL;
    if (sw_work_start(&op->save, op->all->o.loop, &ops, err) < 0) {
        save_free(job);
        return err->code;
    }
    op->after_save = next;
    op->must_complete = true;
    return 0;
}

/* ---- completion ---- */

static void emit(const struct managed_op *op)
{
    const struct event_attribute name = { "name", op->name };
    struct event e = { .type = "plugin",
                       .action = op->action,
                       .id = sw_json_text(op->record, "Id"),
                       .attributes = &name,
                       .n_attributes = 1 };

    if (strcmp(op->action, "pull") == 0) /* as in dockerd */
        e.id = sw_image_name_familiar(sw_json_text(op->record, "Reference"));
    event_emit(op->all->o.events, &e);
    log_info("plugin operation completed plugin=%s action=%s", op->name, op->action);
}

static void op_free(struct managed_op *op)
{
    struct managed_plugins *all = op->all;

    image_op_cancel(op->transfer);
    sw_work_abandon(op->save);
    sw_list_del(&op->link);
    json_decref(op->record);
    json_decref(op->granted);
    sw_buf_fini(&op->config);
    sw_free(op);
    managed_collect_garbage(all);
}

void managed_op_finish(struct managed_op *op, const struct sw_err *err)
{
    const struct managed_op_cb *cb = op->cb;
    json_auto_t *result = op->result;
    void *arg = op->arg;

    if (err == NULL && op->action != NULL)
        emit(op);
    op_free(op);
    if (cb != NULL)
        cb->on_done(arg, result, err);
}

void managed_op_cancel(struct managed_op *op)
{
    op->cb = NULL;
    if (!op->must_complete)
        op_free(op);
}

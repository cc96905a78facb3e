/* SPDX-License-Identifier: Apache-2.0
 * lifecycle.c - set, enable, disable and remove. The messages about a plugin's state are Docker's,
 * because scripts match on them. */
#include "agent/storage/plugin/managed_priv.h"
#include "agent/volume/plugin/client/plugin.h"

int managed_set(struct managed_op *op, const char *name, const json_t *assignments,
                struct sw_err *err)
{
    json_t *values;

    if (managed_op_open(op, name, err) < 0)
        return err->code;
    if (managed_is_enabled(op->plugin))
        return sw_err_set(err, SW_E_CONFLICT,
                          "cannot set on an active plugin, disable plugin before setting");
    values = json_copy(json_object_get(op->record, "Values"));
    (void)json_object_set_new(op->record, "Values", values);
    for (size_t i = 0; i < json_array_size(assignments); i++) {
        const char *one = json_string_value(json_array_get(assignments, i));

        if (one == NULL)
            return sw_err_set(err, SW_E_INVALID, "a setting must be a string");
        if (plugin_config_set(json_object_get(op->record, "Config"), values, one, err) < 0)
            return err->code;
    }
    if (managed_op_check(op, NULL, err) < 0)
        return err->code;
    return managed_op_save(op, managed_op_finish, err);
}

/* ---- enable: start, then save ---- */

static void on_enable_saved(struct managed_op *op, const struct sw_err *err)
{
    if (err == NULL)
        managed_register(op->plugin);
    else
        plugin_process_stop(op->plugin->process, NULL, NULL);
    managed_op_finish(op, err);
}

static void on_started(void *arg, const struct sw_err *err)
{
    struct managed_op *op = arg;
    struct sw_err save_err;

    if (err != NULL)
        managed_op_finish(op, err);
    else if (managed_op_save(op, on_enable_saved, &save_err) < 0)
        on_enable_saved(op, &save_err);
}

int managed_enable(struct managed_op *op, const char *name, int64_t timeout_ms, struct sw_err *err)
{
    if (managed_op_open(op, name, err) < 0)
        return err->code;
    if (managed_is_enabled(op->plugin))
        return sw_err_set(err, SW_E_CONFLICT, "plugin already enabled: plugin %s is enabled",
                          op->name);
    if (managed_op_check(op, op->all->o.policy, err) < 0)
        return err->code;
    (void)json_object_set_new(op->record, "Enabled", json_true());
    op->action = "enable";
    op->must_complete = true;
    plugin_process_start(op->plugin->process, timeout_ms, on_started, op);
    return 0;
}

/* ---- disable and remove: save, then stop ---- */

static void on_stopped(void *arg, const struct sw_err *err)
{
    struct managed_op *op = arg;

    if (op->record == NULL) {
        op->record = json_incref(op->plugin->record); /* for the event */
        op->all->has_garbage = true;
        managed_drop(sw_steal(op->plugin));
    }
    managed_op_finish(op, err);
}

static void stop_after_save(struct managed_op *op, const struct sw_err *err)
{
    if (err != NULL) {
        managed_op_finish(op, err);
        return;
    }
    plugins_unregister(op->all->o.plugins, op->name);
    plugin_process_stop(op->plugin->process, on_stopped, op);
}

static int open_unused(struct managed_op *op, const char *name, bool force, struct sw_err *err)
{
    if (managed_op_open(op, name, err) < 0)
        return err->code;
    if (!force && plugins_count_volumes(op->all->o.plugins, op->name) > 0)
        return sw_err_set(err, SW_E_CONFLICT, "plugin %s is in use", op->name);
    return 0;
}

int managed_disable(struct managed_op *op, const char *name, bool force, struct sw_err *err)
{
    if (open_unused(op, name, force, err) < 0)
        return err->code;
    if (!managed_is_enabled(op->plugin))
        return sw_err_set(err, SW_E_CONFLICT,
                          "plugin is already disabled: plugin %s found but disabled", op->name);
    (void)json_object_set_new(op->record, "Enabled", json_false());
    op->action = "disable";
    return managed_op_save(op, stop_after_save, err);
}

int managed_remove(struct managed_op *op, const char *name, bool force, struct sw_err *err)
{
    if (open_unused(op, name, force, err) < 0)
        return err->code;
    if (!force && managed_is_enabled(op->plugin))
        return sw_err_set(err, SW_E_CONFLICT, "plugin %s is enabled", op->name);
    json_decref(sw_steal(op->record));
    op->action = "remove";
    return managed_op_save(op, stop_after_save, err);
}

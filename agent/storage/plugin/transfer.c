/* SPDX-License-Identifier: Apache-2.0
 * transfer.c - the operations that use the image store: privileges, install, upgrade, create, push. */
#include <string.h>

#include "agent/image/plugin.h"
#include "agent/sandbox/container.h"
#include "agent/storage/plugin/managed_priv.h"
#include "common/base/id.h"
#include "common/json/member.h"

static int parse_reference(struct image_ref *out, const char *text, struct sw_err *err)
{
    if (image_ref_parse(out, text, err) < 0)
        return err->code;
    image_ref_default_tag(out);
    return 0;
}

static int open_remote(struct managed_plugins *all, const struct image_ref *ref, const char *auth,
                       struct image_remote *out, struct sw_err *err)
{
    struct registry_settings settings = *all->o.registry;

    settings.plugins = true;
    if (managed_open_images(all, err) < 0)
        return err->code;
    return registry_remote(out, &settings, ref, auth, err);
}

static void on_lines(const char *text, size_t len, void *arg)
{
    const struct managed_op *op = arg;

    op->cb->on_lines(op->arg, text, len);
}

/* ---- privileges ---- */

static void on_config(const struct sw_err *err, void *arg)
{
    struct managed_op *op = arg;
    json_auto_t *config = NULL;
    struct sw_err invalid;

    op->transfer = NULL;
    if (err == NULL &&
        plugin_config_parse(&config, sw_buf_str(&op->config), op->config.len, &invalid) < 0)
        err = &invalid;
    if (err == NULL)
        op->result = plugin_config_privileges(config);
    managed_op_finish(op, err);
}

int managed_privileges(struct managed_op *op, const struct managed_source *from, struct sw_err *err)
{
    static const struct image_lines_cb cb = { on_lines, on_config };
    struct image_ref ref;
    struct image_pull what = { .ref = &ref, .plugin = true, .only_config = &op->config };

    if (parse_reference(&ref, from->remote, err) < 0 ||
        open_remote(op->all, &ref, from->auth, &what.from, err) < 0)
        return err->code;
    return image_pull(op->all->images, &op->transfer, &what, &cb, op, err);
}

/* ---- the record of a new or upgraded plugin ---- */

static json_t *random_id(void)
{
    uint8_t bytes[CONTAINER_ID_CHARS / 2];
    char text[CONTAINER_ID_CHARS + 1];

    sw_random(bytes, sizeof(bytes));
    sw_hex(bytes, sizeof(bytes), text);
    return json_string(text);
}

static int new_record(struct managed_op *op, const char *name, struct sw_err *err)
{
    char full[MANAGED_NAME_SIZE];
    struct image_ref ref;

    if (parse_reference(&ref, name, err) < 0)
        return err->code;
    if (ref.digest[0] != '\0')
        return sw_err_set(err, SW_E_INVALID, "cannot use digest in plugin tag");
    image_ref_familiar(&ref, full);
    if (strcmp(full, "local:latest") == 0)
        return sw_err_set(err, SW_E_INVALID, "\"local\" is the name of the built-in volume driver");
    if (managed_find_by(op->all, "Name", full) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "plugin %s already exists", full);
    op->record = json_pack("{s:o, s:s, s:s, s:b, s:{}}", "Id", random_id(), "Name", full,
                           "Reference", full, "Enabled", false, "Values");
    return managed_op_lock(op, full, err);
}

/* The privileges are checked against what was pulled, because the tag may have moved since the user
 * saw them. */
static int save_record(struct managed_op *op, struct sw_err *err)
{
    json_auto_t *stored = NULL;
    const struct image *img = NULL;
    json_t *config = NULL;
    char *text;
    int r;

    if (image_find(op->all->images, op->image, &img, err) < 0 ||
        image_config_load(op->all->images, img, &stored, err) < 0)
        return err->code;
    text = sw_allocated(json_dumps(stored, JSON_COMPACT));
    r = plugin_config_parse(&config, text, strlen(text), err);
    free(text);
    if (r < 0)
        return r;
    (void)json_object_set_new(op->record, "Config", config);
    (void)json_object_set_new(op->record, "Image", json_string(op->image));
    (void)json_object_set_new(op->record, "Sandbox", random_id());
    if (op->granted != NULL && plugin_config_check_granted(config, op->granted, err) < 0)
        return err->code;
    /* An upgrade must not replace a working plugin with one that cannot be enabled. A new plugin is
     * checked only then, because its settings may still change. */
    if (op->plugin != NULL && managed_op_check(op, op->all->o.policy, err) < 0)
        return err->code;
    return managed_op_save(op, managed_op_finish, err);
}

static void on_stored(const struct sw_err *err, void *arg)
{
    struct managed_op *op = arg;
    struct sw_err refused;

    op->transfer = NULL;
    if (err != NULL) {
        managed_op_finish(op, err);
        return;
    }
    op->all->has_garbage = true; /* the previous version, or this one if it is refused */
    if (save_record(op, &refused) < 0)
        managed_op_finish(op, &refused);
}

/* ---- install and upgrade ---- */

static int pull(struct managed_op *op, const struct managed_source *from, struct sw_err *err)
{
    static const struct image_lines_cb cb = { on_lines, on_stored };
    char full[MANAGED_NAME_SIZE];
    struct image_ref ref;
    struct image_pull what = { .ref = &ref, .plugin = true, .unnamed_id = op->image };

    if (parse_reference(&ref, from->remote, err) < 0 ||
        open_remote(op->all, &ref, from->auth, &what.from, err) < 0)
        return err->code;
    image_ref_full(&ref, full);
    (void)json_object_set_new(op->record, "Reference", json_string(full));
    (void)json_object_set_new(op->record, "Pulled", json_true());
    op->granted = from->granted != NULL ? json_deep_copy(from->granted) : json_array();
    op->action = "pull";
    return image_pull(op->all->images, &op->transfer, &what, &cb, op, err);
}

int managed_install(struct managed_op *op, const char *name, const struct managed_source *from,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *remote = sw_strndup(from->remote, strcspn(from->remote, "@"));

    return new_record(op, name[0] != '\0' ? name : remote, err) < 0 ? err->code
                                                                    : pull(op, from, err);
}

int managed_upgrade(struct managed_op *op, const char *name, const struct managed_source *from,
                    struct sw_err *err)
{
    if (managed_op_open(op, name, err) < 0)
        return err->code;
    if (managed_is_enabled(op->plugin))
        return sw_err_set(err, SW_E_CONFLICT,
                          "plugin must be disabled before upgrading: plugin %s is enabled",
                          op->name);
    return pull(op, from, err);
}

/* ---- create ---- */

static void on_image_id(const char *id, void *arg)
{
    struct managed_op *op = arg;

    (void)snprintf(op->image, sizeof(op->image), "%s", id);
}

static void on_drain(void *arg)
{
    const struct managed_op *op = arg;

    op->cb->on_drain(op->arg);
}

int managed_create(struct managed_op *op, const char *name, struct sw_err *err)
{
    static const struct image_op_cb cb = { on_image_id, on_drain, on_stored };

    if (new_record(op, name, err) < 0 || managed_open_images(op->all, err) < 0)
        return err->code;
    op->action = "create";
    return image_import_plugin(op->all->images, &op->transfer, plugin_config_parse, &cb, op, err);
}

/* ---- push ---- */

static void on_pushed(const struct sw_err *err, void *arg)
{
    struct managed_op *op = arg;

    op->transfer = NULL;
    managed_op_finish(op, err);
}

int managed_push(struct managed_op *op, const char *name, const char *auth, struct sw_err *err)
{
    static const struct image_lines_cb cb = { on_lines, on_pushed };
    struct image_ref ref;
    struct image_push what = { .ref = &ref, .one_platform = true };

    if (managed_op_open(op, name, err) < 0 || parse_reference(&ref, op->name, err) < 0 ||
        open_remote(op->all, &ref, auth, &what.to, err) < 0)
        return err->code;
    what.id = sw_json_text(op->record, "Image");
    op->action = "push";
    return image_push(op->all->images, &op->transfer, &what, &cb, op, err);
}

/* SPDX-License-Identifier: Apache-2.0
 * managed.c - the table of installed plugins. */
#include <string.h>

#include "agent/storage/plugin/managed_priv.h"
#include "agent/volume/plugin/client/plugin.h"
#include "common/json/member.h"

struct managed_plugins *managed_new(const struct managed_options *o)
{
    struct managed_plugins *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    sw_list_init(&all->plugins);
    sw_list_init(&all->ops);
    managed_load(all);
    managed_collect_garbage(all);
    return all;
}

void managed_free(struct managed_plugins *all)
{
    struct sw_err err;

    if (all == NULL)
        return;
    all->incomplete = true; /* an abandoned job may still write a record */
    sw_err_set(&err, SW_E_CANCELED, "the node is shutting down");
    sw_list_each_safe(l, &all->ops)
    {
        managed_op_finish(sw_list_entry(l, struct managed_op, link), &err);
    }
    sw_list_each_safe(l, &all->plugins)
    {
        managed_drop(sw_list_entry(l, struct managed_plugin, link));
    }
    image_store_close(all->images, NULL, NULL);
    sw_free(all);
}

struct managed_plugin *managed_add(struct managed_plugins *all, json_t *record)
{
    struct managed_plugin *p = sw_calloc(1, sizeof(*p));

    p->all = all;
    p->record = json_incref(record);
    sw_list_push_back(&all->plugins, &p->link);
    p->process = plugin_process_new(p);
    managed_register(p); /* before it listens, so that containers wait for it after a reboot */
    return p;
}

void managed_drop(struct managed_plugin *p)
{
    sw_list_del(&p->link);
    plugin_process_free(p->process);
    json_decref(p->record);
    sw_free(p);
}

bool managed_is_enabled(const struct managed_plugin *p)
{
    return json_is_true(json_object_get(p->record, "Enabled"));
}

void managed_register(const struct managed_plugin *p)
{
    const char *propagated = sw_json_text(json_object_get(p->record, "Config"), "PropagatedMount");
    SW_CLEANUP(sw_free_ptr) char *socket = managed_socket(p);
    SW_CLEANUP(sw_free_ptr) char *mount_dir = managed_mount_dir(p);
    SW_CLEANUP(sw_free_ptr) char *upper = managed_upper_dir(p);
    const struct plugin_registration r = { .name = sw_json_text(p->record, "Name"),
                                           .socket = socket,
                                           .propagated_mount =
                                               propagated[0] != '\0' ? propagated : NULL,
                                           .propagated_host = mount_dir,
                                           .rootfs = upper };

    if (managed_is_enabled(p))
        plugins_register(p->all->o.plugins, &r);
}

struct managed_plugin *managed_find_by(const struct managed_plugins *all, const char *key,
                                       const char *value)
{
    sw_list_each(l, &all->plugins)
    {
        struct managed_plugin *p = sw_list_entry(l, struct managed_plugin, link);

        if (strcmp(sw_json_text(p->record, key), value) == 0)
            return p;
    }
    return NULL;
}

/* Return: the number of matches, of which @out is one. */
static size_t find_matches(const struct managed_plugins *all, const char *name,
                           struct managed_plugin **out)
{
    char full[MANAGED_NAME_SIZE];
    struct image_ref ref;
    struct sw_err ignored;
    size_t n = 0;

    if (image_ref_parse(&ref, name, &ignored) == 0) {
        image_ref_default_tag(&ref);
        image_ref_familiar(&ref, full);
        *out = managed_find_by(all, "Name", full);
        if (*out != NULL)
            return 1;
    }
    sw_list_each(l, &all->plugins)
    {
        struct managed_plugin *p = sw_list_entry(l, struct managed_plugin, link);

        if (strncmp(sw_json_text(p->record, "Id"), name, strlen(name)) == 0) {
            *out = p;
            n++;
        }
    }
    return n;
}

int managed_find(const struct managed_plugins *all, const char *name, struct managed_plugin **out,
                 struct sw_err *err)
{
    struct managed_plugin *p = NULL;
    const size_t n = all != NULL && name[0] != '\0' ? find_matches(all, name, &p) : 0;

    if (n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "plugin \"%s\" not found", name);
    if (n > 1)
        return sw_err_set(err, SW_E_INVALID, "multiple plugins found for \"%s\"", name);
    *out = p;
    return 0;
}

json_t *managed_inspect(const struct managed_plugin *p)
{
    json_t *config = json_object_get(p->record, "Config");
    json_auto_t *applied = plugin_config_apply(config, json_object_get(p->record, "Values"));

    return json_pack(
        "{s:O, s:b, s:s, s:s, s:s, s:o}", "Config", config, "Enabled", managed_is_enabled(p), "Id",
        sw_json_text(p->record, "Id"), "Name", sw_json_text(p->record, "Name"), "PluginReference",
        sw_json_text(p->record, "Reference"), "Settings", plugin_config_settings(applied));
}

json_t *managed_list(const struct managed_plugins *all)
{
    json_t *list = json_array();

    if (all == NULL)
        return list;
    sw_list_each(l, &all->plugins)
    {
        (void)json_array_append_new(list,
                                    managed_inspect(sw_list_entry(l, struct managed_plugin, link)));
    }
    return list;
}

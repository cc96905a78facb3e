/* SPDX-License-Identifier: Apache-2.0
 * table.c - the plugins' entries in the table of volumes. */
#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

struct volume_entry *volume_entry_of(const struct volume *v)
{
    return v != NULL ? sw_container_of(v, struct volume_entry, base) : NULL;
}

struct volume_entry *volume_entry_find(const struct volumes *all, const char *name)
{
    return volume_entry_of(volume_table_get(all, &volume_driver_plugin, name));
}

size_t volume_entries_count(const struct volumes *all)
{
    return volume_table_count(all, &volume_driver_plugin);
}

struct volume_entry *volume_entry_at(const struct volumes *all, size_t i)
{
    return volume_entry_of(volume_table_at(all, &volume_driver_plugin, i));
}

struct volume_entry *volume_entry_add(struct volumes *all, Swarm__V1__PluginVolumeRecord *record)
{
    struct volume_entry *e = sw_calloc(1, sizeof(*e));

    e->record = record;
    e->all = all;
    sw_list_init(&e->ops);
    sw_timer_init(&e->next, all->o.loop, volume_ops_on_timer, e);
    volume_table_add(all, &e->base, &volume_driver_plugin, record->name);
    return e;
}

struct volume_entry *volume_entry_new(struct volumes *all, const char *name, const char *driver)
{
    Swarm__V1__PluginVolumeRecord *record = pb_new(&swarm__v1__plugin_volume_record__descriptor);

    pb_set_string(&record->name, name);
    pb_set_string(&record->driver, plugins_full_name(all->o.plugins, driver));
    return volume_entry_add(all, record);
}

void volume_entry_free(struct volume_entry *e)
{
    volume_ops_cancel(e);
    sw_timer_fini(&e->next);
    volume_table_remove(e->all, &e->base);
    pb_free(e->record);
    sw_free(e->mountpoint);
    json_decref(e->status);
    sw_free(e);
}

void volume_entry_confirm(struct volume_entry *e, const json_t *reported)
{
    const struct plugins *plugins = e->all->o.plugins;
    const char *path = plugin_decode_mountpoint(reported);
    json_t *status = docker_json_get(reported, "Status");

    e->listed = true;
    e->seen = e->all->of_plugins->clock;
    e->record->global = plugins_is_global(plugins, e->record->driver);
    sw_free(e->mountpoint);
    e->mountpoint = path != NULL ? plugins_host_path(plugins, e->record->driver, path) : NULL;
    json_decref(e->status);
    e->status = json_object_size(status) > 0 ? json_incref(status) : NULL;
}

int plugin_volumes_init(struct volumes *all, struct sw_err *err)
{
    struct plugin_volumes *t = all->of_plugins = sw_calloc(1, sizeof(*t));

    t->dir = sw_asprintf("%s/" VOLUME_PLUGINS, all->dir);
    sw_list_init(&t->listings);
    if (all->o.plugins == NULL)
        return 0;
    volume_listings_init(all);
    return volume_entries_load(all, err);
}

void plugin_volumes_fini(struct volumes *all)
{
    volume_listings_fini(all);
    for (size_t i = volume_entries_count(all); i-- > 0;)
        volume_entry_free(volume_entry_at(all, i));
    sw_free(all->of_plugins->dir);
    sw_free(all->of_plugins);
}

int volume_refuse_other_driver(const char *name, const char *driver, struct sw_err *err)
{
    return sw_err_set(err, SW_E_CONFLICT,
                      "a volume named %s already exists with the \"%s\" driver: choose another "
                      "name, or remove it",
                      name, driver);
}

int volume_check_not_of_plugin(const struct volumes *all, const char *name, struct sw_err *err)
{
    const struct volume_entry *e = volume_entry_find(all, name);

    return e != NULL ? volume_refuse_other_driver(name, e->record->driver, err) : 0;
}

bool plugin_volume_is_stored(const struct volume *v)
{
    return volume_entry_of(v)->stored;
}

size_t plugin_volumes_count(const struct volumes *all, const char *driver)
{
    size_t n = 0;

    for (size_t i = 0; i < volume_entries_count(all); i++) {
        const struct volume_entry *e = volume_entry_at(all, i);

        n += e->stored && sw_plugin_name_equal(e->record->driver, driver);
    }
    return n;
}

/* SPDX-License-Identifier: Apache-2.0
 * table.c - the table of the plugins' volumes. */
#include <stdlib.h>
#include <string.h>

#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/json/member.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

struct volume_entry *volume_entry_find(const struct volumes *all, const char *name)
{
    return all != NULL ? sw_strmap_get(&all->of_plugins->entries, name) : NULL;
}

struct volume_entry *volume_entry_add(struct volumes *all, Swarm__V1__PluginVolumeRecord *record)
{
    struct volume_entry *e = sw_calloc(1, sizeof(*e));

    e->v.record = record;
    e->all = all;
    sw_list_init(&e->ops);
    sw_timer_init(&e->next, all->o.loop, volume_ops_on_timer, e);
    sw_strmap_set(&all->of_plugins->entries, record->name, e);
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
    (void)sw_strmap_del(&e->all->of_plugins->entries, e->v.record->name);
    pb_free(e->v.record);
    sw_free(e->v.mountpoint);
    json_decref(e->v.status);
    sw_free(e);
}

void volume_entry_confirm(struct volume_entry *e, const json_t *reported)
{
    const struct plugins *plugins = e->all->o.plugins;
    const char *path = plugin_decode_mountpoint(reported);
    json_t *status = docker_json_get(reported, "Status");

    e->listed = true;
    e->seen = e->all->of_plugins->clock;
    e->v.record->global = plugins_is_global(plugins, e->v.record->driver);
    sw_free(e->v.mountpoint);
    e->v.mountpoint = path != NULL ? plugins_host_path(plugins, e->v.record->driver, path) : NULL;
    json_decref(e->v.status);
    e->v.status = json_object_size(status) > 0 ? json_incref(status) : NULL;
}

int plugin_volumes_init(struct volumes *all, struct sw_err *err)
{
    struct plugin_volumes *t = all->of_plugins = sw_calloc(1, sizeof(*t));

    t->dir = sw_asprintf("%s/" VOLUME_PLUGINS, all->dir);
    sw_map_init(&t->entries);
    sw_list_init(&t->requests);
    sw_list_init(&t->listings);
    if (all->o.plugins == NULL)
        return 0;
    volume_listings_init(all);
    return volume_entries_load(all, err);
}

void plugin_volumes_fini(struct volumes *all)
{
    struct volume_entry *e;
    size_t it = 0;

    volume_listings_fini(all);
    while ((e = sw_map_next(&all->of_plugins->entries, &it)) != NULL)
        volume_entry_free(e);
    volume_requests_abort(all);
    sw_map_fini(&all->of_plugins->entries);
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

    return e != NULL ? volume_refuse_other_driver(name, e->v.record->driver, err) : 0;
}

const struct plugin_volume *plugin_volume_find(const struct volumes *all, const char *name)
{
    const struct volume_entry *e = volume_entry_find(all, name);

    return e != NULL && (e->v.stored || e->listed) ? &e->v : NULL;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void plugin_volumes_each(const struct volumes *all,
                         void (*visit)(void *arg, const struct plugin_volume *v), void *arg)
{
    const struct sw_map *entries = &all->of_plugins->entries;
    SW_CLEANUP(sw_free_ptr) const char **names = sw_calloc(entries->len + 1, sizeof(*names));
    const struct volume_entry *e;
    size_t it = 0, n = 0;

    while ((e = sw_map_next(entries, &it)) != NULL)
        names[n++] = e->v.record->name;
    qsort(names, n, sizeof(*names), compare_names);
    for (size_t i = 0; i < n; i++) {
        const struct plugin_volume *v = plugin_volume_find(all, names[i]);

        if (v != NULL)
            visit(arg, v);
    }
}

size_t plugin_volumes_count(const struct volumes *all, const char *driver)
{
    const struct volume_entry *e;
    size_t it = 0, n = 0;

    while ((e = sw_map_next(&all->of_plugins->entries, &it)) != NULL)
        n += e->v.stored && sw_plugin_name_equal(e->v.record->driver, driver);
    return n;
}

const char *plugin_volume_path(const struct volumes *all, const char *name, const char *owner)
{
    const struct plugin_volume *v = plugin_volume_find(all, name);
    const char *path = "";

    for (size_t i = 0; v != NULL && i < v->record->n_mounts; i++) {
        const Swarm__V1__PluginVolumeMount *m = v->record->mounts[i];

        if (m->container[0] == '\0' || m->path[0] == '\0')
            continue;
        path = m->path;
        if (strcmp(m->container, owner) == 0)
            break;
    }
    return path;
}

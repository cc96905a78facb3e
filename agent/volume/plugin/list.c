/* SPDX-License-Identifier: Apache-2.0
 * list.c - merge the plugins' own lists of volumes into the table.
 *
 * Each plugin has at most one List call in progress, which all requests share. Once that call is older
 * than QUERY_WAIT_MS, and after it has timed out, no further request waits for the plugin. */
#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/priv.h"
#include "common/json/member.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

#define RELIST_MS 60000 /* other nodes change the volumes of a global plugin */

struct listing {
    struct sw_list link; /* plugin_volumes.listings */
    struct volumes *all;
    char *driver;
    struct sw_err err; /* of the last call; its code is 0 after a success */

    struct plugin_call *call; /* the following describe it */
    uint64_t began_ms;
    uint64_t clock;
    struct sw_strs removed;
    struct volume_request **requests;
    size_t n_requests;
};

static struct listing *find_listing(const struct volumes *all, const char *driver)
{
    sw_list_each(link, &all->of_plugins->listings)
    {
        struct listing *l = sw_list_entry(link, struct listing, link);

        if (sw_plugin_name_equal(l->driver, driver))
            return l;
    }
    return NULL;
}

/* ---- the reply ---- */

/* The first driver that has a name keeps it. Return: whether an entry was added. */
static bool add_listed(const struct listing *l, const json_t *volume)
{
    const char *name = docker_json_str(volume, "Name");
    struct volume_entry *e;
    struct sw_err ignored;

    if (!plugin_volume_name_is_valid(name) || sw_strs_has(&l->removed, name))
        return false;
    e = volume_entry_find(l->all, name);
    if (e != NULL && sw_plugin_name_equal(e->record->driver, l->driver))
        volume_entry_confirm(e, volume);
    if (e != NULL || local_volume_find(l->all, name) != NULL ||
        volume_check_not_reserved(l->all, name, &ignored) < 0)
        return false;
    volume_entry_confirm(volume_entry_new(l->all, name, l->driver), volume);
    return true;
}

/* A stored volume stays, so that its name does not become a local volume if the plugin has lost its
 * state. Return: whether an entry was removed. */
static bool drop_unlisted(const struct listing *l)
{
    bool changed = false;

    for (size_t i = volume_entries_count(l->all); i-- > 0;) {
        struct volume_entry *e = volume_entry_at(l->all, i);

        if (e->seen >= l->clock || !sw_plugin_name_equal(e->record->driver, l->driver))
            continue;
        e->listed = false;
        if (!e->stored && !e->dirty && sw_list_empty(&e->ops)) {
            volume_entry_free(e);
            changed = true;
        }
    }
    return changed;
}

static void merge(const struct listing *l, const json_t *volumes)
{
    const json_t *volume;
    bool changed = false;
    size_t i;

    json_array_foreach(volumes, i, volume) changed |= add_listed(l, volume);
    if (drop_unlisted(l) || changed)
        volumes_notify(l->all);
}

static void end_call(struct listing *l)
{
    l->call = NULL;
    while (l->n_requests > 0)
        volume_request_end_part(l->requests[--l->n_requests], NULL);
    sw_free(sw_steal(l->requests));
    sw_strs_fini(&l->removed);
}

static void on_listed(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct listing *l = arg;

    l->err = err != NULL ? *err : (struct sw_err){ 0 };
    if (err == NULL)
        merge(l, docker_json_get(reply, "Volumes"));
    end_call(l);
}

/* ---- the calls ---- */

static struct listing *start(struct volumes *all, const char *driver)
{
    struct listing *l = find_listing(all, driver);

    if (l == NULL) {
        l = sw_calloc(1, sizeof(*l));
        l->all = all;
        l->driver = sw_strdup(driver);
        sw_list_push_back(&all->of_plugins->listings, &l->link);
    }
    if (l->call == NULL) {
        l->began_ms = plugin_now_ms();
        l->clock = ++all->of_plugins->clock;
        l->call = plugin_call_now(all->o.plugins, driver, "VolumeDriver.List", on_listed, l);
    }
    return l;
}

static void listing_free(struct listing *l)
{
    plugin_call_cancel(l->call);
    end_call(l);
    sw_list_del(&l->link);
    sw_free(l->driver);
    sw_free(l);
}

static void drop_removed_plugins(struct volumes *all)
{
    sw_list_each_safe(link, &all->of_plugins->listings)
    {
        struct listing *l = sw_list_entry(link, struct listing, link);

        if (plugins_state(all->o.plugins, l->driver) != PLUGIN_UNKNOWN)
            continue;
        l->clock = UINT64_MAX;
        merge(l, NULL);
        listing_free(l);
    }
}

static bool is_slow(const struct listing *l)
{
    return l->err.code == SW_E_DEADLINE ||
           (l->call != NULL && plugin_now_ms() - l->began_ms >= QUERY_WAIT_MS);
}

struct volume_request *plugin_volumes_list(struct volumes *all, volume_done *done, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs drivers = { 0 };
    struct volume_request *r = NULL;

    if (all->o.plugins == NULL)
        return NULL;
    plugins_scan(all->o.plugins);
    drop_removed_plugins(all);
    plugins_names(all->o.plugins, PLUGIN_READY, &drivers);
    plugins_names(all->o.plugins, PLUGIN_ACTIVATING, &drivers);
    for (size_t i = 0; i < drivers.n; i++) {
        struct listing *l = start(all, drivers.v[i]);

        if (is_slow(l))
            continue;
        if (r == NULL)
            r = volume_request_new(all, QUERY_WAIT_MS, true, done, arg);
        pb_add(&l->n_requests, &l->requests, volume_request_add_part(r));
    }
    return r;
}

static void list_in_background(struct volumes *all, bool only_global)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs drivers = { 0 };

    plugins_names(all->o.plugins, PLUGIN_READY, &drivers);
    for (size_t i = 0; i < drivers.n; i++) {
        if (!only_global || plugins_is_global(all->o.plugins, drivers.v[i]))
            (void)start(all, drivers.v[i]);
    }
}

void plugin_volumes_on_plugins_changed(struct volumes *all)
{
    list_in_background(all, false);
}

static void on_relist(void *arg)
{
    struct volumes *all = arg;

    drop_removed_plugins(all);
    list_in_background(all, true);
    sw_timer_start(&all->of_plugins->relist, RELIST_MS);
}

void plugin_volumes_warnings(const struct volumes *all, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs failed = { 0 };

    plugins_names(all->o.plugins, PLUGIN_FAILED, &failed);
    for (size_t i = 0; i < failed.n; i++)
        sw_strs_take(out, sw_asprintf("volume plugin %s is not available", failed.v[i]));
    sw_list_each(link, &all->of_plugins->listings)
    {
        const struct listing *l = sw_list_entry(link, struct listing, link);

        if (plugins_state(all->o.plugins, l->driver) != PLUGIN_READY)
            continue;
        if (is_slow(l))
            sw_strs_take(
                out, sw_asprintf("volume plugin %s has not listed its volumes in time", l->driver));
        else if (l->err.code != 0)
            sw_strs_add(out, l->err.msg);
    }
}

void volume_listings_note_removal(const struct volume_entry *e)
{
    struct listing *l = find_listing(e->all, e->record->driver);

    if (l != NULL && l->call != NULL)
        sw_strs_add(&l->removed, e->record->name);
}

void volume_listings_init(struct volumes *all)
{
    sw_timer_init(&all->of_plugins->relist, all->o.loop, on_relist, all);
    sw_timer_start(&all->of_plugins->relist, RELIST_MS);
}

void volume_listings_fini(struct volumes *all)
{
    sw_list_each_safe(link, &all->of_plugins->listings)
        listing_free(sw_list_entry(link, struct listing, link));
    sw_timer_fini(&all->of_plugins->relist);
}

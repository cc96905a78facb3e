/* SPDX-License-Identifier: Apache-2.0
 * table.c - the table of drivers, the table of their volumes, and the choice of the driver for a name. */
#include <assert.h>
#include <string.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/time.h"
#include "common/json/codec.h"
#include "common/rules/plugin_name.h"

const struct volume_driver *const volume_drivers[] = {
    &volume_driver_local,
    &volume_driver_replicated,
    &volume_driver_plugin,
    NULL,
};

/* ---- the volumes, sorted by driver and name ---- */

static int row_of(const struct volume_driver *driver)
{
    int row = 0;

    while (volume_drivers[row] != driver)
        row++;
    return row;
}

/* Return: the index of the first volume that does not sort before @name of the driver in @row. */
static size_t lower_bound(const struct volumes *all, int row, const char *name)
{
    size_t low = 0;
    size_t high = all->n;

    while (low < high) {
        const size_t mid = low + (high - low) / 2;
        const int mid_row = row_of(all->v[mid]->driver);

        if (mid_row != row ? mid_row < row : strcmp(all->v[mid]->name, name) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

size_t volume_table_count(const struct volumes *all, const struct volume_driver *driver)
{
    return lower_bound(all, row_of(driver) + 1, "") - lower_bound(all, row_of(driver), "");
}

struct volume *volume_table_at(const struct volumes *all, const struct volume_driver *driver,
                               size_t i)
{
    struct volume *v = all->v[lower_bound(all, row_of(driver), "") + i];

    assert(v->driver == driver);
    return v;
}

static bool is_at(const struct volumes *all, size_t at, const struct volume_driver *driver,
                  const char *name)
{
    return at < all->n && all->v[at]->driver == driver && strcmp(all->v[at]->name, name) == 0;
}

struct volume *volume_table_get(const struct volumes *all, const struct volume_driver *driver,
                                const char *name)
{
    const size_t at = lower_bound(all, row_of(driver), name);

    return is_at(all, at, driver, name) ? all->v[at] : NULL;
}

void volume_table_add(struct volumes *all, struct volume *v, const struct volume_driver *driver,
                      const char *name)
{
    size_t at = lower_bound(all, row_of(driver), name);

    assert(v->driver == NULL);
    while (is_at(all, at, driver, name))
        at++;
    *v = (struct volume){ driver, sw_strdup(name) };
    sw_array_grow(all->v, all->n, 1);
    memmove(&all->v[at + 1], &all->v[at], (all->n - at) * sizeof(struct volume *));
    all->v[at] = v;
    all->n++;
}

void volume_table_remove(struct volumes *all, struct volume *v)
{
    size_t at = lower_bound(all, row_of(v->driver), v->name);

    while (at < all->n && all->v[at] != v)
        at++;
    assert(at < all->n);
    all->n--;
    memmove(&all->v[at], &all->v[at + 1], (all->n - at) * sizeof(struct volume *));
    sw_free(v->name);
    *v = (struct volume){ 0 };
}

/* ---- lookup ---- */

static bool exists(const struct volume *v)
{
    return v != NULL && (v->driver->exists == NULL || v->driver->exists(v));
}

const struct volume *volume_get(const struct volumes *all, const struct volume_driver *driver,
                                const char *name)
{
    const struct volume *v = all != NULL ? volume_table_get(all, driver, name) : NULL;

    return exists(v) ? v : NULL;
}

const struct volume *volume_find(const struct volumes *all, const char *name,
                                 enum volume_purpose purpose)
{
    const struct volume *local = volume_get(all, &volume_driver_local, name);
    const struct volume *replica = volume_get(all, &volume_driver_replicated, name);
    const struct volume *plugin = volume_get(all, &volume_driver_plugin, name);

    if (purpose == VOLUME_FOR_FILES && replica != NULL &&
        (local == NULL || volume_replica_supersedes_local(replica)))
        return replica;
    if (local != NULL)
        return local;
    return plugin != NULL ? plugin : replica;
}

void volumes_each(const struct volumes *all, const struct volume_driver *driver,
                  void (*visit)(void *arg, const struct volume *v), void *arg)
{
    for (size_t i = 0; i < all->n; i++) {
        if ((driver == NULL || all->v[i]->driver == driver) && exists(all->v[i]))
            visit(arg, all->v[i]);
    }
}

/* ---- operations ---- */

/* Return: NULL unless a plugin's volume has the name and @w leaves the driver open. */
static const char *implied_plugin(const struct volumes *all, const struct volume_wish *w)
{
    const struct volume *v = volume_find(all, w->name, VOLUME_FOR_COMMAND);

    if ((w->driver != NULL && w->driver[0] != '\0') || v == NULL ||
        v->driver != &volume_driver_plugin)
        return NULL;
    return v->driver->describe(v).driver;
}

const struct volume_driver *volume_driver_for(const struct volumes *all,
                                              const struct volume_wish *w)
{
    return sw_driver_is_plugin(w->driver) || sw_driver_is_plugin(implied_plugin(all, w))
               ? &volume_driver_plugin
               : &volume_driver_local;
}

int volume_create(struct volumes *all, const struct volume_wish *w, volume_done *done, void *arg,
                  struct sw_err *err)
{
    const char *plugin = implied_plugin(all, w);
    struct volume_wish settled = *w;

    if (plugin != NULL)
        settled.driver = plugin;
    return volume_driver_for(all, w)->create(all, &settled, done, arg, err);
}

int volume_remove(struct volumes *all, const char *name, bool force, volume_done *done, void *arg,
                  struct sw_err *err)
{
    const struct volume *v = volume_find(all, name, VOLUME_FOR_COMMAND);

    if (v == NULL)
        return force ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "get %s: no such volume", name);
    return v->driver->remove(all, name, force, done, arg, err);
}

int volume_files(const struct volume *v, const char **path, struct sw_err *err)
{
    if (v->driver->files != NULL)
        return v->driver->files(v, path, err);
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s belongs to the plugin %s, so its files are not stored on the "
                      "node; copy them through a container",
                      v->name, v->driver->describe(v).driver);
}

/* ---- the Volume object of Docker's API, for the inspect() of each driver ---- */

json_t *volume_labels_json(Swarm__V1__Label *const *labels, size_t n)
{
    return n > 0 ? codec_labels(n, (void *const *)labels) : json_null();
}

json_t *volume_time_json(int64_t ns)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339(ns / SW_NS_PER_S * SW_NS_PER_S, text);
    return json_string(text);
}

json_t *volume_json(const struct volume *v, const struct volume_json_fields *f)
{
    const struct volume_info info = v->driver->describe(v);

    return json_pack("{s:o*, s:s, s:o, s:s, s:s, s:o, s:s, s:o*}", "CreatedAt", f->created,
                     "Driver", info.driver, "Labels",
                     volume_labels_json(info.labels, info.n_labels), "Mountpoint", f->mountpoint,
                     "Name", v->name, "Options", f->options, "Scope",
                     f->global ? "global" : "local", "Status", f->status);
}

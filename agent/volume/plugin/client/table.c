/* SPDX-License-Identifier: Apache-2.0
 * table.c - the table of a node's plugins. */
#include <assert.h>
#include <string.h>

#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/plugin_name.h"

#define SCAN_MS 2000

struct plugin *plugin_find(const struct plugins *all, const char *name)
{
    sw_list_each(l, &all->list)
    {
        struct plugin *p = sw_list_entry(l, struct plugin, link);

        if (sw_plugin_name_equal(p->name, name))
            return p;
    }
    return NULL;
}

static struct plugin *find_or_add(struct plugins *all, const char *name)
{
    struct plugin *p = plugin_find(all, name);

    if (p != NULL)
        return p;
    p = sw_calloc(1, sizeof(*p));
    p->all = all;
    p->name = sw_strdup(name);
    sw_list_init(&p->calls);
    sw_list_push_back(&all->list, &p->link);
    sw_timer_init(&p->next_probe, all->o.loop, plugin_probe, p);
    plugin_activate(p);
    return p;
}

static void replace(char **field, const char *value)
{
    sw_free(*field);
    *field = value != NULL && value[0] != '\0' ? sw_strdup(value) : NULL;
}

static void set_registration(struct plugin *p, const struct plugin_registration *r)
{
    replace(&p->socket, r->socket);
    replace(&p->propagated_mount, r->propagated_mount);
    replace(&p->propagated_host, r->propagated_host);
    replace(&p->rootfs, r->rootfs);
}

void plugin_free(struct plugin *p)
{
    assert(sw_list_empty(&p->calls));
    plugin_request_cancel(p->probe);
    sw_work_abandon(p->lookup);
    sw_timer_fini(&p->next_probe);
    sw_list_del(&p->link);
    set_registration(p, &(struct plugin_registration){ 0 });
    sw_free(p->name);
    sw_free(p);
}

void plugins_scan(struct plugins *all)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    plugin_discover(&all->o, &names);
    for (size_t i = 0; i < names.n; i++)
        (void)find_or_add(all, names.v[i]);
}

static void on_scan(void *arg)
{
    struct plugins *all = arg;

    plugins_scan(all);
    plugins_report_problem(all);
    sw_timer_start(&all->scan, SCAN_MS);
}

struct plugins *plugins_new(const struct plugins_options *o)
{
    static const char *const docker_dirs[] = { "/run/docker/plugins", "/etc/docker/plugins",
                                               "/usr/lib/docker/plugins" };
    struct plugins *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    if (o->n_dirs == 0 && o->default_dirs) {
        all->o.dirs = docker_dirs;
        all->o.n_dirs = SW_ARRAY_LEN(docker_dirs);
    }
    sw_list_init(&all->list);
    sw_timer_init(&all->scan, o->loop, on_scan, all);
    on_scan(all);
    return all;
}

void plugins_free(struct plugins *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(l, &all->list) plugin_free(sw_list_entry(l, struct plugin, link));
    sw_timer_fini(&all->scan);
    sw_free(all);
}

void plugins_register(struct plugins *all, const struct plugin_registration *r)
{
    struct plugin *p = find_or_add(all, r->name);

    replace(&p->name, r->name);
    set_registration(p, r);
    plugin_activate(p);
}

void plugins_unregister(struct plugins *all, const char *name)
{
    struct plugin *p = plugin_find(all, name);

    if (p == NULL || p->socket == NULL)
        return;
    plugin_calls_abort(p); /* a mount point in a late reply could not be translated */
    set_registration(p, &(struct plugin_registration){ 0 });
    plugin_activate(p); /* the probe removes it from the table */
}

void plugins_expect(struct plugins *all, const char *name)
{
    (void)find_or_add(all, name);
}

size_t plugins_count_volumes(const struct plugins *all, const char *name)
{
    return all->o.count_volumes != NULL ? all->o.count_volumes(all->o.arg, name) : 0;
}

enum plugin_state plugins_state(const struct plugins *all, const char *name)
{
    const struct plugin *p = plugin_find(all, name);

    return p != NULL ? p->state : PLUGIN_UNKNOWN;
}

void plugins_names(const struct plugins *all, enum plugin_state state, struct sw_strs *out)
{
    if (all == NULL)
        return;
    sw_list_each(l, &all->list)
    {
        const struct plugin *p = sw_list_entry(l, struct plugin, link);

        if (p->state == state)
            sw_strs_insert(out, p->name);
    }
}

const char *plugins_full_name(const struct plugins *all, const char *name)
{
    const struct plugin *p = plugin_find(all, name);

    return p != NULL ? p->name : name;
}

bool plugins_is_global(const struct plugins *all, const char *name)
{
    const struct plugin *p = plugin_find(all, name);

    return p != NULL && p->global;
}

/* Return: the rest of @path after @dir; NULL if it is not @dir or below it. */
static const char *path_below(const char *path, const char *dir)
{
    size_t n = strlen(dir);

    while (n > 0 && dir[n - 1] == '/')
        n--;
    return strncmp(path, dir, n) == 0 && (path[n] == '/' || path[n] == '\0') ? path + n : NULL;
}

char *plugins_host_path(const struct plugins *all, const char *name, const char *path)
{
    const struct plugin *p = plugin_find(all, name);
    const char *rest = NULL;

    if (p != NULL && p->propagated_mount != NULL && p->propagated_host != NULL)
        rest = path_below(path, p->propagated_mount);
    if (rest != NULL)
        return sw_asprintf("%s%s", p->propagated_host, rest);
    return sw_asprintf("%s%s", p != NULL && p->rootfs != NULL ? p->rootfs : "", path);
}

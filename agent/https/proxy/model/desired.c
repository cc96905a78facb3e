/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/desired.h"

#include "agent/https/proxy/model/translate.h"
#include "common/base/alloc.h"

struct entry {
    char *key;     /* its type and name */
    uint64_t copy; /* proxy_desired.copies when it was last set */
    struct proxy_group group;
};

static void on_item(void *arg, enum proxy_kind kind, const char *key)
{
    struct proxy_desired *d = arg;

    if (kind == PROXY_BACKEND)
        proxy_servers_on_target(&d->servers, key, proxy_items_get(&d->items, kind, key) != NULL);
    d->on_change(d->arg, kind, key);
}

static void remove_entry(struct proxy_desired *d, struct entry *e)
{
    (void)sw_strmap_del(&d->entries, e->key);
    proxy_items_release(&d->items, &e->group);
    sw_free(e->key);
    sw_free(e);
}

/* Takes over @group and leaves it empty. An empty one removes the entry. */
static void set_entry(struct proxy_desired *d, const char *type, const char *name,
                      struct proxy_group *group)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("%s %s", type, name);
    struct entry *e = sw_strmap_get(&d->entries, key);

    if (e != NULL)
        remove_entry(d, e);
    if (group->n == 0)
        return;
    e = sw_malloc(sizeof(*e));
    *e = (struct entry){ sw_steal(key), d->copies, *group };
    *group = (struct proxy_group){ 0 };
    sw_strmap_set(&d->entries, e->key, e);
}

static void remove_older_entries(struct proxy_desired *d)
{
    struct entry *e;

    for (size_t it = 0; (e = sw_map_next(&d->entries, &it)) != NULL;)
        if (e->copy != d->copies)
            remove_entry(d, e);
}

size_t proxy_desired_update(struct proxy_desired *d, const Swarm__V1__HttpsUpdate *u)
{
    struct proxy_group group = { 0 };
    size_t invalid = 0;

    if (u->complete)
        d->copies++;
    d->copying = d->copying || u->complete;
    for (size_t i = 0; i < u->n_removed_routes; i++)
        set_entry(d, "route", u->removed_routes[i], &group);
    for (size_t i = 0; i < u->n_removed_certificates; i++)
        set_entry(d, "certificate", u->removed_certificates[i], &group);
    for (size_t i = 0; i < u->n_removed_challenges; i++)
        set_entry(d, "challenge", u->removed_challenges[i], &group);
    if (u->options != NULL) {
        invalid += !proxy_translate_options(&d->items, &group, u->options);
        set_entry(d, "options", "", &group);
    }
    for (size_t i = 0; i < u->n_routes; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = sw_asprintf("%s%s", u->routes[i]->host, u->routes[i]->path);

        invalid += !proxy_translate_route(&d->items, &group, u->routes[i]);
        set_entry(d, "route", name, &group);
    }
    for (size_t i = 0; i < u->n_certificates; i++) {
        invalid += !proxy_translate_certificate(&d->items, &group, u->certificates[i]);
        set_entry(d, "certificate", u->certificates[i]->name, &group);
    }
    for (size_t i = 0; i < u->n_challenges; i++) {
        invalid += !proxy_translate_challenge(&d->items, &group, u->challenges[i]);
        set_entry(d, "challenge", u->challenges[i]->token, &group);
    }
    if (d->copying && !u->more) {
        remove_older_entries(d);
        d->copying = false;
    }
    return invalid;
}

void proxy_desired_on_table(struct proxy_desired *d, const Swarm__V1__NetworkTableDiff *diff)
{
    proxy_servers_on_table(&d->servers, diff);
    proxy_sources_on_table(&d->sources, &d->items, diff);
}

void proxy_desired_assume(struct proxy_desired *d, const char *target)
{
    struct proxy_group group = { 0 };

    if (d->copies > 0)
        return;
    proxy_items_put(&d->items, &group, PROXY_BACKEND, target, "");
    set_entry(d, "target", target, &group);
}

void proxy_desired_init(struct proxy_desired *d,
                        void (*on_change)(void *arg, enum proxy_kind kind, const char *key),
                        void *arg)
{
    *d = (struct proxy_desired){ .items = { .on_change = on_item, .arg = d },
                                 .on_change = on_change,
                                 .arg = arg };
}

void proxy_desired_fini(struct proxy_desired *d)
{
    d->copies++;
    remove_older_entries(d);
    sw_map_fini(&d->entries);
    proxy_servers_fini(&d->servers, &d->items);
    proxy_sources_fini(&d->sources, &d->items);
    proxy_items_fini(&d->items);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/items.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/parse.h"
#include "common/rules/route.h"

const char *proxy_items_get(const struct proxy_items *all, enum proxy_kind kind, const char *key)
{
    const struct proxy_item *item = sw_strmap_get(&all->by_key[kind], key);

    return item != NULL ? item->value : NULL;
}

void proxy_items_put(struct proxy_items *all, struct proxy_group *group, enum proxy_kind kind,
                     const char *key, const char *value)
{
    struct proxy_item *item = sw_strmap_get(&all->by_key[kind], key);

    if (item == NULL) {
        item = sw_calloc(1, sizeof(*item) + strlen(key) + 1);
        item->kind = kind;
        memcpy(item->key, key, strlen(key) + 1);
        sw_strmap_set(&all->by_key[kind], item->key, item);
    }
    item->refs++;
    sw_array_grow(group->items, group->n, 1);
    group->items[group->n++] = item;
    if (item->value != NULL && strcmp(item->value, value) == 0)
        return;
    proxy_secret_free(item->value);
    item->value = sw_strdup(value);
    all->on_change(all->arg, kind, key);
}

void proxy_items_release(struct proxy_items *all, struct proxy_group *group)
{
    for (size_t i = 0; i < group->n; i++) {
        struct proxy_item *item = group->items[i];

        if (--item->refs > 0)
            continue;
        (void)sw_strmap_del(&all->by_key[item->kind], item->key);
        all->on_change(all->arg, item->kind, item->key);
        proxy_secret_free(item->value);
        sw_free(item);
    }
    sw_free(group->items);
    *group = (struct proxy_group){ 0 };
}

void proxy_items_fini(struct proxy_items *all)
{
    for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
        assert(all->by_key[kind].len == 0);
        sw_map_fini(&all->by_key[kind]);
    }
}

bool proxy_target_parse(const char *name, struct proxy_target *out)
{
    uint64_t service;
    uint64_t port;
    uint64_t protocol;

    if (sw_uint_scan(&name, 10, &service) < 0 || *name++ != '-' ||
        sw_uint_scan(&name, 10, &port) < 0 || *name++ != '-' ||
        sw_uint_scan(&name, 10, &protocol) < 0)
        return false;
    *out = (struct proxy_target){ service, (uint16_t)port, (unsigned)protocol };
    return port > 0 && port <= UINT16_MAX && protocol <= SW_ROUTE_HTTPS &&
           (*name == '\0' || *name == '/');
}

bool proxy_is_word(const char *text, size_t max, const char *others)
{
    size_t len = 0;

    for (; text[len] != '\0'; len++)
        if (!isalnum((unsigned char)text[len]) && strchr(others, text[len]) == NULL)
            return false;
    return len > 0 && len <= max;
}

void proxy_secret_free(char *text)
{
    if (text != NULL)
        explicit_bzero(text, strlen(text));
    sw_free(text);
}

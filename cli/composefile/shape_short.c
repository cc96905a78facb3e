/* SPDX-License-Identifier: Apache-2.0
 * shape_short.c - the short forms that people write, as the long ones. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/shape.h"
#include "cli/spec/mounts.h"
#include "cli/spec/ports.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"

static void put(struct yn *map, const char *key, const char *text)
{
    if (*text != '\0')
        yn_set(map, key, yn_string(text, map));
}

/* @one appends what an item stands for. */
static int each_item(const struct reading *r, struct yn **n,
                     int (*one)(const struct reading *r, const struct yn *item, struct yn *list))
{
    SW_CLEANUP(yn_free_ptr) struct yn *list = yn_new(YN_SEQ, *n);

    if ((*n)->kind != YN_SEQ)
        return yn_fail(*n, r->err, "must be a list");
    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *item = (*n)->items[i].value;

        if (item->kind == YN_SEQ || item->kind == YN_NULL)
            return yn_fail(item, r->err, "must be a string or a mapping");
        if (one(r, item, list) < 0)
            return r->err->code;
        if (list->n > YAML_NODES_MAX)
            return yn_fail(item, r->err, "the list is too long");
    }
    shape_replace(n, sw_steal(list));
    return 0;
}

int short_command(const struct reading *r, struct yn **n)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    struct sw_err why;

    if ((*n)->kind != YN_STRING)
        return 0;
    if (text_words((*n)->text, &words, &why) < 0)
        return yn_fail(*n, r->err, "%s", why.msg);
    shape_replace(n, yn_new(YN_SEQ, *n));
    for (size_t i = 0; i < words.n; i++)
        yn_append(*n, yn_string(words.v[i], *n));
    return 0;
}

int short_test(const struct reading *r, struct yn **n)
{
    SW_CLEANUP(sw_free_ptr)
    char *first = cli_strdup(yn_text((*n)->n > 0 ? (*n)->items[0].value : *n));

    if ((*n)->kind == YN_SEQ && (*n)->n > 0 && strcmp(first, "CMD") != 0 &&
        strcmp(first, "CMD-SHELL") != 0 && strcmp(first, "NONE") != 0)
        return yn_fail(*n, r->err, "must start with CMD, CMD-SHELL or NONE");
    if ((*n)->kind == YN_SEQ || (*n)->kind == YN_MAP)
        return 0;
    shape_replace(n, yn_new(YN_SEQ, *n));
    yn_append(*n, yn_string("CMD-SHELL", *n));
    yn_append(*n, yn_string(first, *n));
    return 0;
}

int short_count(const struct reading *r, struct yn **n)
{
    (void)r;
    if (strcmp(yn_text(*n), "all") == 0)
        shape_replace(n, yn_int(-1, *n));
    return 0;
}

int short_gpus(const struct reading *r, struct yn **n)
{
    (void)r;
    if (strcmp(yn_text(*n), "all") != 0)
        return 0;
    shape_replace(n, yn_new(YN_SEQ, *n));
    yn_append(*n, yn_new(YN_MAP, *n));
    put((*n)->items[0].value, "count", "all");
    return 0;
}

/* "external: {name: x}" of older files. */
int short_external(const struct reading *r, struct yn **n)
{
    (void)r;
    for (size_t i = 0; i < (*n)->n; i++) {
        struct yn *object = (*n)->items[i].value;

        if (!yn_is(yn_get(object, "external"), YN_MAP))
            continue;
        put(object, "name", yn_text(yn_at(object, "external.name")));
        put(object, "external", "true");
    }
    return 0;
}

/* ---- names with values ----------------------------------------------------------------------- */

/* {a: x, b: [y, z]} -> [a=x, b=y, b=z] */
static void map_to_list(struct yn **n)
{
    struct yn *list;

    if ((*n)->kind != YN_MAP)
        return;
    list = yn_new(YN_SEQ, *n);
    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *v = (*n)->items[i].value;

        for (size_t k = 0; k < SW_MAX(v->n, (size_t)1); k++) {
            SW_CLEANUP(sw_free_ptr)
            char *pair =
                cli_printf("%s=%s", (*n)->items[i].key,
                           v->kind == YN_NULL ? "" : yn_text(v->n > 0 ? v->items[k].value : v));

            yn_append(list, yn_string(pair, v));
        }
    }
    shape_replace(n, list);
}

static int one_agent(const struct reading *r, const struct yn *item, struct yn *list)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    const char *given = text_cut(yn_text(item), '=', &id);
    SW_CLEANUP(sw_free_ptr)
    char *path = given != NULL && *given != '\0' ? normalize_source(given, r->dir, r->world) : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *pair = path != NULL ? cli_printf("%s=%s", id, path) : cli_strdup(id);

    yn_append(list, yn_string(pair, item));
    return 0;
}

int short_ssh(const struct reading *r, struct yn **n)
{
    map_to_list(n);
    return each_item(r, n, one_agent);
}

static int one_host(const struct reading *r, const struct yn *item, struct yn *list)
{
    SW_CLEANUP(sw_free_ptr) char *line = NULL;
    SW_CLEANUP(sw_free_ptr) char *address = NULL;
    SW_CLEANUP(sw_free_ptr) char *pair = NULL;
    struct sw_err why;
    const char *name;

    if (host_parse(yn_text(item), &line, &why) < 0)
        return yn_fail(item, r->err, "%s", why.msg);
    name = text_cut(line, ' ', &address);
    pair = cli_printf("%s=%s", name, address);
    yn_append(list, yn_string(pair, item));
    return 0;
}

int short_hosts(const struct reading *r, struct yn **n)
{
    map_to_list(n);
    return each_item(r, n, one_host);
}

/* ---- ports, devices, mounts ------------------------------------------------------------------ */

static int one_port(const struct reading *r, const struct yn *item, struct yn *list)
{
    json_auto_t *exposed = json_object();
    json_auto_t *bindings = json_object();
    SW_CLEANUP(strv_fini) struct strv inner = { 0 };
    struct sw_err why;

    if (item->kind == YN_MAP)
        yn_append(list, yn_copy(item));
    else if (ports_publish(item->text, exposed, bindings, &why) < 0)
        return yn_fail(item, r->err, "invalid port \"%s\": %s", item->text, why.msg);
    js_sorted_keys(bindings, &inner);
    for (size_t i = 0; i < inner.n; i++) {
        const json_t *outer = json_array_get(json_object_get(bindings, inner.v[i]), 0);
        struct yn *port = yn_new(YN_MAP, item);
        SW_CLEANUP(sw_free_ptr) char *target = NULL;

        put(port, "protocol", text_cut(inner.v[i], '/', &target));
        put(port, "target", target);
        put(port, "host_ip", js_str(outer, "HostIp"));
        put(port, "published", js_str(outer, "HostPort"));
        yn_append(list, port);
    }
    return 0;
}

int short_ports(const struct reading *r, struct yn **n)
{
    return each_item(r, n, one_port);
}

static int one_device(const struct reading *r, const struct yn *item, struct yn *list)
{
    struct yn *device = item->kind == YN_MAP ? yn_copy(item) : yn_new(YN_MAP, item);
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };

    yn_append(list, device);
    if (item->kind == YN_MAP)
        return 0;
    text_split(item->text, ':', &parts);
    put(device, "source", parts.v[0]);
    put(device, "target", parts.v[parts.n > 1]);
    put(device, "permissions", parts.n > 2 ? parts.v[2] : "rwm");
    return parts.n > 3 ? yn_fail(item, r->err, "too many colons") : 0;
}

int short_devices(const struct reading *r, struct yn **n)
{
    return each_item(r, n, one_device);
}

/* In Docker's model a short one always has the member "bind" or "volume". */
static int one_mount(const struct reading *r, const struct yn *item, struct yn *list)
{
    const char *last = strrchr(yn_text(item), ':');
    struct yn *mount = NULL;
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    SW_CLEANUP(strv_fini) struct strv options = { 0 };
    const char *type;

    if (normalize_mount(item, r->dir, r->world, &mount, r->err) < 0)
        return r->err->code;
    yn_append(list, mount);
    target = mounts_clean_path(yn_text(yn_get(mount, "target")));
    if (*target == '/')
        put(mount, "target", target);
    if (item->kind == YN_MAP)
        return 0;
    type = yn_text(yn_get(mount, "type"));
    if (yn_get(mount, type) == NULL)
        yn_set(mount, type, yn_new(YN_MAP, item));
    text_split(last != NULL ? last + 1 : "", ',', &options);
    if (!strv_has(&options, "z") && !strv_has(&options, "Z"))
        return 0;
    if (yn_get(mount, "bind") == NULL)
        yn_set(mount, "bind", yn_new(YN_MAP, item));
    put(yn_get(mount, "bind"), "selinux", strv_has(&options, "z") ? "z" : "Z");
    return 0;
}

int short_mounts(const struct reading *r, struct yn **n)
{
    return each_item(r, n, one_mount);
}

char *identity_port(const struct yn *item)
{
    const char *protocol = yn_text(yn_get(item, "protocol"));

    return cli_printf("%s %s %s %s", yn_text(yn_get(item, "host_ip")),
                      yn_text(yn_get(item, "published")), yn_text(yn_get(item, "target")),
                      *protocol != '\0' ? protocol : "tcp");
}

char *identity_target(const struct yn *item)
{
    return cli_strdup(yn_text(yn_get(item, yn_get(item, "target") != NULL ? "target" : "source")));
}

/* SPDX-License-Identifier: Apache-2.0
 * short_forms.c - the short forms that need code, such as "8080:80" and "./data:/data:ro".
 *
 * In a compose file these functions get values that have not been validated yet. They leave a value
 * of the wrong kind as it is, and normalize() reports it. */
#include "cli/schema/short_forms.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/schema/command_line.h"
#include "cli/schema/normalize.h"
#include "cli/spec/ports.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"
#include "common/base/path.h"

static void set_if_not_empty(struct yn *map, const char *key, const char *text)
{
    if (*text != '\0')
        yn_set(map, key, yn_string(text, map));
}

/* Builds a new list. @add appends the long form of one item, which may be several items. */
static int expand_items(const struct normalizer *x, struct yn **n,
                        int (*add)(const struct normalizer *x, const struct yn *item,
                                   struct yn *list))
{
    SW_CLEANUP(yn_free_ptr) struct yn *list = yn_new(YN_SEQ, *n);

    if ((*n)->kind != YN_SEQ)
        return yn_fail(*n, x->err, "must be a list");
    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *item = (*n)->items[i].value;

        if (item->kind == YN_SEQ || item->kind == YN_NULL)
            return yn_fail(item, x->err, "must be a string or a mapping");
        if (add(x, item, list) < 0)
            return x->err->code;
        if (x->format == COMPOSE_FILE && list->n > YAML_NODES_MAX)
            return yn_fail(item, x->err, "the list is too long");
    }
    yn_replace(n, sw_steal(list));
    return 0;
}

static void warn_of_operators(const struct normalizer *x, const struct yn *n, char kept)
{
    SW_CLEANUP(sw_free_ptr) char *place = yn_place(n);

    if (kept != '\0' && x->world->warn != NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("%s: \"%c\" is passed as part of an argument, but Docker Compose "
                                "ends the command there; use quotes, or sh -c '...'",
                                place, kept);

        x->world->warn(x->world->arg, text);
    }
    if (n->cut_at != '\0' && x->world->hint != NULL) {
        SW_CLEANUP(sw_free_ptr) char *text = cli_printf("%s: " NORMALIZE_CUT, place, n->cut_at);

        x->world->hint(x->world->arg, text);
    }
}

/* A string is split into arguments. */
int expand_command(const struct normalizer *x, struct yn **n)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    struct command_line_operators found = { .rest = "" };
    char cut_at = '\0';
    struct sw_err why;

    if ((*n)->kind != YN_STRING && (*n)->kind != YN_NULL)
        return 0;
    if ((*n)->kind == YN_STRING &&
        (x->format == STACK_FILE ? text_words((*n)->text, &words, &why)
                                 : command_line_split((*n)->text, &words, &found, &why)) < 0)
        return yn_fail(*n, x->err, "%s", why.msg);
    if (found.rest[strspn(found.rest, ";& \n")] != '\0')
        cut_at = found.rest[strcspn(found.rest, ";&|<>")];
    yn_replace(n, yn_new(YN_SEQ, *n));
    for (size_t i = 0; i < words.n; i++)
        yn_append(*n, yn_string(words.v[i], *n));
    (*n)->cut_at = cut_at;
    warn_of_operators(x, *n, found.kept);
    return 0;
}

int expand_test(const struct normalizer *x, struct yn **n)
{
    SW_CLEANUP(sw_free_ptr)
    char *first = cli_strdup(yn_text((*n)->n > 0 ? (*n)->items[0].value : *n));

    if (x->format == COMPOSE_FILE && (*n)->kind == YN_SEQ && (*n)->n > 0 &&
        strcmp(first, "CMD") != 0 && strcmp(first, "CMD-SHELL") != 0 && strcmp(first, "NONE") != 0)
        return yn_fail(*n, x->err, "must start with CMD, CMD-SHELL or NONE");
    if ((*n)->kind == YN_SEQ || (*n)->kind == YN_MAP)
        return 0;
    yn_replace(n, yn_new(YN_SEQ, *n));
    yn_append(*n, yn_string("CMD-SHELL", *n));
    yn_append(*n, yn_string(first, *n));
    return 0;
}

int expand_count(const struct normalizer *x, struct yn **n)
{
    (void)x;
    if (strcmp(yn_text(*n), "all") == 0)
        yn_replace(n, yn_int(-1, *n));
    return 0;
}

int expand_gpus(const struct normalizer *x, struct yn **n)
{
    (void)x;
    if (strcmp(yn_text(*n), "all") != 0)
        return 0;
    yn_replace(n, yn_new(YN_SEQ, *n));
    yn_append(*n, yn_new(YN_MAP, *n));
    set_if_not_empty((*n)->items[0].value, "count", "all");
    return 0;
}

/* The older form "external: {name: x}" of the networks, volumes, secrets or configs in @n. */
int expand_external(const struct normalizer *x, struct yn **n)
{
    const char *section = (*n)->path;
    int len = (int)strlen(section) - 1; /* the singular */

    for (size_t i = 0; i < (*n)->n; i++) {
        struct yn *object = (*n)->items[i].value;
        const struct yn *external = yn_get(object, "external");
        const char *name = yn_text(yn_get(external, "name"));

        if (!yn_is(external, YN_MAP))
            continue;
        if (x->format == STACK_FILE && *name != '\0' && yn_get(object, "name") != NULL)
            return yn_fail(external, x->err,
                           "%.*s %s: %.*s.external.name and %.*s.name conflict; only use %.*s.name",
                           len, section, (*n)->items[i].key, len, section, len, section, len,
                           section);
        set_if_not_empty(object, "name", name);
        yn_set(object, "external", yn_bool(true, external));
    }
    return 0;
}

static struct yn *bind_source(const struct normalizer *x, const char *s, const struct yn *at)
{
    SW_CLEANUP(sw_free_ptr) char *path = normalize_source(s, x->dir, x->world);
    struct yn *source = yn_string(path, at);

    source->was_relative = *s != '/' && *s != '~';
    return source;
}

/* The device of a local volume that is a bind mount is a path like any other. */
int expand_volumes(const struct normalizer *x, struct yn **n)
{
    for (size_t i = 0; x->format == COMPOSE_FILE && i < (*n)->n; i++) {
        const struct yn *volume = (*n)->items[i].value;
        struct yn *options = yn_get(volume, "driver_opts");
        const struct yn *device = yn_get(options, "device");

        if (strcmp(yn_text(yn_get(volume, "driver")), "local") == 0 &&
            strcmp(yn_text(yn_get(options, "o")), "bind") == 0 && yn_is(device, YN_STRING))
            yn_replace(yn_slot(options, "device"), bind_source(x, device->text, device));
    }
    return expand_external(x, n);
}

static int add_name_server(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    (void)x;
    if (item->kind != YN_STRING || *item->text != '\0')
        yn_append(list, yn_copy(item));
    return 0;
}

/* An empty string, as from an unset variable, is no name server. */
int expand_dns(const struct normalizer *x, struct yn **n)
{
    if (x->format == STACK_FILE)
        return 0;
    if ((*n)->kind == YN_STRING && *(*n)->text == '\0')
        yn_replace(n, yn_new(YN_SEQ, *n));
    return (*n)->kind == YN_SEQ ? expand_items(x, n, add_name_server) : 0;
}

/* ---- names with values ----------------------------------------------------------------------- */

/* "LEVEL = 3" would set the variable "LEVEL " to " 3". */
int expand_variables(const struct normalizer *x, struct yn **n)
{
    for (size_t i = 0; x->format == COMPOSE_FILE && (*n)->kind == YN_SEQ && i < (*n)->n; i++) {
        const struct yn *item = (*n)->items[i].value;
        size_t len = strcspn(yn_text(item), "=");

        if (len > 0 && isspace((unsigned char)item->text[len - 1]))
            return yn_fail(item, x->err, "the variable \"%.*s\" is declared with a trailing space",
                           (int)len, item->text);
    }
    return 0;
}

/* {a: x, b: [y, z]} becomes [a=x, b=y, b=z]. Stack files use ':', and sort the names. */
static void map_to_list(const struct normalizer *x, struct yn **n)
{
    bool stack = x->format == STACK_FILE;
    struct yn *list;

    if ((*n)->kind != YN_MAP)
        return;
    if (stack)
        yn_sort_keys(*n);
    list = yn_new(YN_SEQ, *n);
    for (size_t i = 0; i < (*n)->n; i++) {
        const struct yn *v = (*n)->items[i].value;

        for (size_t k = 0; k < SW_MAX(v->n, (size_t)1); k++) {
            SW_CLEANUP(sw_free_ptr)
            char *pair = cli_printf(
                "%s%c%s", (*n)->items[i].key, stack ? ':' : '=',
                v->kind == YN_NULL && !stack ? "" : yn_text(v->n > 0 ? v->items[k].value : v));

            yn_append(list, yn_string(pair, v));
        }
    }
    yn_replace(n, list);
}

static int add_ssh_key(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    const char *given = text_cut(yn_text(item), '=', &id);
    SW_CLEANUP(sw_free_ptr)
    char *path = given != NULL && *given != '\0' ? normalize_source(given, x->dir, x->world) : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *pair = path != NULL ? cli_printf("%s=%s", id, path) : cli_strdup(id);

    yn_append(list, yn_string(pair, item));
    return 0;
}

int expand_ssh(const struct normalizer *x, struct yn **n)
{
    map_to_list(x, n);
    return expand_items(x, n, add_ssh_key);
}

static int add_address(const struct normalizer *x, const char *entry, const struct yn *item,
                       struct yn *list)
{
    SW_CLEANUP(sw_free_ptr) char *line = NULL;
    SW_CLEANUP(sw_free_ptr) char *address = NULL;
    SW_CLEANUP(sw_free_ptr) char *pair = NULL;
    struct sw_err why;
    const char *name;

    if (host_parse(entry, &line, &why) < 0)
        return yn_fail(item, x->err, "%s", why.msg);
    name = text_cut(line, ' ', &address);
    pair = cli_printf("%s=%s", name, address);
    yn_append(list, yn_string(pair, item));
    return 0;
}

/* "name=address", or with several addresses that are separated by commas. */
static int add_host(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    const char *text = yn_text(item);
    size_t len = strcspn(text, strchr(text, '=') != NULL ? "=" : ":");
    SW_CLEANUP(strv_fini) struct strv addresses = { 0 };

    if (text[len] == '\0')
        return add_address(x, text, item, list);
    text_split(text + len + 1, ',', &addresses);
    for (size_t i = 0; i < addresses.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *entry = cli_printf("%.*s=%s", (int)len, text, addresses.v[i]);

        if (add_address(x, entry, item, list) < 0)
            return x->err->code;
    }
    return 0;
}

int expand_hosts(const struct normalizer *x, struct yn **n)
{
    map_to_list(x, n);
    return x->format == STACK_FILE ? 0 : expand_items(x, n, add_host);
}

/* ---- ports, devices, mounts ------------------------------------------------------------------ */

/* The host's side may be an address and a range of ports, so "published" is a string. */
static int add_compose_ports(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    json_auto_t *exposed = json_object();
    json_auto_t *bindings = json_object();
    SW_CLEANUP(strv_fini) struct strv targets = { 0 };
    struct sw_err why;

    if (item->kind == YN_MAP)
        yn_append(list, yn_copy(item));
    else if (ports_publish(item->text, exposed, bindings, &why) < 0)
        return yn_fail(item, x->err, "invalid port \"%s\": %s", item->text, why.msg);
    js_sorted_keys(bindings, &targets);
    for (size_t i = 0; i < targets.n; i++) {
        const json_t *binding = json_array_get(json_object_get(bindings, targets.v[i]), 0);
        struct yn *port = yn_new(YN_MAP, item);
        SW_CLEANUP(sw_free_ptr) char *target = NULL;

        set_if_not_empty(port, "protocol", text_cut(targets.v[i], '/', &target));
        set_if_not_empty(port, "target", target);
        set_if_not_empty(port, "host_ip", js_str(binding, "HostIp"));
        set_if_not_empty(port, "published", js_str(binding, "HostPort"));
        yn_append(list, port);
    }
    return 0;
}

/* A service publishes one port per item, so ranges are expanded and "published" is a number. */
static int add_stack_ports(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    json_auto_t *configs = json_array();
    struct sw_err why;

    if (item->kind == YN_MAP) {
        struct yn *port = yn_copy(item);

        yn_del(port, "name");
        yn_del(port, "app_protocol");
        yn_append(list, port);
        return 0;
    }
    if (ports_parse_short(item->text, configs, &why) < 0)
        return yn_fail(item, x->err, "invalid port \"%s\": %s", item->text, why.msg);
    for (size_t i = 0; i < json_array_size(configs); i++) {
        const json_t *config = json_array_get(configs, i);
        struct yn *port = yn_new(YN_MAP, item);

        yn_set(port, "mode", yn_string(js_str(config, "PublishMode"), item));
        if (js_get(config, "HostIP") != NULL)
            yn_set(port, "host_ip", yn_string(js_str(config, "HostIP"), item));
        yn_set(port, "target", yn_int(js_int(config, "TargetPort"), item));
        if (js_int(config, "PublishedPort") != 0)
            yn_set(port, "published", yn_int(js_int(config, "PublishedPort"), item));
        yn_set(port, "protocol", yn_string(js_str(config, "Protocol"), item));
        yn_append(list, port);
    }
    return 0;
}

bool is_stack_port(const char *text)
{
    json_auto_t *scratch = json_array();
    struct sw_err err;

    return ports_parse_short(text, scratch, &err) == 0;
}

bool is_stack_expose(const char *text)
{
    return *text >= '0' && *text <= '9';
}

int expand_ports(const struct normalizer *x, struct yn **n)
{
    return expand_items(x, n, x->format == STACK_FILE ? add_stack_ports : add_compose_ports);
}

static int add_device(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    struct yn *device = item->kind == YN_MAP ? yn_copy(item) : yn_new(YN_MAP, item);
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };

    yn_append(list, device);
    if (item->kind == YN_MAP)
        return 0;
    text_split(item->text, ':', &parts);
    set_if_not_empty(device, "source", parts.v[0]);
    set_if_not_empty(device, "target", parts.v[parts.n > 1 && *parts.v[1] != '\0']);
    set_if_not_empty(device, "permissions", parts.n > 2 ? parts.v[2] : "rwm");
    return parts.n > 3 ? yn_fail(item, x->err, "too many colons") : 0;
}

int expand_devices(const struct normalizer *x, struct yn **n)
{
    return expand_items(x, n, add_device);
}

static void apply_options(struct yn *m, const char *options, const struct yn *at)
{
    static const char *const propagation[] = { "rprivate", "private", "rshared",
                                               "shared",   "rslave",  "slave" };
    SW_CLEANUP(strv_fini) struct strv list = { 0 };

    text_split(options, ',', &list);
    for (size_t i = 0; i < list.n; i++) {
        const char *o = list.v[i];

        if (strcmp(o, "ro") == 0)
            yn_set(m, "read_only", yn_bool(true, at));
        else if (strcmp(o, "nocopy") == 0)
            yn_set(yn_ensure(m, "volume", YN_MAP), "nocopy", yn_bool(true, at));
        for (size_t k = 0; k < SW_ARRAY_LEN(propagation); k++) {
            if (strcmp(o, propagation[k]) == 0)
                yn_set(yn_ensure(m, "bind", YN_MAP), "propagation", yn_string(o, at));
        }
        /* other options are ignored, as Docker ignores them */
    }
}

/* "source:target:options". A source that looks like a path is a bind mount. */
static int mount_from_text(const struct normalizer *x, const struct yn *v, struct yn *m)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    bool bind;

    if (*v->text == '\0')
        return yn_fail(v, x->err, "invalid empty volume spec");
    text_split(v->text, ':', &parts);
    if (parts.n > 3)
        return yn_fail(v, x->err, "invalid spec: %s: too many colons", v->text);
    for (size_t i = 0; i < parts.n; i++) {
        if (*parts.v[i] == '\0')
            return yn_fail(v, x->err, "invalid spec: %s: empty section between colons", v->text);
    }
    bind = parts.n > 1 && strchr("./~", *parts.v[0]) != NULL;
    yn_set(m, "type", yn_string(bind ? "bind" : "volume", v));
    if (parts.n > 1)
        yn_set(m, "source", bind ? bind_source(x, parts.v[0], v) : yn_string(parts.v[0], v));
    yn_set(m, "target", yn_string(parts.n > 1 ? parts.v[1] : parts.v[0], v));
    if (parts.n > 2)
        apply_options(m, parts.v[2], v);
    return 0;
}

static int mount_from_map(const struct normalizer *x, struct yn *mount)
{
    const char *source = yn_text(yn_get(mount, "source"));
    const struct yn *size = yn_at(mount, "tmpfs.size");
    struct sw_err why;
    int64_t bytes;

    if (strcmp(yn_text(yn_get(mount, "type")), "bind") == 0) {
        if (*source == '\0')
            return yn_fail(
                mount, x->err,
                "invalid mount config for type \"bind\": field Source must not be empty");
        yn_set(mount, "source", bind_source(x, source, mount));
    }
    if (size == NULL)
        return 0;
    if (text_bytes(yn_text(size), &bytes, &why) < 0)
        return yn_fail(size, x->err, "tmpfs.size: %s", why.msg);
    yn_set(yn_get(mount, "tmpfs"), "size", yn_int(bytes, mount));
    return 0;
}

/* Docker Compose also cleans the target, keeps the SELinux option, and gives every short form the
 * member "bind" or "volume", even if it is empty. */
static int add_mount(const struct normalizer *x, const struct yn *item, struct yn *list)
{
    const char *last = strrchr(yn_text(item), ':');
    struct yn *mount = item->kind == YN_MAP ? yn_copy(item) : yn_new(YN_MAP, item);
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    SW_CLEANUP(strv_fini) struct strv options = { 0 };

    yn_append(list, mount);
    if ((item->kind == YN_MAP ? mount_from_map(x, mount) : mount_from_text(x, item, mount)) < 0)
        return x->err->code;
    if (x->format == STACK_FILE)
        return 0;
    target = sw_path_clean(yn_text(yn_get(mount, "target")));
    if (*target == '/')
        set_if_not_empty(mount, "target", target);
    if (item->kind == YN_MAP)
        return 0;
    (void)yn_ensure(mount, yn_text(yn_get(mount, "type")), YN_MAP);
    text_split(last != NULL ? last + 1 : "", ',', &options);
    if (!strv_has(&options, "z") && !strv_has(&options, "Z"))
        return 0;
    set_if_not_empty(yn_ensure(mount, "bind", YN_MAP), "selinux",
                     strv_has(&options, "z") ? "z" : "Z");
    return 0;
}

int expand_mounts(const struct normalizer *x, struct yn **n)
{
    return expand_items(x, n, add_mount);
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

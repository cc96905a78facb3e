/* SPDX-License-Identifier: Apache-2.0
 *
 * The top level: networks, secrets, configs; the list of services. */
#include "cli/stackfile/convert.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/stackfile/check.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/template/service.h"

json_t *convert_map(const struct yn *map)
{
    SW_CLEANUP(yn_free_ptr) struct yn *sorted = yn_copy(map);
    json_t *o = json_object();

    yn_sort_keys(sorted);
    for (size_t i = 0; sorted != NULL && i < sorted->n; i++)
        js_put(o, sorted->items[i].key, yn_text(sorted->items[i].value));
    return o;
}

json_t *convert_labels(const struct convert *x, const struct yn *labels)
{
    SW_CLEANUP(yn_free_ptr)
    struct yn *all = labels != NULL ? yn_copy(labels) : yn_new(YN_MAP, NULL);

    yn_set(all, STACK_LABEL, yn_string(x->stack, NULL));
    return convert_map(all);
}

char *convert_object_name(const struct convert *x, const char *key, const struct yn *object)
{
    const char *name = yn_text(yn_get(object, "name"));

    return *name != '\0' ? cli_strdup(name) : compose_scope(x->stack, key);
}

bool convert_is_external(const struct yn *object)
{
    return yn_is_true(yn_get(object, "external"));
}

int64_t convert_duration(const struct yn *n)
{
    int64_t ns = 0;

    if (n != NULL)
        (void)sw_duration_parse(yn_text(n), &ns);
    return ns;
}

static json_t *ipam(const struct yn *n)
{
    const struct yn *config = yn_get(n, "config");
    json_t *o;

    if (yn_get(n, "driver") == NULL && yn_count(config) == 0)
        return json_null();
    o = json_object();
    js_set_str(o, "Driver", yn_text(yn_get(n, "driver")));
    json_object_set_new(o, "Options",
                        yn_get(n, "options") != NULL ? convert_map(yn_get(n, "options"))
                                                     : json_null());
    for (size_t i = 0; config != NULL && i < config->n; i++) {
        const struct yn *c = config->items[i].value;
        json_t *one = json_object();

        if (yn_get(c, "subnet") != NULL)
            js_set_str(one, "Subnet", yn_text(yn_get(c, "subnet")));
        if (yn_get(c, "ip_range") != NULL)
            js_set_str(one, "IPRange", yn_text(yn_get(c, "ip_range")));
        if (yn_get(c, "gateway") != NULL)
            js_set_str(one, "Gateway", yn_text(yn_get(c, "gateway")));
        if (yn_get(c, "aux_addresses") != NULL)
            json_object_set_new(one, "AuxiliaryAddresses", convert_map(yn_get(c, "aux_addresses")));
        json_array_append_new(js_arr(o, "Config"), one);
    }
    if (config == NULL)
        js_arr(o, "Config");
    return o;
}

static json_t *network_body(struct convert *x, const char *key, const struct yn *n)
{
    SW_CLEANUP(sw_free_ptr) char *name = convert_object_name(x, key, n);
    const struct yn *driver = yn_get(n, "driver");
    const struct yn *opts = yn_get(n, "driver_opts");
    json_t *b = json_object();

    js_set_str(b, "Driver", *yn_text(driver) != '\0' ? yn_text(driver) : "overlay");
    js_set_str(b, "Scope", "");
    if (yn_is_true(yn_get(n, "enable_ipv6")))
        js_set_bool(b, "EnableIPv6", true);
    json_object_set_new(b, "IPAM", ipam(yn_get(n, "ipam")));
    js_set_bool(b, "Internal", yn_is_true(yn_get(n, "internal")));
    js_set_bool(b, "Attachable", yn_is_true(yn_get(n, "attachable")));
    js_set_bool(b, "Ingress", false);
    js_set_bool(b, "ConfigOnly", false);
    json_object_set_new(b, "ConfigFrom", json_null());
    json_object_set_new(b, "Options", opts != NULL ? convert_map(opts) : json_null());
    json_object_set_new(b, "Labels", convert_labels(x, yn_get(n, "labels")));
    js_set_str(b, "Name", name);
    js_set_bool(b, "CheckDuplicate", true);
    return b;
}

/* Only networks that a service uses are made; a service without any uses "default". */
static void networks(struct convert *x, json_t *out)
{
    const struct yn *services = yn_get(x->c->root, "services");
    const struct yn *declared = yn_get(x->c->root, "networks");
    SW_CLEANUP(strv_fini) struct strv used = { 0 };

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        const struct yn *n = yn_get(services->items[i].value, "networks");

        if (yn_count(n) == 0)
            sw_strs_insert(&used, "default");
        for (size_t k = 0; k < yn_count(n); k++)
            sw_strs_insert(&used, n->items[k].key);
    }
    for (size_t i = 0; i < used.n; i++) {
        const struct yn *n = yn_get(declared, used.v[i]);

        if (convert_is_external(n))
            js_append_str(js_arr(out, "external"), yn_text(yn_get(n, "name")));
        else
            json_array_append_new(js_arr(out, "networks"), network_body(x, used.v[i], n));
    }
}

/* The data of a secret or config comes from a file, from "content" or from the client's
 * environment. */
static int read_data(struct convert *x, const char *key, const struct yn *o, struct sw_buf *data)
{
    const struct yn *file = yn_get(o, "file");
    const struct yn *content = yn_get(o, "content");
    const struct yn *variable = yn_get(o, "environment");
    const char *value;
    struct sw_err why;

    if ((file != NULL) + (content != NULL) + (variable != NULL) > 1)
        return yn_fail(o, x->err, "%s has more than one of file, content and environment", key);
    if (file != NULL)
        return x->world->read(x->world->arg, yn_text(file), data, &why) < 0
                   ? yn_fail(file, x->err, "%s", why.msg)
                   : 0;
    if (content == NULL && variable == NULL)
        return yn_fail(o, x->err, "%s needs one of file, content, environment and external", key);
    value = content != NULL ? yn_text(content) : x->world->getenv(x->world->arg, yn_text(variable));
    if (value == NULL)
        return yn_fail(variable, x->err, "the environment variable %s of %s is not set",
                       yn_text(variable), key);
    sw_buf_puts(data, value);
    return 0;
}

bool convert_is_generated(const struct yn *secret)
{
    return !convert_is_external(secret) &&
           strcmp(yn_text(yn_get(secret, "driver")), SW_GENERATE_DRIVER) == 0;
}

int convert_generated(const struct yn *secret, struct sw_generate *out, struct sw_err *err)
{
    static const char *const sources[] = { "file", "content", "environment" };
    const struct yn *options = yn_get(secret, "driver_opts");
    struct sw_generate g = sw_generate_default();
    struct sw_err why;

    for (size_t i = 0; i < SW_ARRAY_LEN(sources); i++)
        if (yn_get(secret, sources[i]) != NULL)
            return yn_fail(secret, err, "a generated secret cannot have the key %s", sources[i]);
    for (size_t i = 0; options != NULL && i < options->n; i++)
        if (sw_generate_set(&g, options->items[i].key, yn_text(options->items[i].value), &why) < 0)
            return yn_fail(options->items[i].value, err, "%s", why.msg);
    *out = g;
    return 0;
}

/* Makes @spec look as the leader stores it: with all options, and without the stack's label. */
static int put_generated(struct convert *x, const struct yn *o, json_t *spec)
{
    struct sw_generate g = sw_generate_default();

    if (convert_generated(o, &g, x->err) < 0 ||
        check_data(x, o, true, js_str(spec, "Name"), g.length) < 0)
        return x->err->code;
    js_set_str(spec, "Driver.Name", SW_GENERATE_DRIVER);
    js_set_str(spec, "Driver.Options.charset", g.charset);
    js_set(spec, "Driver.Options.length", json_sprintf("%u", g.length));
    (void)json_object_del(js_get(spec, "Labels"), STACK_LABEL);
    return 0;
}

static int file_object(struct convert *x, const char *section, const char *key, const struct yn *o,
                       json_t **out)
{
    SW_CLEANUP(sw_free_ptr) char *name = convert_object_name(x, key, o);
    SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    json_auto_t *spec = json_object();
    struct sw_err why;

    js_set_str(spec, "Name", name);
    json_object_set_new(spec, "Labels", convert_labels(x, yn_get(o, "labels")));
    if (strcmp(section, "secrets") == 0 && convert_is_generated(o)) {
        if (put_generated(x, o, spec) < 0)
            return x->err->code;
    } else if (yn_get(o, "driver") != NULL) {
        js_set_str(spec, "Driver.Name", yn_text(yn_get(o, "driver")));
        if (yn_get(o, "driver_opts") != NULL)
            js_set(spec, "Driver.Options", convert_map(yn_get(o, "driver_opts")));
    } else {
        if (read_data(x, key, o, &data) < 0)
            return x->err->code;
        if (check_data(x, o, strcmp(section, "secrets") == 0, name, data.len) < 0)
            return x->err->code;
        if (sw_template_check_driver(yn_text(yn_get(o, "template_driver")),
                                     sw_tmpl_bytes(data.data, data.len), &why) < 0)
            return yn_fail(o, x->err, "%s: %s", name, why.msg);
        text = base64_encode(data.data, data.len, false);
        sw_explicit_bzero(data.data, data.len);
        js_set_str(spec, "Data", text);
    }
    if (yn_get(o, "template_driver") != NULL)
        js_set_str(spec, "Templating.Name", yn_text(yn_get(o, "template_driver")));
    *out = json_incref(spec);
    return 0;
}

void convert_refuse(struct convert *x)
{
    js_append_str(js_arr(x->result, "refusals"), x->err->msg);
}

static void file_objects(struct convert *x, const char *section, json_t *out)
{
    const struct yn *map = yn_get(x->c->root, section);
    json_t *list = js_arr(out, section);

    for (size_t i = 0; map != NULL && i < map->n; i++) {
        json_t *spec = NULL;

        if (convert_is_external(map->items[i].value))
            continue;
        if (file_object(x, section, map->items[i].key, map->items[i].value, &spec) < 0) {
            SW_CLEANUP(sw_free_ptr)
            char *name = convert_object_name(x, map->items[i].key, map->items[i].value);

            convert_refuse(x);
            spec = json_object(); /* so that the services do not report it as missing too */
            js_set_str(spec, "Name", name);
        }
        json_array_append_new(list, spec);
    }
}

/* A volume of somebody else has no properties of ours. */
static int check_volumes(struct convert *x)
{
    static const char *const conflicts[] = { "driver", "driver_opts", "labels" };
    const struct yn *map = yn_get(x->c->root, "volumes");

    for (size_t i = 0; map != NULL && i < map->n; i++) {
        const struct yn *v = map->items[i].value;

        for (size_t k = 0; convert_is_external(v) && k < 3; k++) {
            if (yn_get(v, conflicts[k]) != NULL)
                return yn_fail(
                    v, x->err,
                    "conflicting parameters \"external\" and \"%s\" specified for volume \"%s\"",
                    conflicts[k], map->items[i].key);
        }
    }
    return 0;
}

/* Records where each object is declared, under its name in the cluster, so that errors from the
 * daemon can be reported with file and line. */
static void put_places(struct convert *x, json_t *places)
{
    static const char *const kinds[][2] = {
        { "services", "service" }, { "networks", "network" }, { "secrets", "secret" },
        { "configs", "config" },   { "volumes", "volume" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        const struct yn *map = yn_get(x->c->root, kinds[i][0]);

        for (size_t k = 0; map != NULL && k < map->n; k++) {
            const struct yn *o = map->items[k].value;
            SW_CLEANUP(sw_free_ptr)
            char *name = i == 0 ? compose_scope(x->stack, map->items[k].key)
                                : convert_object_name(x, map->items[k].key, o);
            SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s %s", kinds[i][1], name);
            SW_CLEANUP(sw_free_ptr) char *place = yn_place(o);

            if (json_object_get(places, key) == NULL && *place != '\0')
                js_put(places, key, place);
        }
    }
}

int compose_convert(const struct compose *c, const char *stack, const struct compose_world *world,
                    json_t **out, struct sw_err *err)
{
    const struct yn *services = yn_get(c->root, "services");
    json_auto_t *all = json_object();
    struct convert x = { .c = c, .stack = stack, .world = world, .err = err, .result = all };
    json_t *list = js_arr(all, "services");

    js_arr(all, "networks");
    js_arr(all, "external");
    networks(&x, all);
    if (check_volumes(&x) < 0)
        return err->code;
    file_objects(&x, "secrets", all);
    file_objects(&x, "configs", all);
    for (size_t i = 0; services != NULL && i < services->n; i++) {
        json_t *spec = NULL;

        if (convert_service(&x, services->items[i].key, services->items[i].value, &spec) < 0)
            return err->code;
        json_array_append_new(list, spec);
    }
    check_other_labels(&x);
    put_places(&x, js_obj(all, "places"));
    if (check_services(&x) < 0 || check_networks(&x) < 0)
        return err->code;
    *out = json_incref(all);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/plugin/config.h"

#include <string.h>

#include "agent/storage/plugin/spec.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"

#define VOLUME_DRIVER "docker.volumedriver/"
#define HTTP_SCHEME   "moby.plugins.http/v1"

json_t *plugin_member(const json_t *config, const char *section, const char *key)
{
    return json_object_get(json_object_get(config, section), key);
}

bool plugin_list_has(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));

        if (item != NULL && strcmp(item, text) == 0)
            return true;
    }
    return false;
}

/* ---- decoding ---- */

enum field_flags {
    LIST = 1,     /* an array of the type; null if absent */
    NULLABLE = 2, /* null if absent */
    OPTIONAL = 4, /* omitted if absent */
};

struct field {
    const char *name;
    json_type type; /* JSON_TRUE: a boolean */
    unsigned flags;
    const struct field *members; /* of an object; the last one has no name */
};

/* clang-format off */
#define TEXT(name, flags)        { name, JSON_STRING, flags, NULL }
#define FLAG(name)               { name, JSON_TRUE, 0, NULL }
#define NUMBER(name)             { name, JSON_INTEGER, OPTIONAL, NULL }
#define OBJECT(name, flags, ...) { name, JSON_OBJECT, flags, (const struct field[]){ __VA_ARGS__, { 0 } } }
#define SETTING                  TEXT("Description", 0), TEXT("Name", 0), TEXT("Settable", LIST)

static const struct field schema = OBJECT("the document", 0,
    OBJECT("Args", 0, SETTING, TEXT("Value", LIST)),
    TEXT("Description", 0),
    TEXT("DockerVersion", OPTIONAL),
    TEXT("Documentation", 0),
    TEXT("Entrypoint", LIST),
    OBJECT("Env", LIST, SETTING, TEXT("Value", NULLABLE)),
    OBJECT("Interface", 0, TEXT("ProtocolScheme", OPTIONAL), TEXT("Socket", 0), TEXT("Types", LIST)),
    FLAG("IpcHost"),
    OBJECT("Linux", 0, FLAG("AllowAllDevices"), TEXT("Capabilities", LIST),
           OBJECT("Devices", LIST, SETTING, TEXT("Path", NULLABLE))),
    OBJECT("Mounts", LIST, SETTING, TEXT("Destination", 0), TEXT("Options", LIST),
           TEXT("Source", NULLABLE), TEXT("Type", 0)),
    OBJECT("Network", 0, TEXT("Type", 0)),
    FLAG("PidHost"),
    TEXT("PropagatedMount", 0),
    OBJECT("User", 0, NUMBER("GID"), NUMBER("UID")),
    TEXT("WorkDir", 0),
    OBJECT("rootfs", OPTIONAL, TEXT("diff_ids", LIST), TEXT("type", 0)));
/* clang-format on */

static json_t *decode_member(const struct field *f, json_t *in, struct sw_err *err);

static json_t *wrong_type(const struct field *f, struct sw_err *err)
{
    static const char *const names[] = { [JSON_OBJECT] = "object",
                                         [JSON_STRING] = "string",
                                         [JSON_INTEGER] = "integer",
                                         [JSON_TRUE] = "boolean" };

    sw_err_set(err, SW_E_INVALID, "%s must be of type %s%s", f->name,
               (f->flags & LIST) != 0 ? "array of " : "", names[f->type]);
    return NULL;
}

/* @in is NULL if it is absent. Return: a new reference; NULL on error. */
static json_t *decode_value(const struct field *f, json_t *in, struct sw_err *err)
{
    json_auto_t *object = NULL;

    if (in != NULL && (json_is_boolean(in) ? JSON_TRUE : json_typeof(in)) != f->type)
        return wrong_type(f, err);
    if (f->type != JSON_OBJECT && in != NULL)
        return json_incref(in);
    if (f->type != JSON_OBJECT)
        return f->type == JSON_STRING ? json_string("") : json_false();
    object = json_object();
    for (const struct field *m = f->members; m->name != NULL; m++) {
        json_t *value = docker_json_get(in, m->name);

        if (value == NULL && (m->flags & OPTIONAL) != 0)
            continue;
        if (json_object_set_new(object, m->name, decode_member(m, value, err)) < 0)
            return NULL;
    }
    return sw_steal(object);
}

static json_t *decode_member(const struct field *f, json_t *in, struct sw_err *err)
{
    json_auto_t *list = NULL;

    if (in == NULL && (f->flags & (LIST | NULLABLE)) != 0)
        return json_null();
    if ((f->flags & LIST) == 0)
        return decode_value(f, in, err);
    if (!json_is_array(in))
        return wrong_type(f, err);
    list = json_array();
    for (size_t i = 0; i < json_array_size(in); i++)
        if (json_array_append_new(list, decode_value(f, json_array_get(in, i), err)) < 0)
            return NULL;
    return sw_steal(list);
}

/* ---- validation ---- */

static int refuse_type(const char *type, struct sw_err *err)
{
    static const char *const kinds[][2] = {
        { "docker.authz/", "authorization" },        { "docker.csi", "CSI" },
        { "docker.graphdriver/", "storage driver" }, { "docker.ipamdriver/", "IPAM" },
        { "docker.logdriver/", "log driver" },       { "docker.metricscollector/", "metrics" },
        { "docker.networkdriver/", "network" },      { "docker.secretprovider/", "secret" },
    };
    const char *kind = "such";

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        if (strncmp(type, kinds[i][0], strlen(kinds[i][0])) == 0)
            kind = kinds[i][1];
    return sw_err_set(
        err, SW_E_UNSUPPORTED,
        "Interface.Types has %.80s: %s plugins are not supported, only volume plugins", type, kind);
}

static int check_interface(const json_t *interface, struct sw_err *err)
{
    const json_t *types = json_object_get(interface, "Types");
    const char *scheme = sw_json_text(interface, "ProtocolScheme");
    const char *socket = sw_json_text(interface, "Socket");

    if (json_array_size(types) == 0)
        return sw_err_set(err, SW_E_INVALID, "Interface.Types must have " VOLUME_DRIVER "1.0");
    for (size_t i = 0; i < json_array_size(types); i++) {
        const char *type = json_string_value(json_array_get(types, i));

        if (strncmp(type, VOLUME_DRIVER, strlen(VOLUME_DRIVER)) != 0)
            return refuse_type(type, err);
    }
    if (scheme[0] != '\0' && strcmp(scheme, HTTP_SCHEME) != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, "Interface.ProtocolScheme %.80s is not supported",
                          scheme);
    if (socket[strspn(socket, ".")] == '\0' || strchr(socket, '/') != NULL)
        return sw_err_set(err, SW_E_INVALID, "Interface.Socket must be a file name");
    return 0;
}

int plugin_config_parse(json_t **out, const char *text, size_t len, struct sw_err *err)
{
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec spec = { 0 };
    json_auto_t *document = NULL;
    json_auto_t *config = NULL;
    json_error_t syntax;

    if (len > PLUGIN_CONFIG_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "plugin config: larger than %zu bytes",
                          PLUGIN_CONFIG_MAX_BYTES);
    document = json_loadb(text, len, 0, &syntax);
    if (document == NULL)
        sw_err_set(err, SW_E_INVALID, "line %d: %s", syntax.line, syntax.text);
    else
        config = decode_value(&schema, document, err);
    if (config == NULL || check_interface(json_object_get(config, "Interface"), err) < 0 ||
        plugin_spec_init(&spec, config, NULL, err) < 0) {
        sw_shown_text(err->msg, sizeof(err->msg));
        return sw_err_wrap(err, "plugin config");
    }
    *out = sw_steal(config);
    return 0;
}

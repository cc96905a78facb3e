/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/plugin/client/decode.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"

#define SPACE         " \t\r\n"
#define MESSAGE_BYTES 300 /* of a plugin's text; this leaves room for the context */

/* ---- addresses ---- */

int plugin_address_unix(const char *path, struct plugin_address *out, struct sw_err *err)
{
    if (path[0] == '\0' || strlen(path) >= sizeof(out->text))
        return sw_err_set(err, SW_E_UNSUPPORTED, "the path of its socket must have 1 to %zu bytes",
                          sizeof(out->text) - 1);
    *out = (struct plugin_address){ 0 };
    (void)snprintf(out->text, sizeof(out->text), "%s", path);
    return 0;
}

static int decode_tcp(const char *authority, struct plugin_address *out, struct sw_err *err)
{
    struct plugin_address a = { 0 };
    struct sw_hostport at;

    (void)snprintf(a.text, sizeof(a.text), "%.*s", (int)strcspn(authority, "/"), authority);
    if (strcspn(authority, "/") >= sizeof(a.text) || sw_hostport_parse(a.text, 80, &at, err) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, "its address is not of the form HOST:PORT");
    if (at.host[0] == '\0' || strcmp(at.host, "localhost") == 0)
        (void)snprintf(at.host, sizeof(at.host), "127.0.0.1");
    if (sw_hostport_numeric(&at, &a.tcp, err) < 0)
        a.name = at;
    *out = a;
    return 0;
}

static int refuse_tls(struct sw_err *err)
{
    return sw_err_set(err, SW_E_UNSUPPORTED, "TLS to a plugin is not supported by swarmd");
}

static int decode_url(const char *text, struct plugin_address *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = sw_strdup(text + strspn(text, SPACE));
    char *rest;

    for (size_t n = strlen(url); n > 0 && strchr(SPACE, url[n - 1]) != NULL; n--)
        url[n - 1] = '\0';
    rest = strstr(url, "://");
    if (rest != NULL) {
        *rest = '\0';
        rest += strlen("://");
        if (strcmp(url, "unix") == 0 && rest[0] == '/')
            return plugin_address_unix(rest, out, err);
        if ((strcmp(url, "tcp") == 0 || strcmp(url, "http") == 0) && rest[0] != '\0')
            return decode_tcp(rest, out, err);
        if (strcmp(url, "https") == 0)
            return refuse_tls(err);
    }
    return sw_err_set(err, SW_E_UNSUPPORTED, "its address must be unix:///PATH or tcp://HOST:PORT");
}

int plugin_decode_spec(const char *text, bool is_json, struct plugin_address *out,
                       struct sw_err *err)
{
    json_auto_t *spec = is_json ? json_loads(text, 0, NULL) : NULL;
    const char *url = is_json ? docker_json_str(spec, "Addr") : text;
    const char *ca = docker_json_str(docker_json_get(spec, "TLSConfig"), "CAFile");

    if (url == NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "it is not a JSON object with the member \"Addr\"");
    return ca != NULL && ca[0] != '\0' ? refuse_tls(err) : decode_url(url, out, err);
}

/* ---- replies ---- */

static int plugin_error(const char *text, size_t len, struct sw_err *err)
{
    char shown[MESSAGE_BYTES];

    while (len > 0 && strchr(SPACE, text[len - 1]) != NULL)
        len--;
    (void)snprintf(shown, sizeof(shown), "%.*s", (int)SW_MIN(len, sizeof(shown) - 1), text);
    sw_shown_text(shown, sizeof(shown));
    return sw_err_set(err, SW_E_INTERNAL, "%s", shown);
}

int plugin_decode_reply(int status, const char *body, size_t len, json_t **out, struct sw_err *err)
{
    /* Go's decoder reads one value, and some plugins write another after it. */
    json_auto_t *reply = json_loadb(body, len, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, NULL);
    const json_t *message = docker_json_get(reply, "Err");

    if (json_string_length(message) > 0)
        return plugin_error(json_string_value(message), json_string_length(message), err);
    if (status != 200) {
        (void)plugin_error(body, len, err);
        return sw_err_wrap(err, "HTTP status %d", status);
    }
    if (!json_is_object(reply) && !json_is_null(reply))
        return sw_err_set(err, SW_E_PROTOCOL, "the reply is not a JSON object");
    if (message != NULL && !json_is_string(message))
        return sw_err_set(err, SW_E_PROTOCOL, "the member \"Err\" of the reply is not a string");
    *out = json_is_null(reply) ? json_object() : json_incref(reply);
    return 0;
}

int plugin_decode_activation(const json_t *reply, struct sw_err *err)
{
    char other[64] = "nothing";
    const json_t *kind;
    size_t i;

    json_array_foreach(docker_json_get(reply, "Implements"), i, kind)
    {
        if (!json_is_string(kind))
            continue;
        if (strcmp(json_string_value(kind), "VolumeDriver") == 0)
            return 0;
        (void)snprintf(other, sizeof(other), "%s", json_string_value(kind));
    }
    sw_shown_text(other, sizeof(other));
    return sw_err_set(err, SW_E_UNSUPPORTED,
                      "it implements %s, but swarmd supports only VolumeDriver", other);
}

bool plugin_decode_is_global(const json_t *reply)
{
    const char *scope = docker_json_str(docker_json_get(reply, "Capabilities"), "Scope");

    return scope != NULL && strcasecmp(scope, "global") == 0;
}

const char *plugin_decode_mountpoint(const json_t *object)
{
    const char *path = docker_json_str(object, "Mountpoint");

    if (path == NULL || path[0] != '/' || path[strspn(path, "/.")] == '\0' ||
        strlen(path) >= PATH_MAX)
        return NULL;
    return strstr(path, "/../") != NULL || strcmp(strrchr(path, '/'), "/..") == 0 ? NULL : path;
}

bool plugin_volume_name_is_valid(const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *shown = NULL;

    if (name == NULL || name[0] == '\0' || strlen(name) > PLUGIN_VOLUME_NAME_MAX)
        return false;
    shown = sw_shown_copy(name);
    return strcmp(shown, name) == 0;
}

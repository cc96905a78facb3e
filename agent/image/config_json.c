/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/config_json.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/parse.h"
#include "common/base/text.h"

#define ESCAPE_LEN 6 /* \uXXXX */

/* Source: OCI image specification, config.md; moby docker-image-spec. */
static const char *const root_keys[] = { "architecture", "author",         "comment", "config",
                                         "created",      "docker_version", "history", "os",
                                         "rootfs",       "variant",        NULL };
static const char *const config_keys[] = { "ArgsEscaped",  "Cmd",         "Entrypoint", "Env",
                                           "ExposedPorts", "Healthcheck", "Labels",     "OnBuild",
                                           "Shell",        "StopSignal",  "User",       "Volumes",
                                           "WorkingDir",   NULL };
static const char *const health_keys[] = { "Interval",    "Retries", "StartInterval",
                                           "StartPeriod", "Test",    "Timeout",
                                           NULL };
static const char *const rootfs_keys[] = { "diff_ids", "type", NULL };
static const char *const history_keys[] = { "author",     "comment",     "created",
                                            "created_by", "empty_layer", NULL };

/* ---- text that jansson refuses --------------------------------------------------------------- */

/* The UTF-16 code unit of the escape at @s, or -1 if there is none. */
static long escaped_unit(const char *s)
{
    uint8_t unit[2];

    return s[0] == '\\' && s[1] == 'u' && sw_hex_parse(s + 2, unit, 2) ? unit[0] << 8 | unit[1]
                                                                       : -1;
}

static bool is_surrogate_pair(const char *s)
{
    return escaped_unit(s) >> 10 == 0xd800 >> 10 &&
           escaped_unit(s + ESCAPE_LEN) >> 10 == 0xdc00 >> 10;
}

static void repair_escapes(char *s)
{
    while ((s = strchr(s, '\\')) != NULL && s[1] != '\0') {
        long unit = escaped_unit(s);

        if (unit > 0 && is_surrogate_pair(s))
            s += ESCAPE_LEN;
        else if (unit == 0 || (unit >= 0xd800 && unit <= 0xdfff))
            s[2] = s[3] = s[4] = 'f', s[5] = 'd';
        s += 2;
    }
}

static json_t *parse_repaired(const char *text, size_t len, json_error_t *error)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strndup(text, len);

    if (strlen(copy) != len)
        return NULL;
    sw_text_repair(copy);
    repair_escapes(copy);
    return json_loads(copy, 0, error);
}

/* ---- keys and values ------------------------------------------------------------------------- */

static const char *known_key(const char *const *known, const char *key)
{
    while (*known != NULL && strcasecmp(*known, key) != 0)
        known++;
    return *known;
}

static void normalize_keys(json_t *object, const char *const *known)
{
    json_t *latest = NULL; /* stays NULL while all keys are spelled as they should be */
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe(object, next, key, value)
    {
        const char *name = known_key(known, key);
        bool differs = name != NULL && strcmp(name, key) != 0;

        if (differs && latest == NULL)
            latest = json_object();
        if (differs || (name != NULL && latest != NULL))
            (void)json_object_set(latest, name, value);
        if (differs)
            (void)json_object_del(object, key);
    }
    if (latest != NULL)
        (void)json_object_update(object, latest);
    json_decref(latest);
}

static void wrap_string(json_t *config, const char *key)
{
    json_t *value = json_object_get(config, key);

    if (json_is_string(value))
        (void)json_object_set_new(config, key, json_pack("[O]", value));
}

static void normalize(json_t *root)
{
    json_t *config, *rootfs, *history;
    const json_t *ids;

    normalize_keys(root, root_keys);
    config = json_object_get(root, "config");
    rootfs = json_object_get(root, "rootfs");
    history = json_object_get(root, "history");
    normalize_keys(config, config_keys);
    normalize_keys(rootfs, rootfs_keys);
    normalize_keys(json_object_get(config, "Healthcheck"), health_keys);
    wrap_string(config, "Cmd");
    wrap_string(config, "Entrypoint");
    wrap_string(config, "Shell");
    for (size_t i = 0; i < json_array_size(history); i++)
        normalize_keys(json_array_get(history, i), history_keys);
    ids = json_object_get(rootfs, "diff_ids");
    if (json_is_object(rootfs) && (ids == NULL || json_is_null(ids)))
        (void)json_object_set_new(rootfs, "diff_ids", json_array());
}

int config_json_parse(json_t **out, const char *text, size_t len, struct sw_err *err)
{
    json_error_t error;
    json_t *root = json_loadb(text, len, 0, &error);

    if (root == NULL)
        root = parse_repaired(text, len, &error);
    if (root == NULL)
        return sw_err_set(err, SW_E_INVALID, "image config is not valid JSON: line %d: %s",
                          error.line, error.text);
    if (!json_is_object(root)) {
        json_decref(root);
        return sw_err_set(err, SW_E_INVALID, "image config has no rootfs.diff_ids");
    }
    normalize(root);
    *out = root;
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * settings.c - the parts of a config that "plugin set" can change. */
#include <string.h>

#include "agent/storage/plugin/config.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"

struct setting {
    json_t *entry;      /* of the config; borrowed */
    const char *field;  /* as the user and "Settable" name it */
    const char *member; /* of @entry */
};

/* @key is "NAME" or "NAME.FIELD". */
static bool has_name(const json_t *entry, const char *key)
{
    const char *name = sw_json_text(entry, "Name");
    const size_t n = strlen(name);

    return n > 0 && strncmp(key, name, n) == 0 && (key[n] == '\0' || key + n == strrchr(key, '.'));
}

static json_t *find_entry(const json_t *list, const char *key)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (has_name(json_array_get(list, i), key))
            return json_array_get(list, i);
    return NULL;
}

static int find_setting(const json_t *config, const char *key, struct setting *out,
                        struct sw_err *err)
{
    json_t *args = json_object_get(config, "Args");
    const struct setting found[] = {
        { find_entry(json_object_get(config, "Env"), key), "value", "Value" },
        { find_entry(json_object_get(config, "Mounts"), key), "source", "Source" },
        { find_entry(plugin_member(config, "Linux", "Devices"), key), "path", "Path" },
        { has_name(args, key) ? args : NULL, "value", "Value" },
    };
    bool exists = false;

    for (size_t i = 0; i < SW_ARRAY_LEN(found); i++) {
        const char *suffix = key + strlen(sw_json_text(found[i].entry, "Name"));

        exists = exists || found[i].entry != NULL;
        if (plugin_list_has(json_object_get(found[i].entry, "Settable"), found[i].field) &&
            (suffix[0] == '\0' || strcmp(suffix + 1, found[i].field) == 0)) {
            *out = found[i];
            return 0;
        }
    }
    if (exists)
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not settable", key);
    return sw_err_set(err, SW_E_INVALID, "setting \"%s\" not found in the plugin configuration",
                      key);
}

int plugin_config_set(const json_t *config, json_t *values, const char *assignment,
                      struct sw_err *err)
{
    const size_t n = strcspn(assignment, "=");
    SW_CLEANUP(sw_free_ptr) char *key = sw_strndup(assignment, n);
    SW_CLEANUP(sw_free_ptr) char *full_key = NULL;
    struct setting s = { NULL, "", "" };

    if (find_setting(config, key, &s, err) < 0)
        return err->code;
    full_key = sw_asprintf("%s.%s", sw_json_text(s.entry, "Name"), s.field);
    (void)json_object_set_new(values, full_key,
                              json_string(assignment[n] == '=' ? assignment + n + 1 : ""));
    return 0;
}

static json_t *split_at_spaces(const char *text)
{
    json_t *words = json_array();

    for (text += strspn(text, " "); *text != '\0'; text += strspn(text, " ")) {
        const size_t n = strcspn(text, " ");

        (void)json_array_append_new(words, json_stringn(text, n));
        text += n;
    }
    return words;
}

json_t *plugin_config_apply(const json_t *config, const json_t *values)
{
    json_t *out = json_deep_copy(config);
    json_auto_t *all = json_deep_copy(values); /* jansson cannot iterate over a const object */
    const char *key;
    json_t *value;

    json_object_foreach(all, key, value)
    {
        struct setting s = { NULL, "", "" };
        struct sw_err ignored;

        if (!json_is_string(value) || find_setting(out, key, &s, &ignored) < 0)
            continue;
        if (s.entry == json_object_get(out, "Args"))
            (void)json_object_set_new(s.entry, s.member, split_at_spaces(json_string_value(value)));
        else
            (void)json_object_set(s.entry, s.member, value);
    }
    return out;
}

static json_t *array_or_empty(json_t *list)
{
    return json_is_array(list) ? json_incref(list) : json_array();
}

json_t *plugin_config_settings(const json_t *config)
{
    json_t *env = json_array();
    const json_t *entry;
    size_t i;

    json_array_foreach(json_object_get(config, "Env"), i, entry)
    {
        if (json_is_string(json_object_get(entry, "Value")))
            (void)json_array_append_new(env, json_sprintf("%s=%s", sw_json_text(entry, "Name"),
                                                          sw_json_text(entry, "Value")));
    }
    return json_pack("{s:o, s:o, s:o, s:o}", "Args",
                     array_or_empty(plugin_member(config, "Args", "Value")), "Devices",
                     array_or_empty(plugin_member(config, "Linux", "Devices")), "Env", env,
                     "Mounts", array_or_empty(json_object_get(config, "Mounts")));
}

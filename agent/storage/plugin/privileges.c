/* SPDX-License-Identifier: Apache-2.0
 * privileges.c - what a user must grant to install a plugin. The names, descriptions and order are
 * those of dockerd's GET /plugins/privileges. */
#include <string.h>

#include "agent/storage/plugin/config.h"
#include "common/json/member.h"

/* @values is owned. */
static void add(json_t *list, const char *name, const char *description, json_t *values)
{
    (void)json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "Name", name, "Description",
                                                description, "Value", values));
}

static void add_flag(json_t *list, const char *name, const char *description, const json_t *flag)
{
    if (json_is_true(flag))
        add(list, name, description, json_pack("[s]", "true"));
}

static void add_paths(json_t *list, const char *name, const char *description,
                      const json_t *entries, const char *key)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *path = json_object_get(json_array_get(entries, i), key);

        if (json_is_string(path))
            add(list, name, description, json_pack("[O]", path));
    }
}

json_t *plugin_config_privileges(const json_t *config)
{
    const char *network = sw_json_text(json_object_get(config, "Network"), "Type");
    json_t *capabilities = plugin_member(config, "Linux", "Capabilities");
    json_t *list = json_array();

    if (network[0] != '\0' && strcmp(network, "null") != 0 && strcmp(network, "bridge") != 0)
        add(list, "network", "permissions to access a network", json_pack("[s]", network));
    add_flag(list, "host ipc namespace", "allow access to host ipc namespace",
             json_object_get(config, "IpcHost"));
    add_flag(list, "host pid namespace", "allow access to host pid namespace",
             json_object_get(config, "PidHost"));
    add_paths(list, "mount", "host path to mount", json_object_get(config, "Mounts"), "Source");
    add_paths(list, "device", "host device to access", plugin_member(config, "Linux", "Devices"),
              "Path");
    add_flag(list, "allow-all-devices", "allow 'rwm' access to all devices",
             plugin_member(config, "Linux", "AllowAllDevices"));
    if (json_array_size(capabilities) > 0)
        add(list, "capabilities", "list of additional capabilities required",
            json_incref(capabilities));
    return list;
}

static bool is_granted(const json_t *granted, const char *name, const char *value)
{
    for (size_t i = 0; i < json_array_size(granted); i++) {
        const json_t *one = json_array_get(granted, i);
        const char *its_name = docker_json_str(one, "Name");

        if (its_name != NULL && strcmp(its_name, name) == 0 &&
            plugin_list_has(docker_json_get(one, "Value"), value))
            return true;
    }
    return false;
}

int plugin_config_check_granted(const json_t *config, const json_t *granted, struct sw_err *err)
{
    json_auto_t *needed = plugin_config_privileges(config);

    for (size_t i = 0; i < json_array_size(needed); i++) {
        const char *name = sw_json_text(json_array_get(needed, i), "Name");
        const json_t *values = json_object_get(json_array_get(needed, i), "Value");

        for (size_t k = 0; k < json_array_size(values); k++) {
            const char *value = json_string_value(json_array_get(values, k));

            if (!is_granted(granted, name, value))
                return sw_err_set(err, SW_E_INVALID,
                                  "incorrect privileges: %s [%s] was not granted", name, value);
        }
    }
    return 0;
}

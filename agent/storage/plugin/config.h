/* SPDX-License-Identifier: Apache-2.0
 * config.h - a plugin's config.json, its settings and its privileges. Pure; any thread.
 *
 * Arguments are borrowed, and a returned json_t is a new reference. Every @config must come from
 * plugin_config_parse() or plugin_config_apply().
 * Source: Docker's "Plugin Config Version 1 of Plugin V2"; Engine API 1.51, Plugin. */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_CONFIG_H
#define SWARM_AGENT_STORAGE_PLUGIN_CONFIG_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"

#define PLUGIN_CONFIG_MAX_BYTES ((size_t)256 << 10)

/**
 * plugin_config_parse() - decode and validate a config
 * @out: has the spelling and the types of the API's PluginConfig
 *
 * As in Docker, keys match in any case, and unknown keys are dropped.
 * Return: 0; SW_E_INVALID, or SW_E_UNSUPPORTED, with the name of the field.
 */
[[nodiscard]] int plugin_config_parse(json_t **out, const char *text, size_t len,
                                      struct sw_err *err);

/** plugin_member() - the member @key of the object @section of @config, or NULL. Borrowed. */
json_t *plugin_member(const json_t *config, const char *section, const char *key);
/** plugin_list_has() - whether the array @list, which may be NULL, has the string @text. */
bool plugin_list_has(const json_t *list, const char *text);

/* ---- settings.c: @values is an object of what the user has set, by "NAME.FIELD" ---- */

/** plugin_config_set() - add "NAME[.FIELD]=VALUE" to @values. Return: 0; SW_E_INVALID. */
[[nodiscard]] int plugin_config_set(const json_t *config, json_t *values, const char *assignment,
                                    struct sw_err *err);
/** plugin_config_apply() - a copy of @config with @values in place of the defaults. Values that
 * are not settable in @config, as can happen after an upgrade, are skipped. */
json_t *plugin_config_apply(const json_t *config, const json_t *values);
/** plugin_config_settings() - the API's PluginSettings for @config. */
json_t *plugin_config_settings(const json_t *config);

/* ---- privileges.c ---- */

/** plugin_config_privileges() - the array of PluginPrivilege that the user must grant. */
json_t *plugin_config_privileges(const json_t *config);
/** plugin_config_check_granted() - check that @granted, which is any JSON or NULL, covers them.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int plugin_config_check_granted(const json_t *config, const json_t *granted,
                                              struct sw_err *err);

#endif

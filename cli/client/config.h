/* SPDX-License-Identifier: Apache-2.0
 * config.h - read and write config.json, which is shared with Docker's client. */
#ifndef SWARM_CLI_CLIENT_CONFIG_H
#define SWARM_CLI_CLIENT_CONFIG_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** config_path() - the path of @name in $DOCKER_CONFIG or ~/.docker. Release with sw_free(). */
char *config_path(const char *name);
/** config_load() - read config.json. Return: release with json_decref(); NULL if the file is
 * missing or invalid. An invalid file also causes a warning. */
json_t *config_load(void);

/** config_edit() - read config.json in order to change it and call config_save(). A missing file
 * yields an empty object. Return: NULL with @err filled if the file is unreadable or invalid; it
 * must not be overwritten then. */
json_t *config_edit(struct sw_err *err);
/** config_save() - replace config.json atomically, with mode 0600. Return: 0; -errno. */
[[nodiscard]] int config_save(const json_t *config, struct sw_err *err);
/** config_proxies() - append HTTP_PROXY=... and related variables to @env, in upper and lower case.
 * The values come from the "proxies" entry for @host, or else from the default entry. Variables
 * that are already in @env are not overridden. */
void config_proxies(const json_t *config, const char *host, struct strv *env);

/** config_string() - the value of @key in config.json; "" if it is absent or the file is invalid.
 * Release with sw_free(). */
char *config_string(const char *key);

/* This client and Docker's share the selection "currentContext", unless the file "swarm-context" exists. That is a
 * file of its own, because Docker's client drops the keys of config.json that it does not know. */

/** config_context() - the context selected by "context use", or "". Release with sw_free(). */
char *config_context(void);
/** config_has_own_context() - whether our selection is separate from Docker's. */
bool config_has_own_context(void);
/** config_set_context() - select @name, or the default if it is "". The rest of config.json is preserved.
 * @own: leave Docker's selection alone. Otherwise both clients share it from now on
 * Return: 0; SW_E_INVALID if the file is invalid; -errno. */
[[nodiscard]] int config_set_context(const char *name, bool own, struct sw_err *err);
/** config_deselect_context() - select the default in each client that has selected @name. Return: as above. */
[[nodiscard]] int config_deselect_context(const char *name, struct sw_err *err);

#endif

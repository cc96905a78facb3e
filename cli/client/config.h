/* SPDX-License-Identifier: Apache-2.0
 * config.h - config.json, which the stock client and its users write. */
#ifndef SWARM_CLI_CLIENT_CONFIG_H
#define SWARM_CLI_CLIENT_CONFIG_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** config_path() - a file or folder in $DOCKER_CONFIG or ~/.docker; returned. */
char *config_path(const char *name);
/** config_load() - the file in $DOCKER_CONFIG or ~/.docker. Returned, release with json_decref();
 * NULL: there is none, or a warning was printed. */
json_t *config_load(void);

/** config_edit() - the same for config_save(): an empty object where there is no file. Return: NULL
 * with @err filled: it is damaged, and must not be written over. */
json_t *config_edit(struct sw_err *err);
/** config_save() - all or nothing, for its owner alone to read. Return: 0; -errno. */
int config_save(const json_t *config, struct sw_err *err);
/** config_proxies() - what "proxies" of @config has for the daemon at @host as HTTP_PROXY=... and the
 * like, but for names that @env has already. @env: appended. */
void config_proxies(const json_t *config, const char *host, struct strv *env);

/** config_context() - the context that "context use" chose; returned, "" for none. */
char *config_context(void);
/** config_set_context() - choose it; "" for none. All else in the file stays.
 * Return: 0; SW_E_INVALID: the file is damaged; -errno. */
int config_set_context(const char *name, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * context.h - daemons that have names: the files of "docker context", which the stock client shares.
 *
 * One folder a context below ~/.docker/contexts/meta, called by the SHA-256 of its name, holds
 * meta.json: {"Name", "Metadata": {"Description"}, "Endpoints": {"docker": {"Host",
 * "SkipTLSVerify"}}}. Below contexts/tls are the certificates, a folder for each endpoint.
 * Source: docker/cli cli/context/store. */
#ifndef SWARM_CLI_CLIENT_CONTEXT_H
#define SWARM_CLI_CLIENT_CONTEXT_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define CONTEXT_DEFAULT "default" /* where --host and the environment lead; has no files */

/** context_check_name() - for a new one. Return: 0; SW_E_INVALID in docker's words. */
int context_check_name(const char *name, struct sw_err *err);
char *context_meta_dir(const char *name); /* returned */
char *context_tls_dir(const char *name);  /* returned */

/** context_load() - @out: meta.json, release with json_decref(). Return: 0; SW_E_NOT_FOUND;
 * SW_E_INVALID: it is damaged. */
int context_load(const char *name, json_t **out, struct sw_err *err);
json_t *context_all(void); /* an array of them, in no order; what is damaged has "Error" */
int context_save(const json_t *meta, struct sw_err *err);
int context_remove(const char *name, struct sw_err *err); /* fine when there is none */

/** context_tls_list() - {"docker": ["ca.pem", ...]}; returned. */
json_t *context_tls_list(const char *name);
char *context_tls_path(const char *name, const char *endpoint, const char *file); /* returned */
int context_tls_write(const char *name, const char *endpoint, const char *file,
                      const struct sw_buf *content, struct sw_err *err);
/** context_tls_remove() - of one endpoint; NULL: of all. */
int context_tls_remove(const char *name, const char *endpoint, struct sw_err *err);

#endif

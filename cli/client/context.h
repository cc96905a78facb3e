/* SPDX-License-Identifier: Apache-2.0
 * context.h - the store of contexts (named daemon endpoints), shared with "docker context".
 *
 * Each context has a directory under ~/.docker/contexts/meta that is named after the SHA-256 of the
 * context's name. It contains meta.json: {"Name", "Metadata": {"Description"}, "Endpoints":
 * {"docker": {"Host", "SkipTLSVerify"}}}. TLS files are under contexts/tls, with one subdirectory
 * per endpoint. Release returned paths with sw_free().
 * Source: docker/cli cli/context/store. */
#ifndef SWARM_CLI_CLIENT_CONTEXT_H
#define SWARM_CLI_CLIENT_CONTEXT_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define CONTEXT_DEFAULT "default" /* defined by --host and the environment; not stored */

/** context_check_name() - validate the name of a new context. Return: 0; SW_E_INVALID with Docker's
 * message. */
[[nodiscard]] int context_check_name(const char *name, struct sw_err *err);
char *context_meta_dir(const char *name); /* returned */
char *context_tls_dir(const char *name);  /* returned */

/** context_load() - read meta.json. @out: returned, release with json_decref().
 * Return: 0; SW_E_NOT_FOUND; SW_E_INVALID if the file is damaged. */
[[nodiscard]] int context_load(const char *name, json_t **out, struct sw_err *err);
/* Returns an unsorted array of all contexts. Entries that could not be read have an "Error"
 * field. */
json_t *context_all(void);
[[nodiscard]] int context_save(const json_t *meta, struct sw_err *err);
[[nodiscard]] int context_remove(const char *name,
                                 struct sw_err *err); /* succeeds if it does not exist */

/** context_tls_list() - the TLS files by endpoint: {"docker": ["ca.pem", ...]}.
 * Return: release with json_decref(). */
json_t *context_tls_list(const char *name);
char *context_tls_path(const char *name, const char *endpoint, const char *file); /* returned */
[[nodiscard]] int context_tls_write(const char *name, const char *endpoint, const char *file,
                                    const struct sw_buf *content, struct sw_err *err);
/** context_tls_remove() - delete the TLS files of @endpoint, or of all endpoints if it is NULL. */
[[nodiscard]] int context_tls_remove(const char *name, const char *endpoint, struct sw_err *err);

#endif

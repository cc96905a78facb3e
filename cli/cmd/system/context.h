/* SPDX-License-Identifier: Apache-2.0
 * context.h - the "context" commands, and bundles: a context in memory with its TLS files. */
#ifndef SWARM_CLI_CMD_SYSTEM_CONTEXT_H
#define SWARM_CLI_CMD_SYSTEM_CONTEXT_H

#include "cli/cmd/command.h"

struct bundle_file { /* a TLS file */
    char *endpoint;
    char *name;
    struct sw_buf content;
};

struct bundle { /* initialize with {0} */
    json_t *meta;
    struct bundle_file *files;
    size_t n;
};

/** bundle_add() - add a TLS file. Takes ownership of the data in @content and leaves it empty. */
void bundle_add(struct bundle *b, const char *endpoint, const char *name, struct sw_buf *content);
/** bundle_load() - read the context @name. "default" is built from options and the environment. */
[[nodiscard]] int bundle_load(const struct cli *cli, const char *name, struct bundle *out,
                              struct sw_err *err);
/** bundle_save() - store @b as the context @name, whatever name it had before. */
[[nodiscard]] int bundle_save(const struct bundle *b, const char *name, struct sw_err *err);
void bundle_fini(struct bundle *b); /* usable with SW_CLEANUP */

/** context_meta() - the context's meta.json, synthesized for "default". @out: returned, release
 * with json_decref(). */
[[nodiscard]] int context_meta(const struct cli *cli, const char *name, json_t **out,
                               struct sw_err *err);

/* context_make.c */
[[nodiscard]] int context_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int context_run_update(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option context_create_options[];
extern const struct option context_update_options[];
/* context_archive.c */
[[nodiscard]] int context_run_export(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int context_run_import(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

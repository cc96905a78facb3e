/* SPDX-License-Identifier: Apache-2.0
 * context.h - a context with all that belongs to it, for copying it from here to there. */
#ifndef SWARM_CLI_CMD_SYSTEM_CONTEXT_H
#define SWARM_CLI_CMD_SYSTEM_CONTEXT_H

#include "cli/cmd/command.h"

struct bundle_file { /* of certificates */
    char *endpoint;
    char *name;
    struct sw_buf content;
};

struct bundle { /* {0} is none */
    json_t *meta;
    struct bundle_file *files;
    size_t n;
};

/** bundle_add() - @content: taken. */
void bundle_add(struct bundle *b, const char *endpoint, const char *name, struct sw_buf *content);
/** bundle_load() - from the files here; "default" is what options and environment say. */
int bundle_load(const struct cli *cli, const char *name, struct bundle *out, struct sw_err *err);
/** bundle_save() - @name: in place of the one it has. */
int bundle_save(const struct bundle *b, const char *name, struct sw_err *err);
void bundle_fini(struct bundle *b); /* SW_CLEANUP(bundle_fini) works */

/** context_meta() - as meta.json has it; returned. */
int context_meta(const struct cli *cli, const char *name, json_t **out, struct sw_err *err);

/* context_make.c */
int context_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
int context_run_update(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option context_create_options[];
extern const struct option context_update_options[];
/* context_archive.c */
int context_run_export(struct cli *cli, const struct args *args, struct sw_err *err);
int context_run_import(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

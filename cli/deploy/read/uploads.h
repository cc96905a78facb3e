/* SPDX-License-Identifier: Apache-2.0
 * uploads.h - read --upload and --no-upload, as typed and as remembered. */
#ifndef SWARM_CLI_DEPLOY_READ_UPLOADS_H
#define SWARM_CLI_DEPLOY_READ_UPLOADS_H

#include "cli/deploy/read/source.h"
#include "cli/deploy/select/choices.h"

/** uploads_read() - @out: zero; release with choices_fini() also after a failure.
 * Return: 0; as project_find_patterns(). */
[[nodiscard]] int uploads_read(const struct deploy_source *s, struct deploy_choices *out,
                               struct sw_err *err);

/** uploads_path() - the absolute path for a value of these options. A symbolic link stands for itself, unless it
 * is the source of a mount. Release with sw_free(). */
char *uploads_path(const struct deploy_source *s, const char *given);
/** uploads_typed() - append those paths for each such @option on the command line to @out. */
void uploads_typed(const struct deploy_source *s, const char *option, struct strv *out);

#endif

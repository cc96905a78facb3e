/* SPDX-License-Identifier: Apache-2.0
 * files_trash.h - what is no longer wanted, removed while nobody waits.
 *
 * Where freed blocks are discarded at once, ten thousand files take ten seconds. They are moved into a
 * folder, which a thread then empties; what it does not get done is left for the next start. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_TRASH_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_TRASH_H

#include "common/base/err.h"

struct files_trash; /* opaque */
struct uv_loop_s;

/** files_trash_new() - @dir: made when missing, and emptied. */
int files_trash_new(struct files_trash **out, struct uv_loop_s *loop, const char *dir,
                    struct sw_err *err);
/** files_trash_end() - the loop is about to end: what is put from now on stays until the next start. */
void files_trash_end(struct files_trash *t);
void files_trash_free(struct files_trash *t); /* NULL is fine */
/** files_trash_put() - a file or folder on the same file system; it may be missing. On the loop. */
void files_trash_put(struct files_trash *t, const char *path);

#endif

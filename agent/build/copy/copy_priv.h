/* SPDX-License-Identifier: Apache-2.0
 * copy_priv.h - shared by copy_step.c, which runs on the loop, and the files that do its work on a
 * worker thread. */
#ifndef SWARM_AGENT_BUILD_COPY_COPY_PRIV_H
#define SWARM_AGENT_BUILD_COPY_COPY_PRIV_H

#include <stdatomic.h>

#include <uv.h>

#include "agent/build/copy/copy_step.h"
#include "agent/build/copy/sources.h"
#include "agent/build/file_stream.h"
#include "common/base/buf.h"
#include "common/crypto/secret.h"
#include "common/dockerfile/dockerfile.h"

struct copy;

/* One source. A wildcard may match thousands, so an item holds no descriptor. */
struct copy_step_item {
    char *root; /* the directory that @path is resolved in; NULL: copy_step.source */
    char *path;
    char *name;            /* the name that matched; for a symbolic link, the link's own */
    bool folder;           /* its content is copied, not the directory itself */
    bool archive;          /* ADD: to be extracted. At first only a guess from the magic number */
    struct sw_buf without; /* directory: the excluded paths, as "a/b\0c\0" */
};

struct copy_step {
    uv_loop_t *loop;
    struct unpackers *unpackers;
    struct instruction instruction;
    const struct copy_step_events *events;
    void *arg;
    char *dir, *context, *workdir, *workdir_owner;
    bool workdir_only, buildkit_rules;
    struct sw_strs lower, from, remotes;

    /* owned by the worker while @work is set */
    struct sw_work *work;
    void (*then)(struct copy_step *p); /* runs on the loop if the work succeeds */
    int result;
    struct sw_err err;
    int source; /* root of the source tree */
    int root;   /* root of the image's merged layers */
    int to;     /* the destination directory */
    char *as;   /* new name of the only file; NULL: every file keeps its name */
    struct copy_step_item *items;
    size_t n_items;
    uint32_t uid, gid, mode;
    const char
        *chmod; /* symbolic mode, borrowed from instruction; "": use @mode; NULL: keep modes */
    bool keep_owner;
    bool changed;
    bool dropped;    /* a source was excluded entirely */
    bool repository; /* the current source is a git repository */

    atomic_bool canceled;
    size_t at; /* index of the current item */
    struct sw_sha256 sum;
    struct copy *in;
    struct file_stream *file_stream;
};

/* copy_work.c: run on a worker thread, and set @result and @err */
void copy_step_look(void *arg);  /* finds the sources and computes their digest */
void copy_step_open(void *arg);  /* opens or creates the destination */
void copy_step_write(void *arg); /* copies the items from @at up to the next archive */

/** copy_step_item_open() - @out needs source_fini() even after a failure.
 * Return: 0; -errno. */
[[nodiscard]] int copy_step_item_open(const struct copy_step *p, const struct copy_step_item *item,
                                      struct source *out, struct sw_err *err);
void copy_step_item_fini(struct copy_step_item *item);

#define COPY_STEP_LEFT_OUT 1
/** copy_step_pick() - determine which entries of @item, which is open as @from, are skipped:
 * those matching --exclude and, unless @only is NULL, those that do not match the pattern @only.
 * Runs on a worker thread.
 * Return: 0; COPY_STEP_LEFT_OUT if nothing remains; < 0. */
[[nodiscard]] int copy_step_pick(const struct copy_step *p, struct copy_step_item *item,
                                 const struct source *from, const char *only, struct sw_err *err);
/** copy_step_is_packed() - whether the file has the magic number of a tar or of a compression
 * format. Blocks for one short read. */
bool copy_step_is_packed(const struct source *s);

#endif

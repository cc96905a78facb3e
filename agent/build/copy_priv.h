/* SPDX-License-Identifier: Apache-2.0
 * copy_priv.h - shared by copy_step.c, on the loop, and copy_work.c, on a thread. */
#ifndef SWARM_AGENT_BUILD_COPY_PRIV_H
#define SWARM_AGENT_BUILD_COPY_PRIV_H

#include <stdatomic.h>

#include <uv.h>

#include "agent/build/copy_step.h"
#include "agent/build/file_stream.h"
#include "agent/build/sources.h"
#include "agent/dockerfile/dockerfile.h"
#include "common/crypto/secret.h"

struct copy;

struct copy_step_item {
    struct source from;
    char *name;   /* that it was found by: of a link, the link's */
    bool archive; /* ADD: unpacked; at first: it looks like one */
    int without;  /* of a folder: the list of what is left out; -1: nothing */
    int to;       /* folder that it goes into */
    char *as;     /* its name there; "" for a folder, whose files go */
};

struct copy_step {
    uv_loop_t *loop;
    struct unpackers *unpackers;
    struct instruction in_words;
    const struct copy_step_events *events;
    void *arg;
    char *dir, *context, *workdir, *owed;
    struct sw_strs lower, from, remotes;

    /* the thread's while @working */
    uv_work_t work;
    bool working;
    int result;
    struct sw_err err;
    int source; /* root of what is copied from */
    int root;   /* of the image */
    struct copy_step_item *items;
    size_t n_items;
    uint32_t uid, gid, mode;
    const char *chmod; /* in letters; "": @mode; NULL: as they are. Borrowed from in_words */
    bool keep_owner;
    bool changed;
    bool dropped;    /* all of a source was left out */
    bool repository; /* the source at hand is one */

    atomic_bool canceled;
    size_t at; /* in items */
    struct sw_sha256 sum;
    struct copy *in;
    struct file_stream *file_stream;
};

/* copy_work.c, on a thread: set result and err */
void copy_step_look(uv_work_t *work);  /* sources, and their sum */
void copy_step_open(uv_work_t *work);  /* targets */
void copy_step_write(uv_work_t *work); /* items from @at on, until there is an archive */

/** copy_step_leave_image() - the items' targets are in the new layer itself, unless there is an archive.
 * copy_upper.c, on a thread. */
int copy_step_leave_image(struct copy_step *p, struct sw_err *err);

#define COPY_STEP_LEFT_OUT 1
/** copy_step_pick() - what of @item is left out: --exclude, and all but the pattern @only (NULL: all is
 * wanted). On a thread. Return: 0; COPY_STEP_LEFT_OUT: nothing is left; < 0. */
int copy_step_pick(const struct copy_step *p, struct copy_step_item *item, const char *only,
                   struct sw_err *err);
/** copy_step_open_layers() - the files of an image, writable in the folder @name of @dir. On a thread. Return:
 * descriptor, whose end unmounts them; < 0. */
int copy_step_open_layers(const char *dir, const struct sw_strs *layers, const char *name,
                          struct sw_err *err);
/** copy_step_is_packed() - does the file begin as a tar does, or as what may hold one? On a thread, or for
 * one file. */
bool copy_step_is_packed(const struct source *s);

#endif

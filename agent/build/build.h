/* SPDX-License-Identifier: Apache-2.0
 * build.h - images from Dockerfiles.
 *
 * The engine knows no protocol: whoever starts a build brings files and answers, hears of each step,
 * and tells its client in the client's words. All on the loop. */
#ifndef SWARM_AGENT_BUILD_BUILD_H
#define SWARM_AGENT_BUILD_BUILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/list.h"
#include "common/base/strs.h"

struct ctr_table;
struct builds; /* all of a node; opaque */
struct build;  /* one; opaque */
struct image_ref;
struct image_store;
struct registry_settings;
struct uv_loop_s;

struct builds_options {
    struct uv_loop_s *loop; /* all borrowed */
    struct image_store *images;
    struct ctr_table *ctr_table;
    const char *dir; /* for work in progress, and what commands keep for the next time; copied */
    uint64_t keep_bytes; /* of what builds leave for the next ones; 0: a tenth of the disk */
    /** fetch_image() - get an image that is not here. @auth: X-Registry-Auth, may be NULL. @newest:
     * what its registry has now, not what another node may have. @done: once, never inside the call;
     * @err has a code of 0 when the image is here. Return: 0; < 0: @done is not called. */
    int (*fetch_image)(void *arg, const char *reference, const char *auth, bool newest,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg,
                       struct sw_err *err);
    /** named() - a build's image has @name (in full), perhaps since an earlier one. May be NULL. */
    void (*named)(void *arg, const char *name);
    void *arg;
    const struct registry_settings *registry; /* for what ADD names by its address; borrowed */
};
/** builds_new() - Return: 0, -errno. */
int builds_new(struct builds **out, const struct builds_options *o, struct sw_err *err);
void builds_free(struct builds *all); /* ends those under way; nobody hears of it */

/* What builds leave for the next ones: the files of a step, or a folder of RUN --mount=type=cache. */
struct build_record {
    const char *id;          /* no two have the same; hexadecimal at first */
    const char *type;        /* "regular", "exec.cachemount" */
    const char *description; /* the step */
    uint64_t bytes;
    int64_t created_ns, used_ns;
    uint64_t uses;
    bool in_use; /* by a build, or a container */
    bool shared; /* an image with a name has the same files: they take no room of their own */
};
/** build_records() - told by @v, borrowed for the call: for builds_usage() all, for builds_prune() those
 * that have gone. Once, on the loop, never inside the call that asked for it, and not after
 * builds_free(). */
typedef void build_records(void *arg, const struct build_record *v, size_t n);

/** builds_usage() - Return: 0: @done follows; -ENOMEM. */
int builds_usage(struct builds *all, build_records *done, void *arg, struct sw_err *err);

struct build_prune {
    /** spare() - of those that are not in use, the longest unused first; NULL: none is spared. */
    bool (*spare)(void *arg, const struct build_record *r);
    uint64_t keep_bytes; /* enough is gone when no more is left */
    build_records *done; /* may be NULL */
    void *arg;
};
/** builds_prune() - @what: copied. Return: 0: done() follows; -ENOMEM. */
int builds_prune(struct builds *all, const struct build_prune *what, struct sw_err *err);

/** builds_use() - does one read the files of the image @id? */
bool builds_use(const struct builds *all, const char *id);

/* Who reads the files of a result after its build: the cache keeps them so long. */
struct build_hold {
    struct sw_list link;
    struct builds *all; /* NULL: nothing is held */
    const char *image;
};
/** build_hold_begin() - @image: its id, borrowed. To be ended before builds_free(). */
void build_hold_begin(struct build_hold *h, struct builds *all, const char *image);
void build_hold_end(struct build_hold *h); /* all zero is fine */

/** build_platform() - of this node, "linux/amd64". */
const char *build_platform(void);
/** build_is_here() - is it this node's? "linux/amd64", "amd64", "linux/arm64/v8" */
bool build_is_here(const char *platform);

struct build_options {      /* all copied */
    const char *dockerfile; /* its place in the context; NULL: "Dockerfile" */
    const char
        *text; /* the Dockerfile itself, when it was read already; NULL: it is in the context */
    size_t text_len;
    const char *remote;    /* address of the context: a repository, a tar, a Dockerfile; NULL: it is
                              sent */
    const char *target;    /* NULL: the last stage */
    struct sw_strs args;   /* "NAME=value" */
    struct sw_strs labels; /* "name=value", on the image */
    struct sw_strs hosts;  /* "name:address" */
    /** contexts - what else has files, by names that come before those of stages and images:
     * "name=image"; "name=": BUILD_ASK_FILES */
    struct sw_strs contexts;
    const struct image_ref *tags;
    size_t n_tags;
    bool no_cache;
    struct sw_strs no_cache_stages; /* the same for these alone, by name */
    bool ask_for_files;             /* by BUILD_ASK_FILES; else build_context() brings all */
    bool serial;                    /* one stage after the other, in their order */
    bool squash;                    /* one layer of all that the last stage makes */
    bool no_image;       /* the result is wanted for its files at most, and stays as a step does */
    bool pull;           /* FROM: what the registry has now, not what is here */
    const char *network; /* of RUN: "none", "host", else the default */
    int64_t memory_bytes, shm_bytes; /* of RUN; 0: no limit, the default */
};

enum build_step_state {
    STEP_STARTED,
    STEP_RUNNING, /* RUN: its container is there */
    STEP_CACHED,  /* the end, as STEP_DONE: nothing had to be done */
    STEP_DONE,
    STEP_FAILED,
};

struct build_step {          /* all borrowed */
    unsigned id;             /* from 1, in the order in which they are first told of */
    const char *stage;       /* "build"; "stage-0" when it has no name; "" when there is one only */
    unsigned number, steps;  /* of the stage's that make files; FROM is 1. 0: it is none of them */
    unsigned at, all;        /* of the build's instructions. 0: it is none ("exporting to image") */
    const char *text;        /* the instruction on one line, or what else is done */
    unsigned line, end_line; /* in the Dockerfile; 0: nowhere */
    const char *image;       /* at the end: the image so far, "sha256:..."; NULL: it is as before */
    size_t triggers;         /* at the end of a FROM: so many ONBUILD follow */
    const char *container;   /* STEP_RUNNING: its id */
    const struct sw_err *err; /* STEP_FAILED */
    const char *command;      /* STEP_FAILED: what ended with @code, "/bin/sh -c make"; else NULL */
    int code;
};

/* What a build needs from whoever started it. */
enum build_ask_kind {
    BUILD_ASK_LOGIN,  /* @name: an image. Answer: X-Registry-Auth; none: nobody in particular */
    BUILD_ASK_FILES,  /* @name: "context", or "context:NAME" of build_options.contexts. Answer: path
                         of a folder that stays as it is until the build has ended */
    BUILD_ASK_SECRET, /* @name: its id. Answer: its bytes; none: the client has none of this id */
    BUILD_ASK_SSH,    /* @name: its id, "default". Answer: path of a Unix socket; none: there is no
                         agent */
};
struct build_ask { /* valid until it is answered, or the build has ended */
    enum build_ask_kind kind;
    const char *name;
    struct sw_strs paths; /* of files: only these, written as in COPY; empty: all */
};

struct build_events {
    void (*step)(void *arg, const struct build_step *s, enum build_step_state state);
    /** output() - what a command prints; @step: its id; @stream: 1 or 2. Borrowed. */
    void (*output)(void *arg, unsigned step, int stream, const void *p, size_t len);
    /** warning() - @line: of a build check; 0: in the classic builder's words, which has none. */
    void (*warning)(void *arg, const char *text, unsigned line);
    void (*drained)(void *arg); /* build_context() may go on; NULL: it is never called */
    /** ask() - build_answer() inside of it or later. NULL: there is never an answer. */
    void (*ask)(void *arg, struct build_ask *ask);
    /** done() - once, the last; never inside a call. @image: its id, NULL with @err. @code: of the
     * command that failed, 0: it was none. */
    void (*done)(void *arg, const char *image, const struct sw_err *err, int code);
};

/** build_start() - @out: valid until done() or build_cancel(). @events: borrowed, static. Return: 0,
 * -errno. */
int build_start(struct build **out, struct builds *all, const struct build_options *o,
                const struct build_events *events, void *arg, struct sw_err *err);

#define BUILD_CONTEXT_HIGH ((size_t)512 << 10)
/** build_context() - more of the context's tar, copied. Return: bytes waiting; pause above
 * BUILD_CONTEXT_HIGH until drained(). */
size_t build_context(struct build *b, const void *p, size_t len);
void build_context_end(struct build *b);
/** build_answer() - @p: copied. NULL, and @err NULL: there is none. @err: it can't be had, and what
 * needs it fails. */
void build_answer(struct build *b, struct build_ask *ask, const void *p, size_t len,
                  const struct sw_err *err);
/** build_pause() - hold back what commands print. */
void build_pause(struct build *b, bool pause);
/** build_cancel() - what runs is ended; no event follows. */
void build_cancel(struct build *b);

#endif

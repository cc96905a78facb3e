/* SPDX-License-Identifier: Apache-2.0
 * priv.h - a build from the inside.
 *
 * How it works: each stage goes from one instruction to the next by itself, and waits for another
 * stage only when it needs its files. What only changes the configuration (ENV, CMD, ...) is done at
 * once, in the document that becomes the image's. What makes files gets an image of its own in the
 * store, without a name and with the key of its step, by which a later build finds it again.
 *
 * Every operation that takes time is a module of its own with one last callback, after which
 * build_go_on() is called. All that waits for something else (a stage, an answer, a processor, the same
 * step in another build) is tried again in each turn: builds_schedule(), asked for whenever something has
 * happened. */
#ifndef SWARM_AGENT_BUILD_PRIV_H
#define SWARM_AGENT_BUILD_PRIV_H

#include <jansson.h>

#include "agent/build/build.h"
#include "agent/build/run_files.h"
#include "agent/dockerfile/stage.h"
#include "agent/image/image.h"
#include "common/base/list.h"
#include "common/io/turn.h"
#include "swarm/v1/container.pb-c.h"

#define BUILD_KEY_CHARS 64

struct expand;

struct builds {
    struct builds_options o;
    char *dir;
    char *caches;  /* folders of RUN --mount=type=cache */
    unsigned next; /* number of the next build's folder */
    struct sw_list list;
    struct sw_list runs;  /* those that are ending, too */
    struct sw_list holds; /* struct build_hold */
    struct sw_turn turn;
    unsigned processors;
    struct usage *usage; /* of what is kept; usage.c */
};

/* A folder of RUN --mount=type=cache, while a command has it. */
struct taken {
    char *path;
    bool alone;
};

/* Files that a step reads beside those of its own image. */
struct origin {
    char *name; /* of --from; "": the build's context */
    bool found;
    char *folder;                     /* NULL: they are an image's */
    char image[IMAGE_DIGEST_LEN + 1]; /* "": it has none */
};

enum work_state {
    WORK_WAITING, /* its next() is called in the next turn */
    WORK_BUSY,    /* build_go_on() is to come */
    WORK_DONE
};

/* One stage: what its image is by now, and what is done for it. */
struct stage_work {
    struct build *b;
    size_t stage; /* in b->stages */
    enum work_state state;
    /** next() - Return: 0; BUILD_WAIT, BUILD_LATER: it is called again; < 0. */
    int (*next)(struct stage_work *w, struct sw_err *err);

    json_t *image;                    /* its configuration document; NULL: not begun */
    char base[IMAGE_DIGEST_LEN + 1];  /* the image that has its files; "": there are none */
    char from[IMAGE_DIGEST_LEN + 1];  /* the image that it began with; likewise */
    char key[BUILD_KEY_CHARS + 1];    /* of all that led here */
    char before[BUILD_KEY_CHARS + 1]; /* likewise, without the sum of the step's files */
    bool changed;                     /* it says more than its base does */
    bool cmd_set;
    struct sw_strs args;          /* "NAME=value", of ARG */
    struct instruction *triggers; /* ONBUILD of its base, carried out first */
    size_t n_triggers;
    size_t at;   /* the next instruction, triggers first */
    size_t said; /* bytes of instructions that change words, with those of @b->stages' parents */
    char *owed;  /* working directory that must exist after the next step that makes files */

    /* The step at hand. */
    struct build_step told; /* id 0: there is none */
    char *name;             /* of the stage, as it is told */
    unsigned numbered;      /* steps told that make files */
    const struct instruction *written;
    struct instruction in; /* the same, its variables filled in */
    struct origin *origins;
    size_t n_origins;
    size_t summed;          /* of a RUN: so many of them were looked at */
    json_t *command;        /* of a RUN: its arguments */
    struct run_files files; /* likewise, in memory only */
    struct sw_strs stubs;   /* places of mounts that are not to stay */
    struct taken *taken;
    size_t n_taken;
    char *fetching; /* an image */
    bool fetched;   /* it was fetched just now */
    bool making;    /* files, which are kept by the key */

    /* What is under way; all others are NULL. */
    struct copy_step *copy_step;
    struct run *run;
    struct commit *commit;
};

/* Something that the door was asked for. */
struct question {
    struct build_ask ask; /* first: the door answers by its address */
    struct sw_list link;
    bool answered;
    char *answer; /* zero-terminated; NULL: there is none */
    size_t len;
    struct sw_err err; /* code 0: none */
};

struct build {
    struct sw_list link;
    struct builds *all;
    unsigned number; /* of its folder */
    struct build_options o;
    struct image_ref *tags;
    const struct build_events *events;
    void *arg;
    char *dir;         /* of its own */
    char *context_dir; /* in it; NULL: the door is asked */
    struct sw_list questions;
    struct sw_list remotes;

    struct dockerfile file;
    enum dockerfile_age age;
    struct stages stages;
    struct stage_work *works; /* one for each stage; NULL: the Dockerfile is not read yet */
    size_t named;             /* so many of the tags are given; one more: all is on the disk */
    unsigned ids;             /* of steps */
    unsigned told, steps;     /* instructions */
    size_t said;              /* of all stages: stage_work.said */
    struct build_step export;

    struct copy *context;            /* while it comes in */
    struct file_stream *file_stream; /* from a file that was fetched */
    unsigned waiting;                /* for images and names: neither can be canceled */
    bool ended;                      /* only what it is waiting for keeps it in memory */
};

#define BUILD_LATER 1 /* something is under way: build_go_on() follows */
#define BUILD_WAIT  2 /* for something else: tried again in the next turn */

/* build.c */
/** build_begin_context() - a tar comes: build_context(). */
int build_begin_context(struct build *b, struct sw_err *err);
/** builds_remove_dir() - later. @dir: owned, may be NULL. */
void builds_remove_dir(const struct builds *all, char *dir);
/** build_fail() - tell and free it. @code: of the command that failed, else 0. */
void build_fail(struct build *b, const struct sw_err *err, int code);
/** build_done() - free it and tell the result. */
void build_done(struct build *b, const char *image);
/** build_waited() - one of those that are waited for is there. Return: false: the build has ended. */
bool build_waited(struct build *b);

/* plan.c */
/** build_plan() - read the Dockerfile. Return: 0; BUILD_WAIT; < 0. */
int build_plan(struct build *b, struct sw_err *err);
/** build_add_stage() - one that the plan did not know to be needed. Return: BUILD_WAIT; < 0. */
int build_add_stage(struct build *b, size_t stage, struct sw_err *err);
/** build_paths() - what the stages' instructions name of a folder, written as in COPY; none: all.
 * @from: as in --from, "": the context. Return: 0; -ENOMEM. */
int build_paths(const struct build *b, const char *from, struct sw_strs *out);
/** step_paths() - the same of one instruction. @x: for its words; NULL: they are as they should be.
 * @all: set when it may be any. */
void step_paths(const struct instruction *in, const struct expand *x, const char *from,
                struct sw_strs *out, bool *all);

/* finish.c */
/** build_keep() - the stage's image so far into the store. @upper: its new layer, NULL: none.
 * Return: 0: @done follows, with the stage as @arg; < 0. */
int build_keep(struct stage_work *w, const char *upper,
               void (*done)(void *arg, const char *image, const struct sw_err *err),
               struct sw_err *err);
/** build_finish() - the target is done: its image gets its names. Return: BUILD_LATER; < 0. */
int build_finish(struct stage_work *w, struct sw_err *err);

/* squash.c */
/** squash_done() - @upper: the one layer; borrowed. */
typedef void squash_done(struct stage_work *w, const char *upper, const struct sw_err *err);
/** squash_start() - Return: BUILD_LATER; < 0. */
int squash_start(struct stage_work *w, squash_done *done, struct sw_err *err);

/* report.c: the events of steps */
/** build_report_begin() - @in: as it was written. */
void build_report_begin(struct stage_work *w, const struct instruction *in);
void build_report_running(struct stage_work *w, const char *container);
/** build_report_end() - @image: the stage's so far; NULL: as before. */
void build_report_end(struct stage_work *w, enum build_step_state state, const char *image);
/** build_report_export() - "exporting to image" begins and ends: @image. */
void build_report_export(struct build *b, const char *image);
/** stage_fail() - the step has failed, and with it the build, which is gone. @code: of its command,
 * else 0. */
void stage_fail(struct stage_work *w, const struct sw_err *err, int code);

/* schedule.c */
void builds_schedule(void *all);
/** build_go_on() - what the stage waited for is done. */
void build_go_on(struct stage_work *w);
/** build_is_made() - another stage, of whatever build, is making what has the same key: two images
 * would come of it, and what follows would find only one of them in the cache. */
bool build_is_made(const struct stage_work *w);
/** build_may_run() - there is a processor for one more command. */
bool build_may_run(const struct builds *all);

/* ask.c */
/**
 * build_need() - an answer from the door, asked for once
 * @paths: of files; copied; NULL: none
 * @out:   borrowed until the build ends; its answer may be NULL
 *
 * Return: 0; BUILD_WAIT; < 0: it can't be had.
 */
int build_need(struct build *b, enum build_ask_kind kind, const char *name,
               const struct sw_strs *paths, const struct question **out, struct sw_err *err);
void questions_fini(struct build *b);

/* origin.c */
/** origins_begin() - note what the step at hand reads. Return: 0; -ENOMEM. */
int origins_begin(struct stage_work *w, struct sw_err *err);
/** origins_find() - have all of that. Return: 0; BUILD_WAIT, BUILD_LATER; < 0. */
int origins_find(struct stage_work *w, struct sw_err *err);
/** origin_of() - one of those. @name: as in --from; NULL: the context. */
const struct origin *origin_of(const struct stage_work *w, const char *name);
void origins_fini(struct stage_work *w);

/* remote.c: sources of ADD that have an address */
/** remotes_find() - have those of the step at hand. Return: 0; BUILD_WAIT; < 0. */
int remotes_find(struct stage_work *w, struct sw_err *err);
/** remotes_add() - copy_step_options.remotes. Return: 0; -ENOMEM. */
int remotes_add(const struct stage_work *w, struct sw_strs *out, struct sw_err *err);
void remotes_fini(struct build *b);
/** remote_context() - have the context, when it has an address. Return: 0; BUILD_WAIT; < 0. */
int remote_context(struct build *b, struct sw_err *err);

/* steps.c */
int step_begin_stage(struct stage_work *w, struct sw_err *err); /* the first next() */
int step_next(struct stage_work *w, struct sw_err *err);        /* the next instruction */
/** build_take() - the step is done: @image has its files and says what it says. @state: how */
int build_take(struct stage_work *w, const char *image, enum build_step_state state,
               struct sw_err *err);
/** build_have() - the same from a callback; then build_go_on(). */
void build_have(struct stage_work *w, const char *image, enum build_step_state state);
/** build_add_history() - @files: the step makes a layer. */
int build_add_history(struct stage_work *w, const char *created_by, bool files, struct sw_err *err);
/** build_variables() - "NAME=value" that the stage has by now; the last of a name counts. */
int build_variables(const struct stage_work *w, struct sw_strs *out);

/* base.c: FROM */
/** base_begin() - Return: 0; BUILD_WAIT, BUILD_LATER; < 0. */
int base_begin(struct stage_work *w, struct sw_err *err);
/** build_find_image() - fetched, if it is not here or @newest. Return: likewise. */
int build_find_image(struct stage_work *w, const char *name, bool newest,
                     char id[IMAGE_DIGEST_LEN + 1], struct sw_err *err);
/** build_document() - the configuration of an image, to go on from. @out: json_decref(). */
int build_document(const struct builds *all, const char *id, json_t **out, struct sw_err *err);
const char *build_architecture(void); /* of this node, as images call it */
void stage_work_fini(struct stage_work *w);

/** build_known() - the image that an earlier build has of this step; NULL: none, or it does not
 * count. */
const struct image *build_known(const struct stage_work *w);

/* files.c: ADD, COPY, RUN, WORKDIR. Return: 0: it is done; BUILD_WAIT, BUILD_LATER; < 0 */
int files_begin(struct stage_work *w, struct sw_err *err);
void files_cancel(struct stage_work *w);

/* run_spec.c: RUN */
/** run_command() - what is to be run, into w->command and the step's key. Return: 0; < 0. */
int run_command(struct stage_work *w, struct sw_err *err);
/** run_command_text() - its words with blanks between. Return: sw_free(); NULL: no memory. */
char *run_command_text(const struct stage_work *w);
/** run_spec() - the container for it, and w->files. @out: returned, pb_free(). Return: 0; BUILD_WAIT;
 * < 0. */
int run_spec(struct stage_work *w, Swarm__V1__ContainerConfig **out, struct sw_err *err);

/* caches.c */
enum cache_sharing { CACHE_SHARED, CACHE_PRIVATE, CACHE_LOCKED };
/**
 * cache_take() - the folder of a RUN --mount=type=cache, until the command has ended
 * @id:   of the cache: all builds that name it have the same files
 * @how:  as in "sharing=": one that is in use by a private mount is passed over for another
 * @path: returned, sw_free(); it may not be there yet
 *
 * Return: 0; BUILD_WAIT: it is locked: caches_release(), and all is tried again; -ENOMEM.
 */
int cache_take(struct stage_work *w, const char *id, enum cache_sharing how, char **path,
               struct sw_err *err);
void caches_release(struct stage_work *w);
/** cache_is_taken() - @name: of its folder in builds.caches. */
bool cache_is_taken(const struct builds *all, const char *name);

/* usage.c: what is kept, since when, and for whom */
int usage_new(struct usage **out, struct builds *all, struct sw_err *err);
void usage_free(struct usage *u);
/** usage_note() - used just now. @key: of a step; "/NAME": folder of a cache. @text: the step */
void usage_note(struct usage *u, const char *key, const char *text);
/** usage_limit() - drop what has not been used for longest, when there is too much. @freed: look
 * even if nothing was used since the last time. */
void usage_limit(struct usage *u, bool freed);

/* journal.c: a file of uses. On a thread */
struct use { /* all of one key */
    char *key;
    char *text;
    uint64_t uses, bytes;
    int64_t first_ns, last_ns;
};
struct uses {
    struct use *v;
    size_t n, cap;
};
/** journal_add() - append @v. Return: 0; -errno. */
int journal_add(const char *path, const struct uses *v, struct sw_err *err);
/** journal_read() - each key once. @out: {0}; uses_fini(), also after a failure. @len: of the file.
 * Return: 0; -errno. */
int journal_read(const char *path, struct uses *out, size_t *len, struct sw_err *err);
/** journal_write() - @v in place of all that it says. Return: 0; -errno. */
int journal_write(const char *path, const struct uses *v, struct sw_err *err);
/** uses_add() - all copied. Return: 0; -ENOMEM. */
int uses_add(struct uses *u, const struct use *one);
void uses_fini(struct uses *u);

/* cache_key.c, pure: what a step depends on */
void cache_key_begin(char key[BUILD_KEY_CHARS + 1], const char *what);
void cache_key_add(char key[BUILD_KEY_CHARS + 1], const char *what);

/* run_mounts.c */
/** run_mounts_sources() - what the command sees of a folder, appended to @out. @from: as in --from, "":
 * the context. Return: 0; < 0. */
int run_mounts_sources(const struct stage_work *w, const char *from, struct sw_strs *out,
                       struct sw_err *err);
/** run_mounts() - add them to a container, and to w->files. Return: 0; BUILD_WAIT: it is called again in
 * a later turn, from the start; < 0. */
int run_mounts(struct stage_work *w, Swarm__V1__ContainerSpec *c, struct sw_err *err);
/** run_mounts_tidy() - the layer @upper has no empty files and folders where mounts were. */
void run_mounts_tidy(const struct stage_work *w, const char *upper);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * priv.h - internals of the build engine.
 *
 * How it works: each stage executes its instructions independently, and waits for another stage
 * only when it needs its files. Metadata instructions (ENV, CMD, ...) only modify the configuration
 * document in memory. A step that creates files commits an untagged image to the store under its
 * cache key, where later builds find it.
 *
 * Every slow operation ends with one final callback, which calls stage_resume(). A stage that waits
 * for anything else (another stage, an answer from the client, the end of a RUN, the same step in
 * another build) is simply retried on every pass of builds_schedule(). A pass is requested whenever
 * something changes. */
#ifndef SWARM_AGENT_BUILD_PRIV_H
#define SWARM_AGENT_BUILD_PRIV_H

#include <jansson.h>

#include "agent/build/build.h"
#include "agent/build/run.h"
#include "agent/image/image.h"
#include "agent/image/platform.h"
#include "common/base/list.h"
#include "common/dockerfile/stage.h"
#include "common/io/turn.h"
#include "swarm/v1/container.pb-c.h"

#define BUILD_KEY_CHARS 64
/* The member of a history entry that holds the cache key of its layer; see cache_from.c. */
#define BUILD_HISTORY_KEY "swarm.cache_key"

struct expand;

struct builds {
    struct builds_options o;
    char *dir;
    char *caches;  /* parent of the directories of RUN --mount=type=cache */
    unsigned next; /* last number used for a work directory */
    struct sw_list list;
    struct sw_list runs;  /* includes containers that are being removed */
    struct sw_list holds; /* struct build_hold */
    struct sw_turn turn;
    unsigned runs_max;
    struct usage *usage; /* build cache accounting; see usage.c */
};

/* A directory of RUN --mount=type=cache that a command is using. */
struct taken {
    char *path;
    /* exclusive use (sharing=locked or private) */
    bool alone;
};

/* An input of a step besides its own image. */
struct origin {
    char *name; /* value of --from; "" for the build context */
    bool found;
    char *folder;                     /* NULL if the files are in an image */
    char image[IMAGE_DIGEST_LEN + 1]; /* "" if there are no layers */
};

enum work_state {
    WORK_WAITING, /* next() is called in the next scheduler pass */
    WORK_BUSY,    /* an operation is running and will call stage_resume() */
    WORK_DONE
};

/* The state of one stage: its image so far and its current step. */
struct stage_work {
    struct build *b;
    size_t stage; /* index in b->stages */
    enum work_state state;
    /** next() - advance the stage. It is called again after BUILD_WAIT and BUILD_LATER.
     * Return: 0; BUILD_WAIT; BUILD_LATER; < 0. */
    int (*next)(struct stage_work *w, struct sw_err *err);

    json_t *image;                   /* the configuration document; NULL before FROM */
    char base[IMAGE_DIGEST_LEN + 1]; /* image with the current layers; "" if none */
    char from[IMAGE_DIGEST_LEN + 1]; /* image that FROM resolved to; "" if none */
    char first[IMAGE_DIGEST_LEN +
               1]; /* manifest of the image below all its parent stages; "" if none */
    char key[BUILD_KEY_CHARS + 1];    /* cache key of all steps so far */
    char before[BUILD_KEY_CHARS + 1]; /* the key without the digest of this step's sources */
    bool changed;                     /* @image has changes that are not in @base */
    bool cmd_set;
    struct sw_strs args;          /* "NAME=value" of each ARG */
    struct instruction *triggers; /* ONBUILD triggers of the base; they run first */
    size_t n_triggers;
    size_t at;             /* index of the next instruction, counting triggers */
    size_t metadata_bytes; /* bytes of metadata instructions, including those of parent stages */
    size_t base_history;   /* history entries that the base image, not this build, has added */
    bool workdir_exists;   /* the working directory has been checked since the last RUN */

    /* The current step. */
    struct build_step report; /* as reported to the front end; id 0 if there is none */
    char *name;               /* the stage's name in reports */
    unsigned numbered;        /* file-creating steps reported so far */
    const struct instruction *written;
    struct instruction in; /* @written with its variables expanded */
    struct origin *origins;
    size_t n_origins;
    size_t summed;          /* RUN: origins whose digest has been computed */
    json_t *command;        /* RUN: the argument vector */
    struct run_files files; /* RUN: its in-memory files */
    struct sw_strs stubs;   /* mount points to remove from the layer afterwards */
    struct taken *taken;
    size_t n_taken;
    char *fetching;                     /* name of the image being pulled */
    bool fetched;                       /* a pull has just been attempted */
    char foreign[IMAGE_DIGEST_LEN + 1]; /* its result, if it was for another platform; or "" */
    bool making;                        /* producing the result for @key */

    /* The running operations, or NULL. */
    struct copy_step *copy_step;
    struct run *run;
    struct commit *commit;
};

/* A request to the front end. */
struct question {
    struct build_ask ask; /* build_answer() finds the question by this address */
    struct sw_list link;
    bool answered;
    char *answer; /* NUL-terminated; NULL if the item does not exist */
    size_t len;
    struct sw_err err; /* code 0 if there was no error */
};

/* The images of build_options.cache_from. */
struct cache_from {
    size_t loaded;        /* how many of them have been looked at */
    bool pulling, pulled; /* the next one */
    json_t *layers;       /* cache key -> [image ID, index of the layer] */
};

struct build {
    struct sw_list link;
    struct builds *all;
    unsigned number; /* also the name of its work directory */
    struct build_options o;
    struct image_ref *tags;
    const struct build_events *events;
    void *arg;
    char *dir;         /* the work directory */
    char *context_dir; /* NULL if the context is requested from the front end */
    struct sw_list questions;
    struct sw_list remotes;

    struct platform platform;             /* the target platform */
    Swarm__V1__ContainerConfig *run_base; /* decoded from o.host_config, or NULL */
    json_t *warnings;                     /* about o.host_config; reported by build_plan() */
    struct cache_from cache_from;
    int64_t epoch_s; /* SOURCE_DATE_EPOCH, or -1 */

    struct dockerfile file;
    enum dockerfile_age age;
    bool buildkit_rules;        /* false only in a classic build of a file that needs no BuildKit */
    struct instruction *labels; /* classic: o.labels as the last instructions of the target */
    size_t n_labels;
    struct stages stages;
    struct stage_work *works;      /* one per stage; NULL until the Dockerfile is parsed */
    bool named;                    /* the tags are applied and on disk */
    unsigned ids;                  /* last step ID assigned */
    unsigned steps_started, steps; /* instructions started, and their total */
    size_t metadata_bytes;         /* the sum of stage_work.metadata_bytes */
    struct build_step export;

    struct copy *context;            /* extraction of the context, while it runs */
    struct file_stream *file_stream; /* feeds a downloaded tarball to @context */
    unsigned waiting; /* pending pulls, tags and bulk jobs, which cannot be canceled */
    bool ended;       /* freed as soon as @waiting is 0 */
};

#define BUILD_LATER 1 /* an operation was started and will call stage_resume() */
#define BUILD_WAIT  2 /* blocked; retry in the next scheduler pass */
#define BUILD_MISS  3 /* the result of the step is not in the cache */

/* build.c */
/** build_begin_context() - start extracting the tarball that build_context() supplies. */
[[nodiscard]] int build_begin_context(struct build *b, struct sw_err *err);
/** builds_remove_dir() - remove @dir in the background. @dir is owned. */
void builds_remove_dir(const struct builds *all, char *dir);
/** build_fail() - free the build and report @err. @code is the failed command's exit code, or 0. */
void build_fail(struct build *b, const struct sw_err *err, int code);
/** build_done() - free the build and report the resulting image. */
void build_done(struct build *b, const char *image);
/** build_waited() - an operation counted in @b->waiting has completed.
 * Return: false if the build has ended, in which case @b must not be used. */
bool build_waited(struct build *b);

/* plan.c */
/** build_plan() - parse the Dockerfile and set up the stages. Return: 0; BUILD_WAIT; < 0. */
[[nodiscard]] int build_plan(struct build *b, struct sw_err *err);
/** build_add_stage() - schedule a stage that turned out to be needed. Return: BUILD_WAIT; < 0. */
[[nodiscard]] int build_add_stage(struct build *b, size_t stage, struct sw_err *err);

/* args.c: the build arguments that configure the builder itself */
/** build_arg() - the value of the build argument @name (borrowed), or NULL. */
const char *build_arg(const struct build *b, const char *name);
/** build_arg_is_true() - whether that value is "1" or "true", in any of Go's spellings. */
bool build_arg_is_true(const struct build *b, const char *name);
/** build_arg_is_proxy() - whether @pair ("NAME=value") sets HTTP_PROXY or a similar variable. */
bool build_arg_is_proxy(const char *pair);
/** build_apply_args() - apply SOURCE_DATE_EPOCH and BUILDKIT_*, once the stages are planned.
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int build_apply_args(struct build *b, struct sw_err *err);
/** build_warn_unused_args() - report the arguments that no ARG declares, as the classic builder
 * does. */
void build_warn_unused_args(const struct build *b);

/* cache_from.c */
/** cache_from_may_have() - false if it is known that no image has a layer for the current key. */
bool cache_from_may_have(const struct stage_work *w);
/** cache_from_take() - complete the current step with a layer of one of the images. @created_by is
 * the text of its history entry.
 * Return: BUILD_LATER; BUILD_WAIT; BUILD_MISS; < 0. */
[[nodiscard]] int cache_from_take(struct stage_work *w, const char *created_by, struct sw_err *err);

/* timestamps.c */
/** timestamps_are_clamped() - whether the layers of this stage get SOURCE_DATE_EPOCH as their
 * latest file time. */
bool timestamps_are_clamped(const struct stage_work *w);
/** timestamps_done() - @upper is borrowed; @err is NULL on success. */
typedef void timestamps_done(struct stage_work *w, const char *upper, const struct sw_err *err);
/** timestamps_clamp() - do that to the layer @upper (copied) on a worker thread. @done runs unless
 * the build ends first. */
void timestamps_clamp(struct stage_work *w, const char *upper, timestamps_done *done);

/* finish.c */
struct build_layer {
    const char *upper; /* the directory with the new layer; NULL if there is none */
    bool copy;         /* @upper is still needed, so it is copied instead of moved */
    /* If not NULL, the lowest @n_layers of this image replace the layers of the stage. */
    const char *image;
    size_t n_layers;
};
/** build_commit() - commit the stage's current configuration and @layer to the store.
 * Return: 0, and @done runs later with the stage as @arg; < 0. */
[[nodiscard]] int build_commit(struct stage_work *w, const struct build_layer *layer,
                               void (*done)(void *arg, const char *image, const struct sw_err *err),
                               struct sw_err *err);
/** build_finish() - the target stage is complete: schedule the commit and tagging of its image.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int build_finish(struct stage_work *w, struct sw_err *err);

/* squash.c */
/** squash_done() - @upper is the merged layer; borrowed. */
typedef void squash_done(struct stage_work *w, const char *upper, const struct sw_err *err);
/** squash_start() - merge the stage's own layers. Return: BUILD_LATER; < 0. */
[[nodiscard]] int squash_start(struct stage_work *w, squash_done *done, struct sw_err *err);

/* report.c: step events */
/** build_report_global_args() - report each ARG before the first FROM as a step. */
void build_report_global_args(struct build *b);
/** build_report_begin() - @in is the instruction as written, before expansion. */
void build_report_begin(struct stage_work *w, const struct instruction *in);
/** build_report_end() - @image is the stage's image so far, or NULL if unchanged. */
void build_report_end(struct stage_work *w, enum build_step_state state, const char *image);
/** build_report_export() - start the step "exporting to image" if @image is NULL, otherwise end
 * it. */
void build_report_export(struct build *b, const char *image);
/** stage_fail() - fail the current step and the build, which is freed. @code is the exit code of
 * the step's command, or 0. */
void stage_fail(struct stage_work *w, const struct sw_err *err, int code);

/* schedule.c */
void builds_schedule(void *all);
/** stage_resume() - the stage's operation has completed; schedule its next(). */
void stage_resume(struct stage_work *w);
/** build_key_in_progress() - whether another stage, in any build, is producing the same cache key.
 * Doing it twice would create two images, and later steps would find only one of them in the
 * cache. */
bool build_key_in_progress(const struct stage_work *w);
/** build_may_run() - whether fewer than runs_max commands are running. */
bool build_may_run(const struct builds *all);

/* ask.c */
/**
 * build_need() - request an item from the front end, unless it has been requested before
 * @paths: for BUILD_ASK_FILES; copied; may be NULL
 * @out:   valid until the build ends; its answer may be NULL
 *
 * Return: 0; BUILD_WAIT; < 0 if the front end reported an error.
 */
[[nodiscard]] int build_need(struct build *b, enum build_ask_kind kind, const char *name,
                             const struct sw_strs *paths, const struct question **out,
                             struct sw_err *err);
void questions_fini(struct build *b);

/* origin.c */
/** origins_begin() - list the inputs of the current step. */
void origins_begin(struct stage_work *w);
/** origins_find() - make those inputs available. Return: 0; BUILD_WAIT; BUILD_LATER; < 0. */
[[nodiscard]] int origins_find(struct stage_work *w, struct sw_err *err);
/** origin_of() - look up an input by its --from value; NULL means the build context. */
const struct origin *origin_of(const struct stage_work *w, const char *name);
void origins_fini(struct stage_work *w);

/* remote.c: ADD from a URL, and remote contexts */
/** remotes_find() - download the current step's remote sources. Return: 0; BUILD_WAIT; < 0. */
[[nodiscard]] int remotes_find(struct stage_work *w, struct sw_err *err);
/** remotes_add() - fill @out for copy_step_options.remotes. */
void remotes_add(const struct stage_work *w, struct sw_strs *out);
void remotes_fini(struct build *b);
/** remote_context() - download the context if it is remote. Return: 0; BUILD_WAIT; < 0. */
[[nodiscard]] int remote_context(struct build *b, struct sw_err *err);

/* steps.c */
[[nodiscard]] int step_begin_stage(struct stage_work *w, struct sw_err *err); /* the first next() */
[[nodiscard]] int step_next(struct stage_work *w, struct sw_err *err); /* the next instruction */
/** step_end_metadata() - complete a metadata instruction that has added no layer. A next(). */
[[nodiscard]] int step_end_metadata(struct stage_work *w, struct sw_err *err);
/** step_is_metadata() - true for every instruction but ADD, COPY and RUN. */
bool step_is_metadata(const struct stage_work *w);
/** step_complete() - complete the current step with @state, and continue the stage from @image. */
[[nodiscard]] int step_complete(struct stage_work *w, const char *image,
                                enum build_step_state state, struct sw_err *err);
/** step_complete_and_resume() - step_complete() followed by stage_resume(), for use in a
 * callback. */
void step_complete_and_resume(struct stage_work *w, const char *image, enum build_step_state state);
/** step_add_layer_history() - record in the history that the current step adds a layer.
 * @created_by is not used for a metadata instruction, which already has its entry.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int step_add_layer_history(struct stage_work *w, const char *created_by,
                                         struct sw_err *err);
/** build_add_history() - append a history entry. @files: the step creates a layer. */
[[nodiscard]] int build_add_history(struct stage_work *w, const char *created_by, bool files,
                                    struct sw_err *err);
/** build_variables() - append the stage's variables as "NAME=value". A later entry overrides an
 * earlier one. */
void build_variables(const struct stage_work *w, struct sw_strs *out);

/* base.c: FROM */
/** base_begin() - execute FROM. Return: 0; BUILD_WAIT; BUILD_LATER; < 0. */
[[nodiscard]] int base_begin(struct stage_work *w, struct sw_err *err);
/** build_find_image() - resolve @name to an image ID. The image is pulled if it is missing, if it
 * is not for @platform, or if @newest is set. With a NULL @platform any local image will do.
 * Return: as base_begin(). */
[[nodiscard]] int build_find_image(struct stage_work *w, const char *name,
                                   const struct platform *platform, bool newest,
                                   char id[IMAGE_DIGEST_LEN + 1], struct sw_err *err);
/** build_asked_platform() - the target platform if the client specified one, otherwise NULL. */
const struct platform *build_asked_platform(const struct build *b);
/** build_set_platform() - write @p into the configuration document @image.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int build_set_platform(json_t *image, const struct platform *p);
/** build_layers() - the array of diff IDs in the configuration document @image; borrowed. */
json_t *build_layers(const json_t *image);
/** stage_config() - the string @key of the stage's "config" object (borrowed), or "". */
const char *stage_config(const struct stage_work *w, const char *key);
/** build_document() - load an image's configuration as the start of a new one. Release @out with
 * json_decref(). */
[[nodiscard]] int build_document(const struct builds *all, const char *id, json_t **out,
                                 struct sw_err *err);
void stage_work_fini(struct stage_work *w);

/** build_cached_image() - the cached image for the current key; NULL if there is none or caching is
 * off. */
const struct image *build_cached_image(const struct stage_work *w);

/* files.c: ADD, COPY and RUN; for any other instruction, creation of the working directory.
 * Return: 0 if the step is done; BUILD_WAIT; BUILD_LATER; < 0. */
[[nodiscard]] int files_begin(struct stage_work *w, struct sw_err *err);
void files_cancel(struct stage_work *w);

/* run_spec.c: RUN */
/** run_command() - set w->command and add it to the cache key. Return: 0; < 0. */
[[nodiscard]] int run_command(struct stage_work *w, struct sw_err *err);
/** run_command_text() - the command's arguments joined by spaces.
 * Return: a string for sw_free(). */
char *run_command_text(const struct stage_work *w);
/** run_spec() - build the container configuration and fill w->files. Release @out with pb_free().
 * Return: 0; BUILD_WAIT; < 0. */
[[nodiscard]] int run_spec(struct stage_work *w, Swarm__V1__ContainerConfig **out,
                           struct sw_err *err);

/* caches.c */
enum cache_sharing { CACHE_SHARED, CACHE_PRIVATE, CACHE_LOCKED };
/**
 * cache_take() - acquire the directory of a RUN --mount=type=cache until the command ends
 * @id:   the cache's ID; all builds that use it see the same files
 * @how:  the "sharing=" mode. If the directory cannot be shared, CACHE_LOCKED waits and the other
 *        modes get another directory.
 * @path: returned, sw_free(); the directory may not exist yet
 *
 * Return: 0; BUILD_WAIT if it is locked, after which the caller must call caches_release() and
 * retry.
 */
[[nodiscard]] int cache_take(struct stage_work *w, const char *id, enum cache_sharing how,
                             char **path);
void caches_release(struct stage_work *w);
/** cache_is_taken() - whether a command is using the directory @name in builds.caches. */
bool cache_is_taken(const struct builds *all, const char *name);

/* usage.c: accounting and eviction of the build cache */
struct usage *usage_new(struct builds *all);
void usage_free(struct usage *u);
/** usage_note() - record a use. @key is a step's cache key, or "/NAME" for a cache mount. @text is
 * the instruction. */
void usage_note(struct usage *u, const char *key, const char *text);
/** usage_limit() - evict the least recently used entries if the cache is too large. With @freed,
 * check even if nothing has been used since the last check. */
void usage_limit(struct usage *u, bool freed);

/* journal.c: the usage journal. These functions block. */
struct use { /* the merged uses of one key */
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
[[nodiscard]] int journal_add(const char *path, const struct uses *v, struct sw_err *err);
/** journal_read() - read the journal, with one entry per key. @out must be zeroed, and needs
 * uses_fini() even after a failure. @len is set to the file's size.
 * Return: 0; -errno. */
[[nodiscard]] int journal_read(const char *path, struct uses *out, size_t *len, struct sw_err *err);
/** journal_write() - replace the journal with @v. Return: 0; -errno. */
[[nodiscard]] int journal_write(const char *path, const struct uses *v, struct sw_err *err);
/** uses_add() - append a deep copy of @one. Return: 0; -ENOMEM. */
[[nodiscard]] int uses_add(struct uses *u, const struct use *one);
void uses_fini(struct uses *u);

/* cache_key.c */
void cache_key_begin(char key[BUILD_KEY_CHARS + 1], const char *what);
void cache_key_add(char key[BUILD_KEY_CHARS + 1], const char *what);

/* run_mounts.c */
/** run_mounts_sources() - append the paths that the command bind-mounts from @from to @out. @from
 * is "" for the build context.
 * Return: 0; < 0. */
[[nodiscard]] int run_mounts_sources(const struct stage_work *w, const char *from,
                                     struct sw_strs *out, struct sw_err *err);
/** run_mounts() - add the step's mounts to @c and to w->files.
 * Return: 0; BUILD_WAIT, after which it is called again from the start; < 0. */
[[nodiscard]] int run_mounts(struct stage_work *w, Swarm__V1__ContainerSpec *c, struct sw_err *err);
/** run_mounts_keep_stubs() - whether the mount points stay in the layer, as in Docker 20.10. */
bool run_mounts_keep_stubs(const struct build *b);
/** run_mounts_tidy() - remove the empty mount points from the layer @upper. */
void run_mounts_tidy(const struct stage_work *w, const char *upper);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * build.h - the build engine: builds images from Dockerfiles.
 *
 * The engine is independent of any protocol. The front end that starts a build supplies the
 * context, answers the engine's requests, and translates its events for the client. Everything runs
 * on the loop thread. */
#ifndef SWARM_AGENT_BUILD_BUILD_H
#define SWARM_AGENT_BUILD_BUILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/err.h"
#include "common/base/list.h"
#include "common/base/strs.h"
#include "swarm/v1/container.pb-c.h"

struct ctr_table;
struct builds; /* opaque; one per node */
struct build;  /* opaque; one build */
struct image_ref;
struct image_store;
struct registry_settings;
struct standalone_table;
struct uv_loop_s;

struct builds_options {
    struct uv_loop_s *loop; /* pointers are borrowed, except @dir */
    struct image_store *images;
    struct ctr_table *ctr_table;
    struct standalone_table *standalone_table; /* takes over the containers that are kept */
    const char *dir;                           /* for work directories and cache mounts; copied */
    uint64_t keep_bytes; /* size limit of the build cache; 0: a tenth of the file system */
    /** fetch_image() - pull an image. @auth is an X-Registry-Auth value or NULL. With @newest the
     * image must come from its registry, not from another node. @done runs once, never from within
     * the call; its @err has code 0 on success.
     * Return: 0; < 0, in which case @done does not run. */
    int (*fetch_image)(void *arg, const char *reference, const char *auth, bool newest,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg,
                       struct sw_err *err);
    /** decode_host_config() - turn build_options.host_config into the configuration that each RUN
     * container starts from. It may modify @host_config, and appends strings to @warnings. Release
     * @out with pb_free().
     * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED; -ENOMEM. */
    int (*decode_host_config)(void *arg, json_t *host_config, json_t *warnings,
                              Swarm__V1__ContainerConfig **out, struct sw_err *err);
    /** named() - a build has finished and its image has the fully qualified tag @name, possibly
     * since an earlier build. May be NULL. */
    void (*named)(void *arg, const char *name);
    void *arg;
    const struct registry_settings *registry; /* for ADD from a URL; borrowed */
};
/** builds_new() - also removes the work directories of earlier runs. */
struct builds *builds_new(const struct builds_options *o);
void builds_free(struct builds *all); /* cancels running builds without events */

/* A build cache entry: the result of a step, or the directory of a RUN --mount=type=cache. */
struct build_record {
    const char *id;          /* unique; starts with hex digits */
    const char *type;        /* "regular", "exec.cachemount" */
    const char *description; /* the instruction */
    uint64_t bytes;
    int64_t created_ns, used_ns;
    uint64_t uses;
    bool in_use; /* by a build or a container */
    bool shared; /* a tagged image has the same layers, so the entry uses no extra space */
};
/** build_records() - receives all entries for builds_usage(), or the removed ones for
 * builds_prune(). @v is valid only during the callback. It runs once, on the loop, never from
 * within the requesting call, and not after builds_free(). */
typedef void build_records(void *arg, const struct build_record *v, size_t n);

/** builds_usage() - list the build cache. Return: 0, and @done runs later; -EAGAIN. */
[[nodiscard]] int builds_usage(struct builds *all, build_records *done, void *arg,
                               struct sw_err *err);

struct build_prune {
    /** spare() - return true to keep an entry. It is called for unused entries, least recently used
     * first. NULL keeps none. */
    bool (*spare)(void *arg, const struct build_record *r);
    /* When to stop; 0 means "not set". If none is set, everything is removed. */
    uint64_t reserved_bytes; /* this much of the cache may always stay */
    uint64_t max_used_bytes; /* the cache is no larger than this */
    uint64_t min_free_bytes; /* the file system has this much free space */
    uint64_t other_bytes;    /* the size of a cache of the caller's, which counts towards these */
    bool *unfinished;        /* set before done() if that cache must go too; may be NULL */
    build_records *done;     /* may be NULL */
    void *arg;
};
/** builds_prune() - remove cache entries. @what is copied.
 * Return: 0, and done() runs later; -EAGAIN. */
[[nodiscard]] int builds_prune(struct builds *all, const struct build_prune *what,
                               struct sw_err *err);

/** builds_use() - whether a build or a hold is using the files of the image @id. */
bool builds_use(const struct builds *all, const char *id);

/* Protects a build's result from pruning while its files are read after the build has ended. */
struct build_hold {
    struct sw_list link;
    struct builds *all; /* NULL if nothing is held */
    const char *image;
};
/** build_hold_begin() - @image is a borrowed image ID. End the hold before builds_free(). */
void build_hold_begin(struct build_hold *h, struct builds *all, const char *image);
void build_hold_end(struct build_hold *h); /* accepts a zeroed hold */

/* Which containers of RUN remain afterwards, as stopped standalone containers. */
enum build_keep { BUILD_KEEP_NONE, BUILD_KEEP_FAILED, BUILD_KEEP_ALL };

struct build_options {      /* all copied */
    const char *dockerfile; /* path within the context; NULL: "Dockerfile" */
    const char *text;       /* the Dockerfile's content; NULL: read it from the context */
    size_t text_len;
    /* URL of the context (a git repository, tarball or Dockerfile); NULL if the client supplies
     * it */
    const char *remote;
    const char *target;    /* NULL: the last stage */
    const char *platform;  /* of the image, such as "linux/arm64"; NULL: not specified */
    struct sw_strs args;   /* "NAME=value" */
    struct sw_strs labels; /* "name=value", added to the image */
    /** contexts - named contexts, which override stages and images of the same name: "name=image",
     * or "name=" for a directory that is requested with BUILD_ASK_FILES. */
    struct sw_strs contexts;
    bool ask_for_files; /* use BUILD_ASK_FILES instead of a tarball from build_context() */
    /* drop the Dockerfile and .dockerignore from the context if .dockerignore lists them */
    bool drop_ignored;
    bool pull; /* pull base images even if they exist locally */

    bool no_cache;
    struct sw_strs no_cache_stages; /* no_cache for the stages with these names only */
    struct sw_strs cache_from;      /* images whose layers may be reused */

    json_t *host_config;  /* limits and network of RUN, as Docker's HostConfig; may be NULL */
    const char *hostname; /* of RUN; NULL: the container's ID */
    enum build_keep keep;

    bool classic;        /* follow Docker's classic builder where it differs from BuildKit */
    bool serial;         /* build the stages one at a time, in file order */
    bool image_per_step; /* store an image after metadata instructions too */

    const struct image_ref *tags;
    size_t n_tags;
    bool squash;             /* merge the layers of the last stage into one */
    bool no_image;           /* no image is exported; the result is kept only as a cache entry */
    bool inline_cache;       /* the image can be used in @cache_from; implied by @classic */
    const char *epoch;       /* overrides the argument SOURCE_DATE_EPOCH; may be NULL */
    bool rewrite_timestamps; /* no file in a new layer is newer than SOURCE_DATE_EPOCH */
};
/** build_options_fini() - release the lists and @o->host_config, but no string. */
void build_options_fini(struct build_options *o);

enum build_step_state {
    STEP_STARTED,
    STEP_RUNNING, /* RUN: its container has been created */
    STEP_CACHED,  /* like STEP_DONE, but the result came from the cache */
    STEP_DONE,
    STEP_FAILED,
};

/* The bytes of an error message that the command of a failed RUN and its cause may take together. */
constexpr int BUILD_COMMAND_SHOWN = 400;

struct build_step {    /* all borrowed */
    unsigned id;       /* from 1, in the order in which steps are first reported */
    const char *stage; /* its name; "stage-0" if unnamed; "" in a single-stage build */
    /* position among the stage's steps that create files, with FROM as 1; 0 for other steps */
    unsigned number, steps;
    unsigned at, all;        /* position among all instructions; 0 for "exporting to image" */
    const char *text;        /* the instruction on one line, or a description */
    unsigned line, end_line; /* lines in the Dockerfile; 0 if none */
    const char *image;       /* on completion: the resulting image ID; NULL if unchanged */
    size_t triggers;         /* on completion of FROM: the number of ONBUILD triggers that follow */
    const char *container;   /* STEP_RUNNING: the container's ID */
    bool kept;               /* on completion or failure of RUN: its container remains */
    const struct sw_err *err; /* STEP_FAILED */
    const char *command;      /* STEP_FAILED: the command that exited with @code, or NULL */
    int code;
    const char
        *cause; /* with @command: what to append to the code, such as " (out of memory)", or "" */
};

/* Requests from the engine to the front end. */
enum build_ask_kind {
    BUILD_ASK_LOGIN, /* @name is an image. Answer: X-Registry-Auth, or none for anonymous access. */
    /* @name is "context", or "context:NAME" for one of build_options.contexts. Answer: the path of
     * a directory that stays unchanged until the build ends. */
    BUILD_ASK_FILES,
    /* @name is the secret's ID. Answer: its content, or none if the client does not have it. */
    BUILD_ASK_SECRET,
    /* @name is the agent's ID, such as "default". Answer: the path of a Unix socket, or none. */
    BUILD_ASK_SSH,
};
struct build_ask { /* valid until it is answered or the build ends */
    enum build_ask_kind kind;
    const char *name;
    struct sw_strs paths; /* BUILD_ASK_FILES: the COPY sources that are needed; empty: all */
};

struct build_events {
    void (*step)(void *arg, const struct build_step *s, enum build_step_state state);
    /** output() - output of the command of the step with ID @step. @stream is 1 or 2; @p is
     * borrowed. */
    void (*output)(void *arg, unsigned step, int stream, const void *p, size_t len);
    /** warning() - @line is set for a build check, and is 0 for any other warning. */
    void (*warning)(void *arg, const char *text, unsigned line);
    /** source() - the build uses the image @name, whose manifest has this @digest. Both are NULL for
     * a download without a checksum. The callback may be NULL. */
    void (*source)(void *arg, const char *name, const char *digest);
    /** base() - before a success: the manifest of the image that the result begins with; "" for scratch.
     * The callback may be NULL. */
    void (*base)(void *arg, const char *digest);
    void (*drained)(void *arg); /* build_context() may continue; NULL if it is never used */
    /** ask() - call build_answer(), now or later. If NULL, every request is answered with
     * "none". */
    void (*ask)(void *arg, struct build_ask *ask);
    /** done() - the last event. It runs once, never from within a call into this module. @image is
     * the image ID, or NULL if @err is set. @code is the exit code of the failed command, or 0. */
    void (*done)(void *arg, const char *image, const struct sw_err *err, int code);
};

/** build_start() - @out is valid until done() or build_cancel(). @events must be static.
 * Return: 0; SW_E_INVALID or SW_E_UNSUPPORTED if an option is rejected; -errno. */
[[nodiscard]] int build_start(struct build **out, struct builds *all, const struct build_options *o,
                              const struct build_events *events, void *arg, struct sw_err *err);

#define BUILD_CONTEXT_HIGH ((size_t)512 << 10)
/** build_context() - supply the next part of the context tarball (copied).
 * Return: the bytes queued. Above BUILD_CONTEXT_HIGH, wait for drained(). */
size_t build_context(struct build *b, const void *p, size_t len);
void build_context_end(struct build *b);
/** build_answer() - answer a request; @p is copied. If both @p and @err are NULL, the item does not
 * exist. With @err, the step that needs the item fails. */
void build_answer(struct build *b, struct build_ask *ask, const void *p, size_t len,
                  const struct sw_err *err);
/** build_pause() - pause or resume the output of running commands. */
void build_pause(struct build *b, bool pause);
/** build_cancel() - stop all running steps and free the build. No further event is delivered. */
void build_cancel(struct build *b);

#endif

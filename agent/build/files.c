/* SPDX-License-Identifier: Apache-2.0
 * files.c - the steps that create files: RUN, ADD, COPY and WORKDIR.
 *
 * The result of each is stored under the step's cache key, where later builds find it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/build/copy/copy_step.h"
#include "agent/build/priv.h"
#include "agent/build/run.h"
#include "agent/container/commit.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

void files_cancel(struct stage_work *w)
{
    if (w->copy_step != NULL)
        copy_step_cancel(w->copy_step);
    if (w->commit != NULL) /* first, since it reads the container's files */
        commit_cancel(w->commit);
    if (w->run != NULL)
        run_end(w->run);
    w->copy_step = NULL;
    w->run = NULL;
    w->commit = NULL;
}

/* Whether this stage may use the build cache. */
static bool uses_cache(const struct stage_work *w)
{
    const struct build_options *o = &w->b->o;

    for (size_t i = 0; i < o->no_cache_stages.n; i++) {
        if (strcasecmp(o->no_cache_stages.v[i], w->name) == 0)
            return false;
    }
    return !o->no_cache;
}

const struct image *build_cached_image(const struct stage_work *w)
{
    return uses_cache(w) ? image_by_step(w->b->all->o.images, w->key) : NULL;
}

/* The history entry of the current step. Return: a string for sw_free(). */
static char *created_by(const struct stage_work *w)
{
    SW_CLEANUP(sw_free_ptr) char *command = NULL;

    if (w->in.kind != INSTRUCTION_RUN)
        return sw_strdup(w->in.text);
    command = run_command_text(w);
    return sw_asprintf("RUN %s", command);
}

/* Return: 0 on a cache hit; BUILD_LATER if a layer of another image is being reused; BUILD_WAIT if
 * another stage is building the same step; BUILD_MISS if the step must be executed; < 0. */
static int try_cache(struct stage_work *w, struct sw_err *err)
{
    const struct image *img = build_cached_image(w);
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (img != NULL)
        return step_complete(w, img->id, STEP_CACHED, err);
    if (!uses_cache(w))
        return BUILD_MISS;
    if (build_key_in_progress(w))
        return BUILD_WAIT;
    if (!cache_from_may_have(w))
        return BUILD_MISS;
    text = created_by(w);
    return cache_from_take(w, text, err);
}

/* ---- the container of RUN afterwards --------------------------------------------------------- */

/* Mounts and here-documents exist only during the build, so a container with them is not kept. */
static bool keeps_container(const struct stage_work *w, bool failed)
{
    return w->run != NULL && w->in.flags.n == 0 && w->in.n_docs == 0 &&
           w->b->o.keep >= (failed ? BUILD_KEEP_FAILED : BUILD_KEEP_ALL);
}

static void on_settled(const struct sw_err *err, void *arg)
{
    (void)arg;
    if (err != NULL)
        log_warn("cannot store the image of a kept build container error=%s", err->msg);
}

static void end_run(struct stage_work *w, bool failed)
{
    w->report.kept = keeps_container(w, failed) && run_keep(w->run, w->b->all->o.standalone_table);
    /* The images of steps are normally written when the build succeeds, but a kept container needs
     * its image after a crash of swarmd in any case. */
    if (w->report.kept)
        (void)image_settle(w->b->all->o.images, on_settled, NULL);
    else if (w->run != NULL)
        run_end(w->run);
    w->run = NULL;
}

/* ---- committing the result ------------------------------------------------------------------- */

static void on_kept(void *arg, const char *image, const struct sw_err *err)
{
    struct stage_work *w = arg;

    w->commit = NULL;
    end_run(w, false);
    caches_release(w);
    if (err != NULL)
        stage_fail(w, err, 0);
    else
        step_complete_and_resume(w, image, STEP_DONE);
}

static void commit_files(struct stage_work *w, const char *upper, const struct sw_err *err)
{
    const struct build_layer layer = { .upper = upper, .copy = keeps_container(w, false) };
    struct sw_err failed;

    if (err != NULL)
        stage_fail(w, err, 0);
    else if (build_commit(w, &layer, on_kept, &failed) < 0)
        stage_fail(w, &failed, 0);
}

/* @upper is owned. */
static void keep_files(struct stage_work *w, char *upper)
{
    SW_CLEANUP(sw_free_ptr) char *text = created_by(w);
    struct sw_err err;
    int r = step_add_layer_history(w, text, &err);

    if (r < 0 || !timestamps_are_clamped(w))
        commit_files(w, upper, r < 0 ? &err : NULL);
    else
        timestamps_clamp(w, upper, commit_files);
    sw_free(upper);
}

/* ---- RUN ------------------------------------------------------------------------------------- */

static void on_started(void *arg, const char *id)
{
    struct stage_work *w = arg;

    w->report.container = id;
    w->b->events->step(w->b->arg, &w->report, STEP_RUNNING);
    w->report.container = NULL;
}

static void on_output(void *arg, int stream, const void *p, size_t len)
{
    const struct stage_work *w = arg;

    w->b->events->output(w->b->arg, w->report.id, stream, p, len);
}

/* The exit code does not show it: if the OOM killer picks a child, the command may exit with any code. */
static const char *cause_of_failure(const struct stage_work *w)
{
    const struct sw_list *builds = &w->b->all->list;

    if (!run_has_oom_kill(w->run))
        return "";
    if (builds->next == builds->prev)
        return " (out of memory)";
    return " (out of memory while other builds were running; COMPOSE_PARALLEL_LIMIT=1 builds a "
           "project's images one at a time)";
}

static void on_ran(void *arg, int code, const struct sw_err *err)
{
    struct stage_work *w = arg;
    SW_CLEANUP(sw_free_ptr) char *command = run_command_text(w);
    struct sw_err failed;

    if (err != NULL) {
        stage_fail(w, err, 0);
    } else if (code != 0) {
        const char *cause = cause_of_failure(w);

        (void)sw_err_set(&failed, SW_E_INTERNAL,
                         "The command '%.*s' returned a non-zero code: %d%s",
                         BUILD_COMMAND_SHOWN - (int)strlen(cause), command, code, cause);
        w->report.cause = cause;
        end_run(w, true);
        stage_fail(w, &failed, code);
    } else {
        char *layer = run_layer(w->run);

        run_mounts_tidy(w, layer);
        keep_files(w, layer);
    }
}

static int begin_run(struct stage_work *w, struct sw_err *err)
{
    static const struct run_events events = { on_started, on_output, on_ran };
    struct run_options o = { .loop = w->b->all->o.loop,
                             .ctr_table = w->b->all->o.ctr_table,
                             .files = &w->files,
                             .all = &w->b->all->runs };
    int r = run_spec(w, &o.spec, err);

    if (r == 0)
        run_start(&w->run, &o, &events, w);
    return r;
}

static int take_or_run(struct stage_work *w, struct sw_err *err)
{
    int r = try_cache(w, err);

    if (r == BUILD_MISS && !build_may_run(w->b->all))
        r = BUILD_WAIT;
    w->next = r == BUILD_WAIT ? take_or_run : step_next;
    if (r != BUILD_MISS)
        return r;
    r = begin_run(w, err);
    if (r == BUILD_WAIT) { /* release locks while waiting for a cache mount or the client */
        caches_release(w);
        w->next = take_or_run;
    }
    w->making = r == 0;
    return r == 0 ? BUILD_LATER : r;
}

/* ---- ADD, COPY, WORKDIR ---------------------------------------------------------------------- */

static int begin_copy(struct stage_work *w, struct sw_err *err);

/* Uses the cached result, waits for an identical step elsewhere, or else starts the copy. */
static int take_or_copy(struct stage_work *w, struct sw_err *err)
{
    int r = try_cache(w, err);

    w->next = r == BUILD_WAIT ? take_or_copy : step_next;
    if (r != BUILD_MISS)
        return r;
    memcpy(w->key, w->before, sizeof(w->key));
    return begin_copy(w, err);
}

static bool on_found(void *arg, const char *sum)
{
    struct stage_work *w = arg;

    memcpy(w->before, w->key, sizeof(w->key));
    cache_key_add(w->key, sum);
    if (!uses_cache(w) ||
        (build_cached_image(w) == NULL && !build_key_in_progress(w) && !cache_from_may_have(w))) {
        w->making = true;
        return true;
    }
    w->copy_step = NULL;
    w->next = take_or_copy;
    stage_resume(w);
    return false;
}

static void on_copied(void *arg, bool changed, const struct sw_err *err)
{
    struct stage_work *w = arg;

    w->copy_step = NULL;
    if (err != NULL) {
        stage_fail(w, err, 0);
    } else if (!changed && step_is_metadata(w)) {
        w->making = false;
        w->next = step_end_metadata;
        stage_resume(w);
    } else {
        keep_files(w, sw_asprintf("%s/%u/upper", w->b->dir, w->report.id));
    }
}

static int digest_mounts(struct stage_work *w, struct sw_err *err);

/* The digest of the context files that a RUN bind-mounts is part of its cache key, as for COPY. */
static bool on_mounts_found(void *arg, const char *sum)
{
    struct stage_work *w = arg;

    w->copy_step = NULL;
    cache_key_add(w->key, sum);
    w->next = digest_mounts;
    stage_resume(w);
    return false; /* nothing is to be copied */
}

static int digest_folder(struct stage_work *w, const struct origin *from, struct instruction *in)
{
    static const struct copy_step_events events = { on_mounts_found, on_copied };
    const struct copy_step_options o = { .loop = w->b->all->o.loop,
                                         .unpackers = image_unpackers(w->b->all->o.images),
                                         .dir = w->b->dir,
                                         .context = from->folder,
                                         .in = in,
                                         .workdir = "/" };

    sw_strs_add(&in->args, "/");
    w->copy_step = copy_step_start(&o, &events, w);
    return BUILD_LATER;
}

/* Adds the digest of each mounted client directory to the cache key, then runs the command. */
static int digest_mounts(struct stage_work *w, struct sw_err *err)
{
    while (w->summed < w->n_origins) {
        const struct origin *from = &w->origins[w->summed++];
        SW_CLEANUP(instruction_fini)
        struct instruction in = { .kind = INSTRUCTION_COPY,
                                  .text = sw_strdup(w->in.text),
                                  .word = sw_strdup(w->in.word) };
        int r = from->folder != NULL ? run_mounts_sources(w, from->name, &in.args, err) : 0;

        if (r < 0)
            return r;
        if (in.args.n > 0)
            return digest_folder(w, from, &in);
    }
    return take_or_run(w, err);
}

/* Sets the source of the copy: a directory, or the layers of an image or stage. */
static int find_origin(struct stage_work *w, struct copy_step_options *o,
                       struct image_config **from, struct sw_err *err)
{
    const struct origin *origin = origin_of(w, instruction_flag(&w->in, "from"));
    int r;

    if (origin == NULL || origin->folder != NULL || origin->image[0] == '\0') {
        o->context = origin != NULL ? origin->folder : NULL;
        return 0;
    }
    r = image_resolve(w->b->all->o.images, origin->image, from, err);
    if (r == 0) {
        o->from = (const char *const *)(*from)->lower;
        o->n_from = (*from)->n_lower;
    }
    return r;
}

/* BuildKit gives a new working directory to the current USER, and the classic builder to root. */
static const char *workdir_owner(const struct stage_work *w)
{
    return w->b->buildkit_rules ? stage_config(w, "User") : "";
}

static int begin_copy(struct stage_work *w, struct sw_err *err)
{
    static const struct copy_step_events events = { on_found, on_copied };
    const char *workdir = stage_config(w, "WorkingDir");
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%u", w->b->dir, w->report.id);
    SW_CLEANUP(sw_strs_fini) struct sw_strs remotes = { 0 };
    struct image_config *base = NULL;
    struct image_config *from = NULL;
    struct copy_step_options o = { .loop = w->b->all->o.loop,
                                   .unpackers = image_unpackers(w->b->all->o.images),
                                   .dir = dir,
                                   .remotes = &remotes,
                                   .in = &w->in,
                                   .workdir = *workdir != '\0' ? workdir : "/",
                                   .workdir_owner = workdir_owner(w),
                                   .buildkit_rules = w->b->buildkit_rules };
    int r = find_origin(w, &o, &from, err);

    remotes_add(w, &remotes);
    if (r == 0 && w->base[0] != '\0')
        r = image_resolve(w->b->all->o.images, w->base, &base, err);
    if (r == 0 && base != NULL) {
        o.lower = (const char *const *)base->lower;
        o.n_lower = base->n_lower;
    }
    if (r == 0)
        w->copy_step = copy_step_start(&o, &events, w);
    image_config_free(base);
    image_config_free(from);
    w->making = step_is_metadata(w); /* a COPY's key is known only in on_found() */
    return r < 0 ? r : BUILD_LATER;
}

int files_begin(struct stage_work *w, struct sw_err *err)
{
    int r;

    if (w->in.kind == INSTRUCTION_RUN) {
        r = run_command(w, err);
        for (size_t i = 0; r == 0 && i < w->n_origins; i++)
            cache_key_add(w->key, w->origins[i].image);
        w->summed = 0;
        w->workdir_exists = false;
        return r == 0 ? digest_mounts(w, err) : r;
    }
    if (!step_is_metadata(w)) {
        const char *chown = instruction_flag(&w->in, "chown");

        if (w->b->buildkit_rules && chown != NULL && strchr(chown, ':') == NULL)
            cache_key_add(w->key, "primary group");
        return begin_copy(w, err); /* its cache key is completed in on_found() */
    }
    if (*workdir_owner(w) != '\0')
        cache_key_add(w->key, workdir_owner(w));
    w->workdir_exists = true;
    memcpy(w->before, w->key, sizeof(w->key));
    return take_or_copy(w, err);
}

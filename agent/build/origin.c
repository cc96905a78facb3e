/* SPDX-License-Identifier: Apache-2.0
 * origin.c - the inputs of a step besides its own image: the build context, a named context,
 * another stage, or an image. All of them are made available before the step starts. */
#include <errno.h>
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/dockerfile/paths.h"

void origins_fini(struct stage_work *w)
{
    for (size_t i = 0; i < w->n_origins; i++) {
        sw_free(w->origins[i].name);
        sw_free(w->origins[i].folder);
    }
    sw_free(w->origins);
    w->origins = NULL;
    w->n_origins = 0;
}

const struct origin *origin_of(const struct stage_work *w, const char *name)
{
    for (size_t i = 0; i < w->n_origins; i++) {
        if (strcmp(w->origins[i].name, name != NULL ? name : "") == 0)
            return &w->origins[i];
    }
    return NULL;
}

/* ---- listing the inputs of a step ------------------------------------------------------------ */

static void add(struct stage_work *w, const char *name)
{
    if (origin_of(w, name) != NULL)
        return;
    sw_array_grow(w->origins, w->n_origins, 1);
    w->origins[w->n_origins++] = (struct origin){ .name = sw_strdup(name) };
}

static void add_of_mount(struct stage_work *w, const char *flag)
{
    SW_CLEANUP(sw_free_ptr) char *type = mount_option(flag, "type");
    SW_CLEANUP(sw_free_ptr) char *from = mount_option(flag, "from");

    if (from != NULL || type == NULL || strcmp(type, "bind") == 0)
        add(w, from != NULL ? from : "");
}

/* "COPY <<EOF /x" needs no context, so it should not cause a transfer from the client. */
static bool reads_context(const struct stage_work *w)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    bool all = false;

    instruction_paths(&w->in, NULL, "", &paths, &all);
    return all || paths.n > 0 || w->b->context_dir != NULL;
}

void origins_begin(struct stage_work *w)
{
    const struct instruction *in = &w->in;
    const char *from = instruction_flag(in, "from");

    origins_fini(w);
    if ((in->kind == INSTRUCTION_COPY || in->kind == INSTRUCTION_ADD) &&
        (from != NULL || reads_context(w)))
        add(w, from != NULL ? from : "");
    for (size_t i = 0; in->kind == INSTRUCTION_RUN && i < in->flags.n; i++) {
        if (strncmp(in->flags.v[i], "--mount=", 8) == 0)
            add_of_mount(w, in->flags.v[i]);
    }
}

/* ---- locating the inputs --------------------------------------------------------------------- */

/* Requests the paths that the whole Dockerfile needs in one transfer. An ONBUILD trigger is not
 * part of the Dockerfile, so it requests its own paths. */
static int ask_for(struct stage_work *w, const char *name, struct origin *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *what = sw_asprintf("context%s%s", *name != '\0' ? ":" : "", name);
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    const struct question *q = NULL;
    bool all = false;
    int r;

    if (w->at <= w->n_triggers)
        instruction_paths(&w->in, NULL, name, &paths, &all);
    else
        (void)stages_paths(&w->b->file, &w->b->stages, name, &paths);
    if (all)
        sw_strs_fini(&paths);
    r = build_need(w->b, BUILD_ASK_FILES, what, &paths, &q, err);
    if (r != 0)
        return r;
    if (q->answer == NULL)
        return sw_err_set(err, SW_E_INVALID, "the client sent no files for %s", what);
    o->folder = sw_strdup(q->answer);
    return 0;
}

static int find(struct stage_work *w, struct origin *o, struct sw_err *err)
{
    struct build *b = w->b;
    const size_t stage = stages_find(&b->stages, w->stage, o->name);
    const char *named = stage == STAGE_NONE ? stages_context(&b->stages, o->name) : NULL;

    if (*o->name == '\0' && b->context_dir != NULL) {
        o->folder = sw_strdup(b->context_dir);
        return 0;
    }
    if (*o->name == '\0' || (named != NULL && *named == '\0'))
        return ask_for(w, o->name, o, err);
    if (named != NULL)
        return build_find_image(w, named, build_asked_platform(b), false, o->image, err);
    if (stage == STAGE_NONE)
        return build_find_image(w, o->name, build_asked_platform(b), false, o->image, err);
    if (!b->stages.v[stage].needed)
        return build_add_stage(b, stage, err);
    if (b->works[stage].state != WORK_DONE)
        return BUILD_WAIT;
    memcpy(o->image, b->works[stage].base, sizeof(o->image));
    return 0;
}

int origins_find(struct stage_work *w, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < w->n_origins; i++) {
        r = w->origins[i].found ? 0 : find(w, &w->origins[i], err);
        w->origins[i].found = r == 0;
    }
    return r == 0 ? remotes_find(w, err) : r;
}

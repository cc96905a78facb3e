/* SPDX-License-Identifier: Apache-2.0
 * steps.c - execute the instructions of a stage in order. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/build/priv.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/dockerfile/config.h"
#include "common/dockerfile/expand.h"
#include "common/rules/signal_name.h"

/* bytes per stage; more than the kernel accepts as an environment */
#define METADATA_MAX       (1u << 20)
#define METADATA_TOTAL_MAX (64u << 20) /* bytes for all stages, each counted with its parents */
#define METADATA_OVERHEAD  64u         /* overhead charged per instruction */
/* Each image repeats the history so far, so their total size is quadratic in their number. */
#define IMAGE_PER_STEP_MAX 256u /* instructions of a stage */

/* ---- instruction text and variables ---------------------------------------------------------- */

/* The instruction is encoded as JSON so that the key is unambiguous: CMD ["a b"] must differ from
 * CMD a b, and a space within an argument from one between arguments. */
static int add_instruction_to_key(struct stage_work *w, const struct instruction *in)
{
    json_t *a = json_pack("[sb]", in->word, in->json);
    int r = 0;
    char *text;

    for (size_t i = 0; i < in->flags.n; i++)
        r |= json_array_append_new(a, json_string(in->flags.v[i]));
    for (size_t i = 0; i < in->args.n; i++)
        r |= json_array_append_new(a, json_string(in->args.v[i]));
    text = r == 0 ? json_dumps(a, JSON_COMPACT) : NULL;
    json_decref(a);
    if (text == NULL)
        return SW_E_INVALID;
    cache_key_add(w->key, text);
    free(text); /* allocated by jansson */
    for (size_t i = 0; i < in->n_docs; i++)
        cache_key_add(w->key, in->docs[i].text); /* not in the JSON: it need not be UTF-8 */
    return 0;
}

static char *describe(const struct instruction *in)
{
    bool pairs = in->kind == INSTRUCTION_ENV || in->kind == INSTRUCTION_LABEL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    sw_buf_puts(&b, in->word);
    for (size_t i = 0; i < in->flags.n; i++)
        sw_buf_printf(&b, " %s", in->flags.v[i]);
    for (size_t i = 0; i < in->args.n; i++)
        sw_buf_printf(&b, "%s%s", pairs && i % 2 == 1 ? "=" : " ", in->args.v[i]);
    return sw_buf_steal(&b);
}

int build_add_history(struct stage_work *w, const char *created_by, bool files, struct sw_err *err)
{
    char now[SW_RFC3339_MAX];
    json_t *h;

    sw_rfc3339(sw_now_ns(), now);
    h = json_pack("{s:s, s:s}", "created", now, "created_by", created_by);
    if (h != NULL && !files)
        (void)json_object_set_new(h, "empty_layer", json_true());
    if (json_array_append_new(json_object_get(w->image, "history"), h) < 0 ||
        json_object_set_new(w->image, "created", json_string(now)) < 0)
        return config_invalid(err);
    return 0;
}

bool step_is_metadata(const struct stage_work *w)
{
    return w->in.kind != INSTRUCTION_ADD && w->in.kind != INSTRUCTION_COPY &&
           w->in.kind != INSTRUCTION_RUN;
}

int step_add_layer_history(struct stage_work *w, const char *created_by, struct sw_err *err)
{
    const json_t *history = json_object_get(w->image, "history");
    json_t *last;

    if (!step_is_metadata(w) && build_add_history(w, created_by, true, err) < 0)
        return err->code;
    last = json_array_get(history, json_array_size(history) - 1);
    (void)json_object_del(last, "empty_layer");
    return json_object_set_new(last, BUILD_HISTORY_KEY, json_string(w->key)) < 0
               ? config_invalid(err)
               : 0;
}

/* ARG values come first, so that the image's ENV overrides them. */
void build_variables(const struct stage_work *w, struct sw_strs *out)
{
    const json_t *env = json_object_get(json_object_get(w->image, "config"), "Env");

    for (size_t i = 0; i < w->args.n; i++)
        sw_strs_add(out, w->args.v[i]);
    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *pair = json_string_value(json_array_get(env, i));

        if (pair != NULL)
            sw_strs_add(out, pair);
    }
}

static int expand_step(struct stage_work *w, const struct instruction *in, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };
    const struct expand x = { &env, w->b->file.escape, 0, &w->b->stages.expanded, NULL };

    instruction_fini(&w->in);
    if (w->at > w->n_triggers && in->line == 0) { /* from --label, which is literal */
        instruction_copy(in, &w->in);
        return 0;
    }
    build_variables(w, &env);
    return instruction_expand(in, &x, &w->in, err);
}

/* ---- metadata instructions ------------------------------------------------------------------- */

/* In the classic builder, the platform arguments are not defined. */
static int take_args(struct stage_work *w, struct sw_err *err)
{
    const struct build *b = w->b;

    w->b->stages.expanded.line = w->in.line;
    for (size_t i = 0; i < w->in.args.n; i++) {
        char *pair = args_value(w->in.args.v[i], &b->o.args, &b->stages.args);

        if (pair == NULL && b->buildkit_rules)
            pair = args_value(w->in.args.v[i], NULL, &b->stages.platform);
        if (pair != NULL) {
            cache_key_add(w->key, pair);
            sw_strs_take(&w->args, pair);
            if (expand_total_add(&w->b->stages.expanded, strlen(pair), err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* Limits the total size of metadata; expand.c limits only single words. A NULL @text means that its
 * allocation failed. */
static int charge_metadata(struct stage_work *w, const char *text, struct sw_err *err)
{
    size_t n = text != NULL ? strlen(text) + METADATA_OVERHEAD : 0;

    w->metadata_bytes += n;
    w->b->metadata_bytes += n;
    if (w->metadata_bytes > METADATA_MAX || w->b->metadata_bytes > METADATA_TOTAL_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the instructions of a stage exceed %u KB after variable expansion",
                          METADATA_MAX / 1024);
    return text != NULL ? 0 : sw_err_set(err, -ENOMEM, "build an image");
}

static int configure(struct stage_work *w, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *text = describe(&w->in);
    int r = charge_metadata(w, text, err);

    if (r == 0)
        r = config_change(w->image, &w->in, &w->cmd_set, err);
    if (r == 0 && w->in.kind == INSTRUCTION_STOPSIGNAL && sw_signal(w->in.args.v[0]) == 0)
        r = sw_err_set(err, SW_E_INVALID, "Invalid signal: %s", w->in.args.v[0]);
    if (r == 0 && w->in.kind == INSTRUCTION_ARG)
        r = take_args(w, err);
    if (r == 0 && add_instruction_to_key(w, &w->in) < 0)
        r = config_invalid(err);
    if (r == 0)
        r = build_add_history(w, text, false, err);
    w->changed = true;
    return r;
}

/* Continues the stage from the stored image @id. */
static int take_image(struct stage_work *w, const char *id, struct sw_err *err)
{
    json_t *document = NULL;
    int r = build_document(w->b->all, id, &document, err);

    if (r < 0)
        return r;
    usage_note(w->b->all->usage, w->key, w->written->text);
    json_decref(w->image);
    w->image = document;
    memcpy(w->base, id, sizeof(w->base));
    w->changed = false;
    w->making = false;
    return 0;
}

/* The key of the stage is restored, so later steps have the same keys with and without
 * image_per_step. */
static int take_metadata_image(struct stage_work *w, const char *id, enum build_step_state state,
                               struct sw_err *err)
{
    if (take_image(w, id, err) < 0)
        return err->code;
    memcpy(w->key, w->before, sizeof(w->key));
    w->next = step_next;
    build_report_end(w, state, w->base);
    return 0;
}

static void on_metadata_stored(void *arg, const char *image, const struct sw_err *err)
{
    struct stage_work *w = arg;
    struct sw_err failed;

    w->commit = NULL;
    if (err != NULL)
        stage_fail(w, err, 0);
    else if (take_metadata_image(w, image, STEP_DONE, &failed) < 0)
        stage_fail(w, &failed, 0);
    else
        stage_resume(w);
}

static int store_metadata(struct stage_work *w, struct sw_err *err)
{
    const struct image *img = build_cached_image(w);

    if (img != NULL)
        return take_metadata_image(w, img->id, STEP_CACHED, err);
    if (build_key_in_progress(w))
        return BUILD_WAIT;
    w->making = true;
    return build_commit(w, &(struct build_layer){ 0 }, on_metadata_stored, err) < 0 ? err->code
                                                                                    : BUILD_LATER;
}

int step_end_metadata(struct stage_work *w, struct sw_err *err)
{
    (void)err;
    if (!w->b->o.image_per_step || w->at > IMAGE_PER_STEP_MAX) {
        w->next = step_next;
        build_report_end(w, STEP_DONE, NULL);
        return 0;
    }
    memcpy(w->before, w->key, sizeof(w->key));
    cache_key_add(w->key, "image"); /* the key that build_finish() would use at this point */
    w->next = store_metadata;
    return 0;
}

/* The classic builder commits a container for every instruction, and creating the container creates
 * its working directory. */
static bool creates_workdir(const struct stage_work *w)
{
    return w->in.kind == INSTRUCTION_WORKDIR || (!w->b->buildkit_rules && !w->workdir_exists &&
                                                 strlen(stage_config(w, "WorkingDir")) > 1);
}

static int execute(struct stage_work *w, struct sw_err *err)
{
    if (!step_is_metadata(w))
        return add_instruction_to_key(w, &w->in) < 0 ? config_invalid(err) : files_begin(w, err);
    if (configure(w, err) < 0)
        return err->code;
    return creates_workdir(w) ? files_begin(w, err) : step_end_metadata(w, err);
}

/* ---- sequencing ------------------------------------------------------------------------------ */

static const struct instruction *next_of(struct stage_work *w)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    size_t i = w->at++;

    if (i < w->n_triggers)
        return &w->triggers[i];
    i += st->first - w->n_triggers;
    if (i < st->end)
        return &w->b->file.v[i];
    i -= st->end;
    return w->stage == w->b->stages.target && i < w->b->n_labels ? &w->b->labels[i] : NULL;
}

static int execute_when_inputs_ready(struct stage_work *w, struct sw_err *err)
{
    int r = origins_find(w, err);

    if (r != BUILD_WAIT && w->report.id == 0)
        build_report_begin(w, w->written); /* a step is not shown while it waits for its inputs */
    if (r != 0)
        return r;
    w->next = step_next;
    return execute(w, err);
}

int step_next(struct stage_work *w, struct sw_err *err)
{
    const struct instruction *in = next_of(w);
    int r;

    if (in == NULL && w->stage == w->b->stages.target)
        return build_finish(w, err);
    if (in == NULL) {
        w->state = WORK_DONE;
        return 0;
    }
    r = expand_step(w, in, err);
    if (r == 0)
        origins_begin(w);
    if (r < 0)
        build_report_begin(w, in);
    w->written = in;
    w->next = execute_when_inputs_ready;
    return r;
}

int step_begin_stage(struct stage_work *w, struct sw_err *err)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    int r;

    if (st->parent != STAGE_NONE && w->b->works[st->parent].state != WORK_DONE)
        return BUILD_WAIT;
    if (w->report.id == 0)
        build_report_begin(w, &w->b->file.v[st->first - 1]);
    r = base_begin(w, err);
    if (r != 0)
        return r;
    build_report_end(w, STEP_DONE, w->base[0] != '\0' ? w->base : NULL);
    w->next = step_next;
    return 0;
}

int step_complete(struct stage_work *w, const char *image, enum build_step_state state,
                  struct sw_err *err)
{
    const json_t *layers;
    const char *top;

    if (take_image(w, image, err) < 0)
        return err->code;
    /* Later steps depend on these exact files, not only on how they were produced. Unlike the image
     * ID, the diff ID is the same on every node that reuses the layer. */
    layers = build_layers(w->image);
    top = json_string_value(json_array_get(layers, json_array_size(layers) - 1));
    cache_key_add(w->key, top != NULL ? top : image);
    build_report_end(w, state, w->base);
    return 0;
}

void step_complete_and_resume(struct stage_work *w, const char *image, enum build_step_state state)
{
    struct sw_err err;

    if (step_complete(w, image, state, &err) < 0)
        stage_fail(w, &err, 0);
    else
        stage_resume(w);
}

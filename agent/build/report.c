/* SPDX-License-Identifier: Apache-2.0
 * report.c - report the progress of steps to the front end. */
#include <errno.h>
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"

static bool makes_files(const struct instruction *in)
{
    return in->kind == INSTRUCTION_FROM || in->kind == INSTRUCTION_ADD ||
           in->kind == INSTRUCTION_COPY || in->kind == INSTRUCTION_RUN ||
           in->kind == INSTRUCTION_WORKDIR;
}

/* Counts the stage's steps that create files, including FROM. */
static unsigned count(const struct stage_work *w)
{
    const struct stage *st = &w->b->stages.v[w->stage];
    unsigned n = 1;

    for (size_t i = 0; i < w->n_triggers; i++)
        n += makes_files(&w->triggers[i]);
    for (size_t i = st->first; i < st->end; i++)
        n += makes_files(&w->b->file.v[i]);
    return n;
}

void build_report_global_args(struct build *b)
{
    const size_t n = b->stages.v[0].first - 1;

    b->steps += (unsigned)n;
    for (size_t i = 0; i < n; i++) {
        const struct build_step step = { .id = ++b->ids,
                                         .stage = "",
                                         .at = ++b->steps_started,
                                         .all = b->steps,
                                         .text = b->file.v[i].text };

        b->events->step(b->arg, &step, STEP_STARTED);
        b->events->step(b->arg, &step, STEP_DONE);
    }
}

void build_report_begin(struct stage_work *w, const struct instruction *in)
{
    struct build *b = w->b;

    w->report = (struct build_step){ .id = ++b->ids,
                                     .stage = b->stages.n > 1 ? w->name : "",
                                     .at = ++b->steps_started,
                                     .all = b->steps,
                                     .text = in->text,
                                     .line = in->line,
                                     .end_line = in->end_line };
    if (makes_files(in)) {
        w->report.number = ++w->numbered;
        w->report.steps = count(w);
    }
    b->events->step(b->arg, &w->report, STEP_STARTED);
}

void build_report_end(struct stage_work *w, enum build_step_state state, const char *image)
{
    struct build_step report = w->report;

    w->report = (struct build_step){ 0 };
    report.image = image;
    if (report.number == 1)
        report.triggers = w->n_triggers;
    w->b->events->step(w->b->arg, &report, state);
}

void build_report_export(struct build *b, const char *image)
{
    if (image == NULL)
        b->export =
            (struct build_step){ .id = ++b->ids, .stage = "", .text = "exporting to image" };
    b->export.image = image;
    if (!b->o.no_image)
        b->events->step(b->arg, &b->export, image != NULL ? STEP_DONE : STEP_STARTED);
}

void stage_fail(struct stage_work *w, const struct sw_err *err, int code)
{
    SW_CLEANUP(sw_free_ptr) char *command = code != 0 ? run_command_text(w) : NULL;
    struct build_step *report = w->report.id != 0 ? &w->report : &w->b->export;
    struct sw_err copy = *err;

    report->err = &copy;
    report->command = command;
    report->code = code;
    if (report->cause == NULL)
        report->cause = "";
    if (report->id != 0)
        w->b->events->step(w->b->arg, report, STEP_FAILED);
    build_fail(w->b, &copy, code);
}

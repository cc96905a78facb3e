/* SPDX-License-Identifier: Apache-2.0
 * plan.c - parse the Dockerfile, and set up the stages. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/build/priv.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/dockerfile/expand.h"
#include "common/dockerfile/lint.h"
#include "common/io/file.h"
#include "common/rules/ignore.h"

/* ---- reading the Dockerfile ------------------------------------------------------------------ */

/* Return: 0, also if @name is not a file of the context; -errno. */
static int remove_file(int root, const char *name)
{
    const char *slash = strrchr(name, '/');
    SW_CLEANUP(sw_free_ptr)
    char *parent = slash != NULL ? sw_strndup(name, (size_t)(slash - name) + 1) : sw_strdup(".");
    SW_CLEANUP(sw_close_ptr)
    int dir = inroot_open(root, parent, O_PATH | O_DIRECTORY, 0);

    if (dir < 0)
        return dir;
    return unlinkat(dir, slash != NULL ? slash + 1 : name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

/* A client of the classic builder sends these two files even if .dockerignore lists them. */
static int drop_ignored(int root, const char *dockerfile, struct sw_err *err)
{
    const char *const names[] = { dockerfile, ".dockerignore" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = inroot_open_regular(root, ".dockerignore", O_RDONLY);
    struct sw_ignore *rules = NULL;
    int r;

    if (fd < 0)
        return 0;
    r = sw_fd_read(fd, DOCKERFILE_MAX, &text);
    if (r < 0)
        return sw_err_errno(err, -r, "read .dockerignore");
    if (sw_ignore_parse(&rules, &text, err) < 0)
        return sw_err_wrap(err, ".dockerignore");
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(names); i++) {
        const char *name = names[i];

        while (*name == '/' || strncmp(name, "./", 2) == 0)
            name++;
        r = sw_ignore_has(rules, name) ? remove_file(root, name) : 0;
    }
    sw_ignore_free(rules);
    return r < 0 ? sw_err_errno(err, -r, "remove ignored files from the build context") : 0;
}

static int read_file(const struct build *b, struct sw_buf *out, struct sw_err *err)
{
    const char *name = b->o.dockerfile != NULL ? b->o.dockerfile : "Dockerfile";
    SW_CLEANUP(sw_close_ptr)
    int root = b->context_dir != NULL ? open(b->context_dir, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    if (root < 0)
        return sw_err_errno(err, errno, "open the build context");
    fd = inroot_open_regular(root, name, O_RDONLY);
    if (fd == -ENOENT && strcmp(name, "Dockerfile") == 0) {
        fd = inroot_open_regular(root, "dockerfile", O_RDONLY);
        name = fd >= 0 ? "dockerfile" : name;
    }
    if (fd < 0)
        return sw_err_set(err, SW_E_INVALID, "Cannot locate specified Dockerfile: %s", name);
    r = sw_fd_read(fd, DOCKERFILE_MAX, out);
    /* dockerfile_read() rejects an oversized file, with a better message. */
    if (r < 0 && r != -EFBIG)
        return sw_err_errno(err, -r, "read %s", name);
    return b->o.drop_ignored ? drop_ignored(root, name, err) : 0;
}

static int read_text(const struct build *b, struct sw_buf *out, struct sw_err *err)
{
    if (b->o.text == NULL)
        return read_file(b, out, err);
    sw_buf_add(out, b->o.text, b->o.text_len);
    return sw_buf_failed(out) ? sw_err_set(err, -ENOMEM, "read the Dockerfile") : 0;
}

/* ---- stages ---------------------------------------------------------------------------------- */

/* The platform arguments, which FROM can use directly and a stage after an ARG. */
static void add_platform(struct sw_strs *args, const char *prefix, const struct platform *p)
{
    char text[96];

    platform_text(p, text);
    sw_strs_take(args, sw_asprintf("%sPLATFORM=%s", prefix, text));
    sw_strs_take(args, sw_asprintf("%sOS=%s", prefix, p->os));
    sw_strs_take(args, sw_asprintf("%sARCH=%s", prefix, p->arch));
    sw_strs_take(args, sw_asprintf("%sVARIANT=%s", prefix, p->variant));
}

static int plan_stages(struct build *b, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs given = { 0 };
    struct platform here;

    platform_here(&here);
    add_platform(&given, "TARGET", &b->platform);
    add_platform(&given, "BUILD", &here);
    for (size_t i = 0; i < b->o.args.n; i++)
        sw_strs_add(&given, b->o.args.v[i]);
    if (stages_plan(&b->file, &b->o.contexts, &given, b->o.target, &b->stages, err) < 0)
        return err->code;
    if (!b->o.classic || dockerfile_needs_buildkit(&b->file))
        return 0;
    /* The classic builder also runs the stages that the target does not use, such as tests. */
    for (size_t i = 0; i < b->stages.target; i++)
        b->stages.v[i].needed = true;
    return stages_need(&b->file, &b->stages, b->stages.target, err);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(((const struct instruction *)a)->text, ((const struct instruction *)b)->text);
}

/* The classic builder executes each --label as a LABEL instruction. */
static void plan_labels(struct build *b)
{
    if (!b->o.classic || b->o.labels.n == 0)
        return;
    b->labels = sw_calloc(b->o.labels.n, sizeof(*b->labels));
    while (b->n_labels < b->o.labels.n) {
        const char *pair = b->o.labels.v[b->n_labels];
        const size_t n = strcspn(pair, "=");
        struct instruction *in = &b->labels[b->n_labels++];

        in->kind = INSTRUCTION_LABEL;
        in->word = sw_strdup("LABEL");
        in->text = sw_asprintf("LABEL %s", pair);
        sw_strs_add_n(&in->args, pair, n);
        sw_strs_add(&in->args, pair + n + 1);
    }
    qsort(b->labels, b->n_labels, sizeof(*b->labels), by_text);
}

/* Counts the instructions of all needed stages. */
static unsigned count_steps(const struct build *b)
{
    unsigned n = 0;

    for (size_t i = 0; i < b->stages.n; i++) {
        const struct stage *st = &b->stages.v[i];

        n += st->needed ? (unsigned)(st->end - st->first) + 1 : 0;
    }
    return n;
}

int build_add_stage(struct build *b, size_t stage, struct sw_err *err)
{
    const unsigned before = count_steps(b);
    int r = stages_need(&b->file, &b->stages, stage, err);

    b->steps += count_steps(b) - before;
    sw_turn_ask(&b->all->turn);
    return r == 0 ? BUILD_WAIT : r;
}

static void begin_works(struct build *b)
{
    b->works = sw_calloc(b->stages.n, sizeof(*b->works));
    for (size_t i = 0; i < b->stages.n; i++) {
        const struct stage *st = &b->stages.v[i];
        struct stage_work *w = &b->works[i];

        w->b = b;
        w->stage = i;
        w->next = step_begin_stage;
        w->name = st->name[0] != '\0' ? sw_strdup(st->name) : sw_asprintf("stage-%zu", i);
    }
    b->steps = count_steps(b) + (unsigned)b->n_labels;
}

static void report_warnings(const struct build *b)
{
    for (size_t i = 0; i < b->file.warnings.n; i++)
        b->events->warning(b->arg, b->file.warnings.v[i], 0);
    for (size_t i = 0; i < json_array_size(b->warnings); i++)
        b->events->warning(b->arg, json_string_value(json_array_get(b->warnings, i)), 0);
}

int build_plan(struct build *b, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    unsigned line = 0;
    int r = remote_context(b, err);

    if (r == 0)
        r = read_text(b, &text, err);
    if (r != 0)
        return r;
    if (dockerfile_read(&text, &b->file, &line, err) < 0)
        return sw_err_wrap(err,
                           line > 0 ? "Dockerfile, line %u\nfailed to parse Dockerfile"
                                    : "failed to parse Dockerfile",
                           line);
    if (dockerfile_check(&b->file, &line, err) < 0)
        return err->code;
    b->age = dockerfile_age(&b->file);
    b->buildkit_rules = !b->o.classic || b->age != DOCKERFILE_CLASSIC;
    if (plan_stages(b, err) < 0 || build_apply_args(b, err) < 0)
        return err->code;
    plan_labels(b);
    begin_works(b);
    report_warnings(b);
    r = dockerfile_lint(&b->file, b->events->warning, b->arg, err);
    if (r == 0 && b->o.classic)
        build_report_global_args(b);
    return r;
}

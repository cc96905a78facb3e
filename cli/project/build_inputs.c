/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/build_inputs.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/project/archive.h"
#include "common/base/macro.h"
#include "common/dockerfile/address.h"
#include "common/dockerfile/stage.h"
#include "common/io/file.h"
#include "common/rules/ignore.h"

#define SELECTED_MAX 100

struct selection {
    const struct build_context *c;
    const struct strv *paths;
    bool mounts;
    struct sw_ignore *ignore;
    struct strv *out;
};

static char *dockerfile_of(const json_t *build)
{
    const char *name =
        *js_str(build, "dockerfile") != '\0' ? js_str(build, "dockerfile") : "Dockerfile";
    SW_CLEANUP(sw_free_ptr)
    char *path = project_join(*name == '/' ? "/" : js_str(build, "context"), name);

    if (access(path, F_OK) < 0 && strcmp(name, "Dockerfile") == 0)
        return project_join(js_str(build, "context"), "dockerfile");
    return sw_steal(path);
}

char *build_context_ignore_file(const struct build_context *c)
{
    SW_CLEANUP(sw_free_ptr) char *dockerfile = dockerfile_of(c->build);
    SW_CLEANUP(sw_free_ptr) char *own = cli_printf("%s.dockerignore", dockerfile);

    if (*c->name == '\0' && js_get(c->build, "dockerfile_inline") == NULL && access(own, F_OK) == 0)
        return sw_steal(own);
    return project_join(c->dir, ".dockerignore");
}

/* The source and the exclusions of @in have the syntax of .dockerignore, so its matcher serves here too. */
static void select_source(const struct selection *s, const struct instruction *in, const char *word)
{
    SW_CLEANUP(sw_free_ptr) char *clean = project_join("/", word);
    SW_CLEANUP(sw_free_ptr) char *joined = project_join(s->c->dir, clean);
    SW_CLEANUP(sw_free_ptr) char *source = project_resolve(s->c->dir, joined);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *pattern = project_below(s->c->dir, source);
    struct sw_ignore *taken = NULL;
    struct sw_err ignored;

    if (pattern == NULL)
        return;
    sw_buf_printf(&text, "%s\n", *pattern != '\0' ? pattern : "*");
    for (size_t i = 0; i < in->flags.n; i++) {
        if (text_prefix(in->flags.v[i], "--exclude="))
            sw_buf_printf(&text, "!%s/%s\n", strchr(pattern, '*') != NULL ? "" : pattern,
                          strchr(in->flags.v[i], '=') + 1);
    }
    if (sw_ignore_parse(&taken, &text, &ignored) < 0)
        return;
    for (size_t i = 0; i < s->paths->n && s->out->n < SELECTED_MAX; i++) {
        const char *rest = project_below(s->c->dir, s->paths->v[i]);

        if (rest != NULL && *rest++ != '\0' && !sw_ignore_has(s->ignore, rest) &&
            (sw_ignore_has(taken, rest) || project_below(s->paths->v[i], source) != NULL))
            sw_strs_insert(s->out, s->paths->v[i]);
    }
    sw_ignore_free(taken);
}

static void select_instruction(const struct selection *s, const struct instruction *in)
{
    const char *from = instruction_flag(in, "from");

    if ((in->kind == INSTRUCTION_COPY || in->kind == INSTRUCTION_ADD) &&
        strcmp(from != NULL ? from : "", s->c->name) == 0) {
        for (size_t i = 0; i + 1 < in->args.n; i++) {
            if (!text_prefix(in->args.v[i], "<<") && address_kind(in->args.v[i]) == ADDRESS_NONE)
                select_source(s, in, in->args.v[i]);
        }
    }
    for (size_t i = 0; s->mounts && i < in->flags.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *type = mount_option(in->flags.v[i], "type");
        SW_CLEANUP(sw_free_ptr) char *of = mount_option(in->flags.v[i], "from");
        SW_CLEANUP(sw_free_ptr) char *source = mount_option(in->flags.v[i], "source");
        SW_CLEANUP(sw_free_ptr) char *src = mount_option(in->flags.v[i], "src");

        if (text_prefix(in->flags.v[i], "--mount=") &&
            (type == NULL || strcmp(type, "bind") == 0) &&
            strcmp(of != NULL ? of : "", s->c->name) == 0)
            select_source(s, in, source != NULL ? source : src != NULL ? src : "");
    }
}

/* @env gets the variables of the stage, which begin with those of its base stage. */
static void select_stage(const struct selection *s, const struct dockerfile *file,
                         const struct stages *all, size_t index, const struct strv *args,
                         struct strv *env)
{
    const struct stage *st = &all->v[index];
    const struct expand x = { .env = env, .escape = file->escape };
    struct sw_err ignored;

    if (st->parent != STAGE_NONE)
        select_stage(s, file, all, st->parent, args, env);
    for (size_t i = st->first; i < st->end; i++) {
        SW_CLEANUP(instruction_fini) struct instruction in = { 0 };

        if (instruction_expand(&file->v[i], &x, &in, &ignored) < 0)
            continue;
        for (size_t k = 0; in.kind == INSTRUCTION_ARG && k < in.args.n; k++) {
            char *pair = args_value(in.args.v[k], args, &all->args);

            if (pair != NULL)
                strv_take(env, pair);
        }
        for (size_t k = 0; in.kind == INSTRUCTION_ENV && k + 1 < in.args.n; k += 2)
            strv_take(env, cli_printf("%s=%s", in.args.v[k], in.args.v[k + 1]));
        select_instruction(s, &in);
    }
}

static void add_pairs(json_t *object, struct strv *out)
{
    const char *name;
    const json_t *value;

    json_object_foreach(object, name, value)
    {
        if (json_is_string(value))
            strv_take(out, cli_printf("%s=%s", name, js_text(value)));
    }
}

static void select_for_arch(const struct selection *s, const struct dockerfile *file,
                            const char *arch)
{
    static const char *const prefixes[] = { "TARGET", "BUILD" };
    SW_CLEANUP(strv_fini) struct strv args = { 0 };
    SW_CLEANUP(strv_fini) struct strv contexts = { 0 };
    SW_CLEANUP(stages_fini) struct stages stages = { 0 };
    struct sw_err ignored;

    for (size_t i = 0; i < SW_ARRAY_LEN(prefixes); i++) {
        strv_take(&args, cli_printf("%sPLATFORM=linux/%s", prefixes[i], arch));
        strv_take(&args, cli_printf("%sOS=linux", prefixes[i]));
        strv_take(&args, cli_printf("%sARCH=%s", prefixes[i], arch));
    }
    add_pairs(js_get(s->c->build, "args"), &args);
    add_pairs(js_get(s->c->build, "additional_contexts"), &contexts);
    if (stages_plan(file, &contexts, &args, js_str(s->c->build, "target"), &stages, &ignored) < 0)
        return;
    for (size_t i = 0; i < stages.n; i++) {
        SW_CLEANUP(strv_fini) struct strv env = { 0 };

        if (stages.v[i].needed)
            select_stage(s, file, &stages, i, &args, &env);
    }
}

void build_context_select(const struct build_context *c, const struct strv *paths, bool mounts,
                          struct strv *out)
{
    SW_CLEANUP(sw_free_ptr) char *path = dockerfile_of(c->build);
    SW_CLEANUP(sw_free_ptr) char *ignore_file = build_context_ignore_file(c);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf rules = SW_BUF_INIT;
    SW_CLEANUP(dockerfile_fini) struct dockerfile file = { 0 };
    struct selection s = { c, paths, mounts, NULL, out };
    struct sw_err ignored; /* the build reports it */
    unsigned line;

    sw_buf_puts(&text, js_str(c->build, "dockerfile_inline"));
    if (paths->n == 0 ||
        (text.len == 0 && sw_file_read(path, DOCKERFILE_MAX, &text, &ignored) != 0) ||
        dockerfile_read(&text, &file, &line, &ignored) < 0 ||
        dockerfile_check(&file, &line, &ignored) < 0)
        return;
    if (sw_file_read(ignore_file, DOCKERFILE_MAX, &rules, &ignored) == 0 &&
        sw_ignore_parse(&s.ignore, &rules, &ignored) < 0)
        return;
    /* Stages and sources may depend on the manager's architecture, as in "FROM base-$TARGETARCH". */
    select_for_arch(&s, &file, "amd64");
    select_for_arch(&s, &file, "arm64");
    sw_ignore_free(s.ignore);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/build_inputs.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/digest.h"
#include "cli/project/archive.h"
#include "common/base/macro.h"
#include "common/dockerfile/address.h"
#include "common/dockerfile/paths.h"
#include "common/io/file.h"

#define SELECTED_MAX 100

/* A pass over the instructions that a build executes, with their variables expanded. */
struct pass {
    const json_t *build;
    void (*instruction)(struct pass *p, size_t stage, const struct instruction *in);
    void (*planned)(struct pass *p); /* after the instructions of one architecture; may be NULL */
    void *arg;
    char *path, *digest; /* of the Dockerfile */
    struct dockerfile file;
    struct strv args;
    struct stages stages;
};

struct selection {
    const struct build_context *c;
    const struct strv *paths;
    bool mounts;
    struct strv *
        named; /* if it is set, @out has no limit and no ignore file applies, and this gets the paths that are a source */
    struct strv *
        reached; /* with @named, it gets the paths that a source has or lies in, in spite of --exclude */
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

const char *build_context_image(const char *value)
{
    return text_prefix(value, BUILD_IMAGE_SCHEME) ? value + strlen(BUILD_IMAGE_SCHEME) : "";
}

char *build_context_ignore_file(const struct build_context *c)
{
    SW_CLEANUP(sw_free_ptr) char *dockerfile = dockerfile_of(c->build);
    SW_CLEANUP(sw_free_ptr) char *own = cli_printf("%s.dockerignore", dockerfile);

    if (*c->name == '\0' && js_get(c->build, "dockerfile_inline") == NULL && access(own, F_OK) == 0)
        return sw_steal(own);
    return project_join(c->dir, ".dockerignore");
}

static void note_reached(const struct selection *s, const char *pattern, const char *source)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_ignore *matched = nullptr;
    struct sw_err ignored;

    sw_buf_puts(&text, pattern);
    if (sw_ignore_parse(&matched, &text, &ignored) < 0)
        return;
    for (size_t i = 0; i < s->paths->n; i++) {
        const char *path = s->paths->v[i], *rest = project_below(s->c->dir, path);

        if (project_below(path, source) != nullptr ||
            (rest != nullptr && *rest != '\0' && sw_ignore_has(matched, rest + 1)))
            sw_strs_insert(s->reached, path);
    }
    sw_ignore_free(matched);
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
    if (s->reached != nullptr)
        note_reached(s, sw_buf_str(&text), source);
    for (size_t i = 0; i < in->flags.n; i++) {
        if (text_prefix(in->flags.v[i], "--exclude="))
            sw_buf_printf(&text, "!%s/%s\n", strchr(pattern, '*') != NULL ? "" : pattern,
                          strchr(in->flags.v[i], '=') + 1);
    }
    if (sw_ignore_parse(&taken, &text, &ignored) < 0)
        return;
    for (size_t i = 0; i < s->paths->n && (s->named != NULL || s->out->n < SELECTED_MAX); i++) {
        const char *rest = project_below(s->c->dir, s->paths->v[i]);

        if (rest == NULL || *rest++ == '\0' || sw_ignore_has(s->ignore, rest))
            continue;
        if (s->named != NULL &&
            (strcmp(s->paths->v[i], joined) == 0 || strcmp(s->paths->v[i], source) == 0)) {
            /* What RUN mounts is not in the image, so its name does not allow a COPY to take it. */
            sw_strs_insert(in->kind == INSTRUCTION_RUN ? s->reached : s->named, s->paths->v[i]);
        } else if (sw_ignore_has(taken, rest) ||
                   (s->named == NULL && project_below(s->paths->v[i], source) != NULL)) {
            sw_strs_insert(s->out, s->paths->v[i]);
        }
    }
    sw_ignore_free(taken);
}

static void select_instruction(struct pass *p, size_t stage, const struct instruction *in)
{
    const struct selection *s = p->arg;
    const char *from = instruction_flag(in, "from");

    (void)stage;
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
static void pass_stage(struct pass *p, size_t index, struct strv *env)
{
    const struct stage *st = &p->stages.v[index];
    const struct expand x = { .env = env, .escape = p->file.escape };
    struct sw_err ignored;

    if (st->parent != STAGE_NONE)
        pass_stage(p, st->parent, env);
    for (size_t i = st->first; i < st->end; i++) {
        SW_CLEANUP(instruction_fini) struct instruction in = { 0 };

        if (instruction_expand(&p->file.v[i], &x, &in, &ignored) < 0)
            continue;
        for (size_t k = 0; in.kind == INSTRUCTION_ARG && k < in.args.n; k++) {
            char *pair = args_value(in.args.v[k], &p->args, &p->stages.args);

            if (pair != NULL)
                strv_take(env, pair);
        }
        for (size_t k = 0; in.kind == INSTRUCTION_ENV && k + 1 < in.args.n; k += 2)
            strv_take(env, cli_printf("%s=%s", in.args.v[k], in.args.v[k + 1]));
        p->instruction(p, index, &in);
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

static bool pass_for_arch(struct pass *p, const char *arch)
{
    static const char *const prefixes[] = { "TARGET", "BUILD" };
    SW_CLEANUP(strv_fini) struct strv contexts = { 0 };
    struct sw_err ignored;
    bool valid;

    for (size_t i = 0; i < SW_ARRAY_LEN(prefixes); i++) {
        strv_take(&p->args, cli_printf("%sPLATFORM=linux/%s", prefixes[i], arch));
        strv_take(&p->args, cli_printf("%sOS=linux", prefixes[i]));
        strv_take(&p->args, cli_printf("%sARCH=%s", prefixes[i], arch));
    }
    add_pairs(js_get(p->build, "args"), &p->args);
    add_pairs(js_get(p->build, "additional_contexts"), &contexts);
    valid = stages_plan(&p->file, &contexts, &p->args, js_str(p->build, "target"), &p->stages,
                        &ignored) == 0;
    for (size_t i = 0; valid && i < p->stages.n; i++) {
        SW_CLEANUP(strv_fini) struct strv env = { 0 };

        if (p->stages.v[i].needed)
            pass_stage(p, i, &env);
    }
    if (valid && p->planned != NULL)
        p->planned(p);
    stages_fini(&p->stages);
    strv_fini(&p->args);
    return valid;
}

/* Return: false if the Dockerfile cannot be used. The build reports why. */
static bool pass_run(struct pass *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;
    unsigned line;
    bool amd64;

    sw_buf_puts(&text, js_str(p->build, "dockerfile_inline"));
    p->path = text.len > 0 ? cli_strdup("dockerfile_inline") : dockerfile_of(p->build);
    if (text.len == 0 && sw_file_read(p->path, DOCKERFILE_MAX, &text, &ignored) != 0)
        return false;
    p->digest = digest_hex_of(sw_buf_str(&text), text.len);
    if (dockerfile_read(&text, &p->file, &line, &ignored) < 0 ||
        dockerfile_check(&p->file, &line, &ignored) < 0)
        return false;
    /* Stages and sources may depend on the manager's architecture, as in "FROM base-$TARGETARCH". */
    amd64 = pass_for_arch(p, "amd64");
    return pass_for_arch(p, "arm64") || amd64;
}

static void pass_fini(struct pass *p)
{
    sw_free(p->path);
    sw_free(p->digest);
    dockerfile_fini(&p->file);
}

int build_context_rules(const struct build_context *c, struct sw_ignore **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = build_context_ignore_file(c);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    return sw_file_read(path, DOCKERFILE_MAX, &text, err) == 0 ? sw_ignore_parse(out, &text, err)
                                                               : 0;
}

void build_context_select(const struct build_context *c, const struct strv *paths, bool mounts,
                          struct strv *out)
{
    struct selection s = { .c = c, .paths = paths, .mounts = mounts, .out = out };
    SW_CLEANUP(pass_fini)
    struct pass p = { .build = c->build, .instruction = select_instruction, .arg = &s };
    struct sw_err ignored; /* the build reports it */

    if (paths->n > 0 && build_context_rules(c, &s.ignore, &ignored) == 0)
        (void)pass_run(&p);
    sw_ignore_free(s.ignore);
}

void build_context_select_unnamed(const struct build_context *c, const struct strv *paths,
                                  struct strv *out, struct strv *unseen)
{
    SW_CLEANUP(strv_fini) struct strv named = { 0 };
    SW_CLEANUP(strv_fini) struct strv reached = { 0 };
    struct selection s = {
        .c = c, .paths = paths, .mounts = true, .named = &named, .reached = &reached, .out = out
    };
    SW_CLEANUP(pass_fini)
    struct pass p = { .build = c->build, .instruction = select_instruction, .arg = &s };

    if (paths->n > 0)
        (void)pass_run(&p);
    for (size_t i = 0; i < named.n; i++) {
        if (strv_has(out, named.v[i]))
            strv_remove(out, sw_strs_index(out, named.v[i]));
    }
    for (size_t i = 0; i < paths->n; i++) {
        if (!strv_has(&reached, paths->v[i]) && !strv_has(&named, paths->v[i]))
            strv_add(unseen, paths->v[i]);
    }
}

/* ---- images and folders ---------------------------------------------------------------------- */

static void use_folder(struct pass *p, const char *name, const char *dir, const struct strv *paths)
{
    json_auto_t *folder = json_pack("{s:o, s:o, s:o}", "name", js_string(name), "dir",
                                    js_string(dir), "paths", js_strings(paths));
    json_t *folders = js_arr(p->arg, "folders");

    for (size_t i = 0; i < json_array_size(folders); i++) {
        if (json_equal(json_array_get(folders, i), folder))
            return;
    }
    json_array_append(folders, folder);
}

/* @name: the argument of FROM or --from, if it is not a stage. */
static void use_source(struct pass *p, const char *name, unsigned line, bool is_base)
{
    const char *context = stages_context(&p->stages, name);
    SW_CLEANUP(sw_free_ptr) char *place = cli_printf("%s:%u", p->path, line);
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };

    if (context == NULL || text_prefix(context, BUILD_IMAGE_SCHEME))
        js_put(js_obj(p->arg, "images"), context != NULL ? build_context_image(context) : name,
               place);
    else if (is_base || stages_paths(&p->file, &p->stages, name, &paths))
        use_folder(p, name, context, &paths);
}

static void use_instruction(struct pass *p, size_t stage, const struct instruction *in)
{
    for (size_t i = 0; i < in->flags.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *mounted = mount_option(in->flags.v[i], "from");
        const char *from =
            text_prefix(in->flags.v[i], "--from=") ? instruction_flag(in, "from") : mounted;

        if (from != NULL && stages_find(&p->stages, stage, from) == STAGE_NONE)
            use_source(p, from, in->line, false);
    }
}

static void use_stages(struct pass *p)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };

    for (const struct stage *st = p->stages.v; st < p->stages.v + p->stages.n; st++) {
        js_append_str(js_arr(p->arg, "stages"), st->name);
        if (st->needed && st->parent == STAGE_NONE)
            use_source(p, st->base, st->line, true);
    }
    if (stages_paths(&p->file, &p->stages, "", &paths))
        use_folder(p, "", js_str(p->build, "context"), &paths);
}

json_t *build_uses(const json_t *build)
{
    json_auto_t *uses = json_object();
    SW_CLEANUP(pass_fini)
    struct pass p = {
        .build = build, .instruction = use_instruction, .planned = use_stages, .arg = uses
    };

    if (!pass_run(&p))
        return NULL;
    js_set_str(uses, "dockerfile", p.digest);
    return sw_steal(uses);
}

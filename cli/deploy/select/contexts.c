/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/contexts.h"

#include <string.h>
#include <sys/stat.h>

#include "cli/base/text.h"
#include "cli/deploy/build/graph.h"
#include "cli/deploy/read/inputs.h"
#include "cli/deploy/read/uploads.h"
#include "cli/project/archive.h"
#include "cli/project/untracked.h"
#include "common/base/array.h"
#include "common/base/path.h"

static int add_context(const struct deploy_source *s, struct deploy_context c,
                       struct deploy_contexts *all, struct sw_err *err)
{
    if (*c.given != '/')
        return 0;
    c.dir = s->command->mode->is_project ? inputs_path(s->dir, c.given) : cli_strdup(c.given);
    c.build.dir = c.dir;
    sw_array_grow(all->v, all->n, 1);
    all->v[all->n++] = c;
    return project_git_list(&all->git, c.dir, err);
}

int contexts_list(const struct deploy_source *s, struct deploy_contexts *out, struct sw_err *err)
{
    for (size_t i = 0; s->builds != nullptr && i < s->builds->n; i++) {
        const json_t *build = js_get(s->builds->v[i].build, "build");
        struct deploy_context c = { .build = { .build = build, .name = "" },
                                    .given = js_str(build, "context"),
                                    .node = i };
        const json_t *where;

        if (add_context(s, c, out, err) < 0)
            return err->code;
        json_object_foreach(js_get(build, "additional_contexts"), c.build.name, where)
        {
            c.given = js_text(where);
            if (add_context(s, c, out, err) < 0)
                return err->code;
        }
    }
    return 0;
}

void contexts_fini(struct deploy_contexts *all)
{
    for (size_t i = 0; i < all->n; i++) {
        sw_free(all->v[i].dir);
        strv_fini(&all->v[i].omitted);
        strv_fini(&all->v[i].unasked);
    }
    sw_free(all->v);
    strv_fini(&all->filled);
    project_git_fini(&all->git);
    questions_fini(&all->open);
}

bool contexts_have(const struct deploy_contexts *all, const char *path)
{
    for (size_t i = 0; i < all->n; i++) {
        if (project_below(all->v[i].dir, path) != nullptr ||
            project_below(path, all->v[i].dir) != nullptr)
            return true;
    }
    return false;
}

/* ---- the untracked paths of one context ------------------------------------------------------ */

struct selection {
    const struct deploy_choices *choices;
    struct deploy_context *context;
    struct sw_ignore *ignore;
    struct strv undecided; /* no option names them */
    struct strv filled;    /* see deploy_contexts */
};

static void selection_fini(struct selection *x)
{
    sw_ignore_free(x->ignore);
    strv_fini(&x->undecided);
    strv_fini(&x->filled);
}

static void decide_by_path(struct selection *x, const char *top, const char *path)
{
    SW_CLEANUP(strv_fini) struct strv entries = { 0 };

    /* It has every earlier version and stash, and often a token, so only its own name sends it. */
    if (strcmp(sw_path_base(path), ".git") == 0 && !strv_has(&x->choices->upload, path)) {
        strv_add(&x->context->omitted, path);
        return;
    }
    switch (choice_by_path(x->choices, top, path)) {
    case CHOICE_SEND:
        if (project_has_content(path, x->context->dir, x->ignore))
            sw_strs_insert(&x->filled, project_nearest(&x->choices->upload, path));
        break;
    case CHOICE_OMIT:
        strv_add(&x->context->omitted, path);
        break;
    case CHOICE_BY_ENTRY:
        project_list_entries(path, &entries);
        for (size_t i = 0; i < entries.n; i++)
            decide_by_path(x, top, entries.v[i]);
        break;
    case CHOICE_OPEN:
        if (project_is_placeholder(path) || project_is_ignore_file(path))
            strv_add(&x->context->omitted, path);
        /* A recovery key is never sent, whatever the answer. */
        else if (project_has_content(path, x->context->dir, x->ignore) &&
                 !project_is_recovery_key(path))
            strv_add(&x->undecided, path);
        break;
    }
}

static char *literal_line(const char *dir, const char *path)
{
    const char *name = project_below(dir, path) + 1;
    struct sw_buf line = SW_BUF_INIT;

    if (*name == '#' || *name == '!')
        sw_buf_putc(&line, '/');
    for (; *name != '\0'; name++)
        sw_buf_printf(&line, "%s%c", strchr("*?[\\", *name) != nullptr ? "\\" : "", *name);
    return cli_take(&line);
}

static bool excludes(const struct sw_ignore *ignore, const char *dir, const char *path)
{
    const char *rest = project_below(dir, path);

    return rest != nullptr && *rest != '\0' && sw_ignore_has(ignore, rest + 1);
}

/* Names such as __pycache__ appear anywhere, so their line should hold for later ones too.
 * Return: for sw_free(); NULL unless @pattern is a name, and that line would exclude nothing that is meant. */
static char *general_line(const struct selection *x, const struct project_git *git,
                          const char *pattern)
{
    const char *name = strchr(pattern, ':') + 1;
    const int len = (int)strlen(name) - text_suffix(name, "/");
    SW_CLEANUP(sw_free_ptr) char *line = cli_printf("**/%.*s", len, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_ignore *ignore = nullptr;
    struct sw_err invalid;
    const json_t *permissions;
    const char *path;
    bool is_safe;

    sw_buf_puts(&text, line);
    is_safe = text_prefix(pattern, ".gitignore:") && strcspn(name, "/") >= (size_t)len &&
              sw_ignore_parse(&ignore, &text, &invalid) == 0;
    json_object_foreach(git->tracked, path, permissions) is_safe =
        is_safe && !excludes(ignore, x->context->dir, path);
    for (size_t i = 0; i < x->choices->upload.n; i++)
        is_safe = is_safe && !excludes(ignore, x->context->dir, x->choices->upload.v[i]);
    sw_ignore_free(ignore);
    return is_safe ? sw_steal(line) : nullptr;
}

/* Return: pattern -> its general_line() or null, for those that ignore a path below the top of the context. */
static json_t *general_lines(const struct selection *x, const struct project_git *git,
                             const json_t *patterns)
{
    json_t *lines = json_object();

    for (size_t i = 0; i < x->undecided.n; i++) {
        const char *path = x->undecided.v[i];
        const char *pattern = json_string_value(json_object_get(patterns, path));
        SW_CLEANUP(sw_free_ptr) char *line = nullptr;

        if (pattern == nullptr || json_object_get(lines, pattern) != nullptr ||
            strchr(project_below(x->context->dir, path) + 1, '/') == nullptr ||
            choice_for_untracked(x->choices, path, pattern) != CHOICE_OPEN)
            continue;
        line = general_line(x, git, pattern);
        json_object_set_new(lines, pattern, line != nullptr ? js_string(line) : json_null());
    }
    return lines;
}

static void decide_by_pattern(struct selection *x, const json_t *patterns,
                              struct deploy_contexts *all)
{
    SW_CLEANUP(sw_free_ptr) char *ignore_file = build_context_ignore_file(&x->context->build);
    json_auto_t *lines = general_lines(x, &all->git, patterns);

    for (size_t i = 0; i < x->undecided.n; i++) {
        const char *path = x->undecided.v[i];
        const char *pattern = json_string_value(json_object_get(patterns, path));
        const char *general =
            pattern != nullptr ? json_string_value(json_object_get(lines, pattern)) : nullptr;

        if (choice_for_untracked(x->choices, path, pattern) == CHOICE_OMIT) {
            strv_add(&x->context->omitted, path);
            continue;
        }
        questions_add(&all->open, (struct question){
                                      .path = cli_strdup(path),
                                      .is_directory = project_is_directory(path),
                                      .pattern = pattern != nullptr ? cli_strdup(pattern) : nullptr,
                                      .ignore_file = cli_strdup(ignore_file),
                                      .ignore_line = general != nullptr
                                                         ? cli_strdup(general)
                                                         : literal_line(x->context->dir, path) });
    }
}

/* Nobody is asked about these, unless the build then requests one. */
static void decide_unseen(const struct selection *x, const json_t *patterns)
{
    for (size_t i = 0; i < x->undecided.n; i++) {
        const char *path = x->undecided.v[i];
        const char *pattern = json_string_value(json_object_get(patterns, path));
        const bool is_declined = choice_for_untracked(x->choices, path, pattern) == CHOICE_OMIT;

        strv_add(is_declined ? &x->context->omitted : &x->context->unasked, path);
    }
}

static int select_context(const struct deploy_choices *choices, struct deploy_context *c,
                          struct deploy_contexts *all, struct sw_err *err)
{
    SW_CLEANUP(selection_fini) struct selection x = { .choices = choices, .context = c };
    SW_CLEANUP(strv_fini) struct strv untracked = { 0 };
    SW_CLEANUP(selection_fini) struct selection rest = x;
    SW_CLEANUP(strv_fini) struct strv taken = { 0 };
    SW_CLEANUP(strv_fini) struct strv unseen = { 0 };
    SW_CLEANUP(strv_fini) struct strv undecided = { 0 };
    json_auto_t *patterns = json_object();
    struct sw_err invalid; /* the build reports it */

    if (build_context_rules(&c->build, &x.ignore, &invalid) < 0 ||
        build_context_rules(&c->build, &rest.ignore, &invalid) < 0)
        return 0;
    project_list_untracked(&all->git, c->dir, x.ignore, &untracked);
    build_context_select_unnamed(&c->build, &untracked, &taken, &unseen);
    for (size_t i = 0; i < taken.n; i++)
        decide_by_path(&x, taken.v[i], taken.v[i]);
    for (size_t i = 0; i < unseen.n; i++)
        decide_by_path(&rest, unseen.v[i], unseen.v[i]);
    cmd_append(&undecided, &x.undecided);
    if (choices->patterns.n > 0)
        cmd_append(&undecided, &rest.undecided);
    if (project_find_patterns(&undecided, patterns, err) < 0)
        return err->code;
    decide_by_pattern(&x, patterns, all);
    decide_unseen(&rest, patterns);
    for (size_t i = 0; i < x.filled.n; i++)
        sw_strs_insert(&all->filled, x.filled.v[i]);
    return 0;
}

static int select_all(const struct deploy_choices *choices, struct deploy_contexts *all,
                      struct sw_err *err)
{
    questions_fini(&all->open);
    all->open = (struct questions){ 0 };
    for (size_t i = 0; i < all->n; i++) {
        strv_fini(&all->v[i].omitted);
        strv_fini(&all->v[i].unasked);
        if (select_context(choices, &all->v[i], all, err) < 0)
            return err->code;
    }
    return 0;
}

/* The cluster has no copy from which the image could get it. */
static void check_missing_uploads(const struct deploy_source *s,
                                  const struct deploy_choices *choices,
                                  const struct deploy_context *c)
{
    SW_CLEANUP(strv_fini) struct strv missing = { 0 };
    SW_CLEANUP(strv_fini) struct strv needed = { 0 };

    for (size_t i = 0; i < choices->upload.n; i++) {
        if (lstat(choices->upload.v[i], &(struct stat){ 0 }) < 0)
            strv_add(&missing, choices->upload.v[i]);
    }
    build_context_select(&c->build, &missing, true, &needed);
    for (size_t i = 0; i < needed.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, needed.v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        deploy_refuse(s->command,
                      "%s is missing, and a build needs it because of --upload\n"
                      "  Create it here, or deploy from a machine that has it.\n"
                      "  To deploy without it, pass --no-upload %s.",
                      relative, word);
    }
}

/* As after a build of "dist" that has failed, or in a clone. */
static void check_emptied_uploads(const struct deploy_source *s,
                                  const struct deploy_choices *choices,
                                  const struct deploy_contexts *all, const struct deploy_context *c)
{
    SW_CLEANUP(strv_fini) struct strv typed = { 0 };
    SW_CLEANUP(strv_fini) struct strv emptied = { 0 };
    SW_CLEANUP(strv_fini) struct strv needed = { 0 };

    uploads_typed(s, "upload", &typed);
    for (size_t i = 0; i < choices->filled.n; i++) {
        const char *path = choices->filled.v[i];

        if (strv_has(&choices->upload, path) && !strv_has(&all->filled, path) &&
            !strv_has(&typed, path) && project_is_directory(path) &&
            (project_git_find(&all->git, path) != nullptr ||
             !project_has_content(path, nullptr, nullptr)))
            strv_add(project_below(path, c->dir) != nullptr ? &needed : &emptied, path);
    }
    build_context_select(&c->build, &emptied, true, &needed);
    for (size_t i = 0; i < needed.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, needed.v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        deploy_refuse(s->command,
                      "%s has none of the untracked files that the last build has got from it\n"
                      "  Create them here, or deploy from a machine that has them.\n"
                      "  To build with it as it is, pass --upload %s.",
                      relative, word);
    }
}

int contexts_select(const struct deploy_source *s, const struct deploy_choices *choices,
                    struct deploy_contexts *out, struct sw_err *err)
{
    if (contexts_list(s, out, err) < 0 || select_all(choices, out, err) < 0)
        return err->code;
    /* The spelling of a tracked name may differ, as on macOS. Finding that out examines every file. */
    if (out->open.n > 0) {
        project_git_read_inodes(&out->git);
        if (select_all(choices, out, err) < 0)
            return err->code;
    }
    questions_refuse_unread(s->command, &out->git);
    for (size_t i = 0; i < out->n; i++) {
        check_missing_uploads(s, choices, &out->v[i]);
        check_emptied_uploads(s, choices, out, &out->v[i]);
    }
    return 0;
}

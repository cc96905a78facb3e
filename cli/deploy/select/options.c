/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/options.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/deploy/read/uploads.h"
#include "cli/project/untracked.h"

static bool exists(const char *path)
{
    return lstat(path, &(struct stat){ 0 }) == 0;
}

static void check_typed(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                        const struct project_tree *t, const char *option)
{
    const struct strv *given = args_list(m->command->typed, option);

    /* Without either, a script may pass the option for the sake of another profile. */
    for (size_t i = 0; i < given->n && t->sources.n + contexts->n > 0; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = uploads_path(m->source, given->v[i]);

        if (*given->v[i] == '\0' ||
            !(project_concerns_mounts(t, path) || contexts_have(contexts, path) ||
              strv_has(&m->source->project.private_files, path)))
            deploy_refuse(
                m->command,
                "--%s \"%s\": no service mounts this path of the project, or builds with it",
                option, given->v[i]);
    }
}

/* The files that were deployed from a missing mount stay, also from one that an upload has got. */
static void check_missing_uploads(const struct deploy_mounts *m, const struct project_tree *t,
                                  const json_t *deployed)
{
    SW_CLEANUP(strv_fini) struct strv typed = { 0 };

    uploads_typed(m->source, "upload", &typed);
    for (size_t i = 0; i < t->upload.n; i++) {
        const char *path = t->upload.v[i];
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);
        const char *own = project_nearest(&m->plan.uploads, path);
        const bool is_own = own != NULL && strcmp(own, path) == 0;

        if (access(path, F_OK) == 0 || json_object_get(t->links, path) != NULL ||
            (is_own ? json_object_get(deployed, relative) != NULL
                    : own != NULL || strv_has(&t->sources, path) || strv_has(&typed, path)))
            continue;
        if (strv_has(&typed, path))
            deploy_refuse(m->command, "--upload %s: this path does not exist", word);
        else
            deploy_refuse(m->command,
                          "%s is missing, and the stack remembers --upload for it\n"
                          "  Create it here, or deploy once from a machine that has it.\n"
                          "  To deploy without it, pass --no-upload %s.",
                          relative, word);
    }
}

static bool was_remembered(const struct deploy_mounts *m, const char *relative)
{
    return json_object_get(js_get(m->cluster->record, "Inputs.Uploads"), relative) != nullptr;
}

/* After a typing error in this option, the upload around it would send the file. */
static void check_exception(const struct deploy_mounts *m, const char *path)
{
    const char *upload = project_nearest(&m->choices->upload, path);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

    if (upload != nullptr && project_is_directory(upload) && !exists(path) &&
        project_nearest(&m->plan.written, path) == nullptr && !was_remembered(m, relative))
        deploy_refuse(
            m->command,
            "--no-upload %s: this path does not exist, and everything beside it is uploaded", word);
}

static void warn_if_ignored(const struct deploy_mounts *m, const struct deploy_context *c,
                            const char *path)
{
    const char *rest = project_below(c->dir, path);
    SW_CLEANUP(sw_free_ptr) char *file = build_context_ignore_file(&c->build);
    SW_CLEANUP(sw_free_ptr) char *shown = project_relative(m->source->dir, file);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);
    struct sw_ignore *ignore = nullptr;
    struct sw_err invalid; /* the build reports it */

    if (rest != nullptr && *rest != '\0' &&
        build_context_rules(&c->build, &ignore, &invalid) == 0 && sw_ignore_has(ignore, rest + 1) &&
        !sw_ignore_enters(ignore, rest + 1))
        compose_warn(&stack_world,
                     "the build does not get %s in spite of --upload, because %s excludes it",
                     relative, shown);
    sw_ignore_free(ignore);
}

/* They may be all that is left of what users have put there, so no deploy deletes them. */
static void mention_remains(const struct deploy_mounts *m, const struct project_tree *t,
                            const json_t *deployed, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);

    if (json_object_get(deployed, relative) == nullptr || strv_has(&t->sources, path) ||
        project_nearest(&m->plan.volumes, path) == nullptr ||
        !json_is_true(json_object_get(js_get(m->cluster->record, "Inputs.Uploads"), relative)))
        return;
    for (const struct project_mount *each = m->plan.mounts;
         each < m->plan.mounts + m->plan.n_mounts; each++) {
        const char *rest = project_below(each->path, path);

        if (rest == nullptr || js_bool(each->mount, "ReadOnly"))
            continue;
        SW_CLEANUP(sw_free_ptr) char *target = project_join(js_str(each->mount, "Target"), rest);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(target);
        SW_CLEANUP(sw_free_ptr) char *program = deploy_program(m->command->cli);

        compose_warn(&stack_world,
                     "%s is no longer sent, but what was uploaded stays in the writable mount. To "
                     "delete it after this deploy: %s service exec %s rm -r %s",
                     relative, program, js_str(each->spec, "Name"), word);
        return;
    }
}

static bool is_omitted_by_build(const struct deploy_contexts *contexts, const char *path)
{
    for (size_t i = 0; i < contexts->n; i++) {
        if (strv_has(&contexts->v[i].omitted, path))
            return true;
    }
    return false;
}

/* The other paths of --no-upload mean more, such as that the deployed files stay, or an exception from an upload. */
static bool answers_question(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                             const struct project_tree *t, const char *path)
{
    if (project_nearest(&m->choices->upload, path) != nullptr)
        return false;
    if (!project_concerns_mounts(t, path))
        return strv_has(&m->choices->ignored, path) || is_omitted_by_build(contexts, path);
    return project_git_decides(&m->plan, &m->git, path) &&
           project_git_find(&m->git, path) == nullptr && !project_contains_any(path, &t->sources);
}

/* Whether @path is sent without its --upload. If that were kept, the later removal of the file would be refused. */
static bool is_redundant(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                         const struct project_tree *t, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *parent = project_join(path, "..");

    if (project_nearest(&m->choices->no_upload, path) != nullptr)
        return false;
    if (!exists(path))
        return project_nearest(&m->plan.uploads, parent) != nullptr &&
               json_object_get(m->choices->links, path) == nullptr;
    return (project_git_find(&m->git, path) != nullptr ||
            project_git_find(&contexts->git, path) != nullptr) &&
           !project_is_directory(path) && !project_git_is_lfs_pointer(path) &&
           !strv_has(&t->sources, path);
}

void options_review(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                    const struct project_tree *t, const json_t *deployed, struct deploy_files *out)
{
    SW_CLEANUP(strv_fini) struct strv declined = { 0 };
    SW_CLEANUP(strv_fini) struct strv uploaded = { 0 };

    check_missing_uploads(m, t, deployed);
    check_typed(m, contexts, t, "upload");
    check_typed(m, contexts, t, "no-upload");
    uploads_typed(m->source, "no-upload", &declined);
    uploads_typed(m->source, "upload", &uploaded);
    for (size_t i = 0; i < declined.n; i++) {
        check_exception(m, declined.v[i]);
        mention_remains(m, t, deployed, declined.v[i]);
        if (answers_question(m, contexts, t, declined.v[i]))
            strv_add(&out->untracked, declined.v[i]);
    }
    for (size_t i = 0; i < uploaded.n; i++) {
        for (size_t k = 0; k < contexts->n && !project_concerns_mounts(t, uploaded.v[i]); k++)
            warn_if_ignored(m, &contexts->v[k], uploaded.v[i]);
    }
    for (size_t i = 0; i < m->choices->upload.n; i++) {
        if (is_redundant(m, contexts, t, m->choices->upload.v[i]))
            strv_add(&out->spent, m->choices->upload.v[i]);
    }
    cmd_append(&out->filled, &contexts->filled);
}

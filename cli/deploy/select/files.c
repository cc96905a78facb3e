/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/files.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/deploy/read/uploads.h"
#include "cli/deploy/select/data.h"
#include "cli/deploy/select/options.h"
#include "cli/deploy/select/parts.h"
#include "cli/project/archive.h"
#include "cli/project/untracked.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/rules/service/project_files.h"

/* Labels of parts, for a later deploy from a machine that does not have the same files. */
#define LABEL_TYPE     "swarm.project.type" /* "file" or "directory"; absent if it has no files */
#define LABEL_UPLOADED "swarm.project.uploaded"
#define LABEL_KEEPS    "swarm.project.keeps-untracked" /* see make_archive() */
#define LABEL_UNSENT   "swarm.project.unsent"          /* project_archive.unsent, one path a line */

static constexpr int PACK_AGAIN = 1;

#define NAMED_MAX 5 /* of the paths that are left out of one mount */

static void add_concerned(const struct project_tree *t, const struct strv *paths, struct strv *out)
{
    for (size_t i = 0; i < paths->n; i++) {
        if (project_concerns_mounts(t, paths->v[i]))
            strv_add(out, paths->v[i]);
    }
}

/* Without an entry for a path inside a mount, the node would delete the tracked files that it has there. The
 * choice lasts until --upload names the path, because the file of this machine goes on differing. */
static void find_unsent(const struct deploy_mounts *m, json_t *deployed, const struct strv *answers,
                        struct project_tree *t)
{
    const json_t *versions;
    const char *relative;

    for (size_t i = 0; i < t->no_upload.n; i++) {
        const char *path = t->no_upload.v[i];
        const char *volume = project_nearest(&t->plan->volumes, path);
        struct stat st;

        if (volume != NULL && strv_has(&t->plan->written, volume) && !strv_has(answers, path) &&
            !strv_has(&t->private_files, path) && !project_contains_any(path, &t->sources) &&
            !project_contains_any(path, &t->upload) &&
            (project_git_find(t->git, path) != NULL || stat(path, &st) < 0 || !S_ISDIR(st.st_mode)))
            strv_add(&t->unsent, path);
    }
    json_object_foreach(deployed, relative, versions)
    {
        SW_CLEANUP(strv_fini) struct strv lines = { 0 };

        text_split(cmd_label(json_array_get(versions, 0), LABEL_UNSENT), '\n', &lines);
        for (size_t i = 0; i < lines.n && *lines.v[i] != '\0'; i++) {
            SW_CLEANUP(sw_free_ptr) char *path = project_join(t->plan->dir, lines.v[i]);
            const bool is_added = project_nearest(&m->choices->untracked, path) != nullptr &&
                                  project_git_find(t->git, path) != nullptr;

            if (!is_added && !project_contains_any(path, &t->upload) &&
                !project_contains_any(path, &t->sources))
                strv_take(&t->unsent, sw_steal(path));
        }
    }
}

/* Whether the service of @outer also mounts @path at the target that it has inside @outer. */
static bool mounts_in_place(const struct project_plan *plan, const struct project_mount *outer,
                            const char *path)
{
    for (const struct project_mount *each = plan->mounts; each < plan->mounts + plan->n_mounts;
         each++) {
        SW_CLEANUP(sw_free_ptr) char *rest = project_target_below(outer->mount, each->mount);

        if (each->spec == outer->spec && strcmp(each->path, path) == 0 && rest != NULL &&
            strcmp(rest, project_below(outer->path, path)) == 0)
            return true;
    }
    return false;
}

/* A file that is mounted by itself is also sent with each mounted directory above it. */
static void check_mounted_private(const struct deploy_mounts *m, const struct project_tree *t,
                                  const char *path)
{
    const struct project_plan *plan = t->plan;
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, path);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

    if (!strv_has(&t->files, path) || strv_has(&t->upload, path) || project_is_declined(t, path))
        return;
    for (const struct project_mount *each = plan->mounts; each < plan->mounts + plan->n_mounts;
         each++) {
        if (project_below(each->path, path) != NULL && !mounts_in_place(plan, each, path))
            deploy_refuse(m->command,
                          "%s: this mount would get the variables or secrets in %s, because "
                          "another mount names that file\n"
                          "  To leave it out, move the file out of the mounted directory.\n"
                          "  If this mount may have it, add --upload %s.",
                          each->place, relative, word);
    }
}

static void read_tree(const struct deploy_mounts *m, json_t *deployed, struct project_tree *tree)
{
    const json_t *versions;
    const char *relative;

    json_object_foreach(deployed, relative, versions)
    {
        SW_CLEANUP(sw_free_ptr) char *path = project_join(m->source->dir, relative);

        if (strcmp(cmd_label(json_array_get(versions, 0), LABEL_TYPE), "file") == 0 &&
            access(path, F_OK) < 0)
            strv_add(&tree->files, path);
    }
    project_tree_read(tree);
    add_concerned(tree, &m->choices->upload, &tree->upload);
    add_concerned(tree, &m->choices->no_upload, &tree->no_upload);
    cmd_append(&tree->no_upload, &tree->plan->imported);
    for (size_t i = 0; i < m->source->project.private_files.n; i++) {
        strv_add(&tree->private_files, m->source->project.private_files.v[i]);
        check_mounted_private(m, tree, m->source->project.private_files.v[i]);
    }
}

/* ---- one mounted path ------------------------------------------------------------------------ */

struct packed {
    const struct project_mount *mount; /* the first one */
    struct deploy_files *out;
    struct strv *undecided; /* of all mounts */
    struct strv declined;   /* the files that tasks have changed, and that the user has left out */
    char *relative;
    struct project_archive archive;
    struct parts_content content; /* of @archive */
    struct sw_err error;          /* why there is no archive; code 0 if there is one */
    json_t *labels;
    json_t *version;   /* NULL if it has no archive */
    const char *state; /* compared with the cluster; NULL if there is nothing to say */
    bool is_kept;      /* @version is the deployed one, and not @archive */
};

static void packed_fini(struct packed *s)
{
    sw_free(s->relative);
    strv_fini(&s->declined);
    project_archive_fini(&s->archive);
    parts_content_fini(&s->content);
    json_decref(s->labels);
    json_decref(s->version);
}

/* A remembered option does not count: only one that the user gives now allows the removal of files. */
static bool is_named(const struct deploy_mounts *m, const char *path)
{
    SW_CLEANUP(strv_fini) struct strv named = { 0 };

    uploads_typed(m->source, "upload", &named);
    uploads_typed(m->source, "no-upload", &named);
    return project_nearest(&named, path) != NULL || project_contains_any(path, &named);
}

/* Whether this looks like a clone without the keys or the build output that were deployed from a read-only mount. */
static bool lacks_untracked_files(const struct deploy_mounts *m, const json_t *newest,
                                  const struct project_archive *a)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = project_join(m->source->dir, cmd_label(newest, PARTS_LABEL_UNTRACKED));

    return a->first_untracked == NULL && access(path, F_OK) < 0 && !is_named(m, path);
}

/* 2.0 has put uploads into the archive of the mount above them. */
static bool has_new_upload_inside(const struct project_tree *t, const json_t *deployed,
                                  const char *path)
{
    for (size_t i = 0; i < t->plan->uploads.n; i++) {
        const char *rest = project_below(path, t->plan->uploads.v[i]);
        SW_CLEANUP(sw_free_ptr)
        char *relative = project_relative(t->plan->dir, t->plan->uploads.v[i]);

        if (rest != nullptr && *rest != '\0' && json_object_get(deployed, relative) == nullptr)
            return true;
    }
    return false;
}

/* Refuses the deploy if it would remove files of the newest version that the user may still want. */
static void check_removals(const struct deploy_mounts *m, const struct project_tree *t,
                           const json_t *deployed, const struct packed *s)
{
    const json_t *newest = json_array_get(json_object_get(deployed, s->relative), 0);
    const struct project_archive *a = &s->archive;
    const char *path = s->mount->path;
    const bool has_option = is_named(m, path);
    /* There, a missing file was deleted on purpose, and the node protects those with data. */
    const bool only_tracked = project_nearest(&t->plan->writable, path) != NULL &&
                              project_nearest(&t->git->listed, path) != NULL;
    const bool is_empty = a->n_files == 0 && *cmd_label(newest, LABEL_TYPE) != '\0';
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(s->relative);

    if (!has_option && !a->needs_upload && !has_new_upload_inside(t, deployed, path) &&
        *cmd_label(newest, LABEL_UPLOADED) != '\0') {
        deploy_refuse(m->command,
                      "%s: %s has untracked files that were sent with --upload\n"
                      "  Repeat that option to send them as they are here.\n"
                      "  Pass --no-upload %s to keep the deployed files.",
                      s->mount->place, s->relative, word);
    } else if (!only_tracked && (is_empty ? !has_option : lacks_untracked_files(m, newest, a))) {
        /* An upload of a directory with tracked files would send all its untracked ones from now on. */
        const bool names_file = !is_empty && project_git_find(t->git, path) != nullptr;
        SW_CLEANUP(sw_free_ptr)
        char *file = project_shell_word(cmd_label(newest, PARTS_LABEL_UNTRACKED));

        deploy_refuse(m->command,
                      "%s: %s lacks files that were deployed from it%s%s\n"
                      "  Pass --no-upload %s to keep all deployed files.\n"
                      "  Pass --%s %s to remove the missing ones.",
                      s->mount->place, s->relative, is_empty ? "" : ", such as ",
                      is_empty ? "" : cmd_label(newest, PARTS_LABEL_UNTRACKED), word,
                      names_file ? "no-upload" : "upload", names_file ? file : word);
    } else if (a->withholds_private && *cmd_label(newest, PARTS_LABEL_NO_PRIVATE) == '\0') {
        for (size_t i = 0; i < a->private_files.n; i++) {
            SW_CLEANUP(sw_free_ptr) char *file = project_shell_word(a->private_files.v[i]);

            deploy_refuse(m->command,
                          "%s: %s has variables or secrets, and the deployed mount may have it\n"
                          "  If the application reads it there, add --upload %s.\n"
                          "  Otherwise add --no-upload %s once, to remove it.",
                          s->mount->place, a->private_files.v[i], file, file);
        }
    }
}

static json_t *labels_for(const struct deploy_mounts *m, const struct project_tree *t,
                          const struct packed *s)
{
    const struct project_archive *a = &s->archive;
    SW_CLEANUP(sw_free_ptr) char *unsent = strv_join(&a->unsent, "\n");
    json_t *labels = json_object();

    js_put(labels, STACK_LABEL, m->command->stack);
    js_put(labels, SW_LABEL_PROJECT_PATH, s->relative);
    js_put(labels, PARTS_LABEL_INDEX, "true");
    if (a->n_files > 0 ||
        (strv_has(&t->plan->imported, s->mount->path) && strv_has(&t->files, s->mount->path)))
        js_put(labels, LABEL_TYPE, strv_has(&t->files, s->mount->path) ? "file" : "directory");
    if (a->needs_upload)
        js_put(labels, LABEL_UPLOADED, "true");
    if (t->keeps_untracked)
        js_put(labels, LABEL_KEEPS, "true");
    if (*unsent != '\0')
        js_put(labels, LABEL_UNSENT, unsent);
    if (!a->sends_private)
        js_put(labels, PARTS_LABEL_NO_PRIVATE, "true");
    if (a->first_untracked != NULL)
        js_put(labels, PARTS_LABEL_UNTRACKED, a->first_untracked);
    return labels;
}

/* What one mount names, such as "./certs", is not meant for each mount above it. */
static void check_nested_sources(const struct deploy_mounts *m, const struct project_tree *t,
                                 const struct packed *s)
{
    const struct project_plan *plan = t->plan;

    for (size_t i = 0; i < t->sources.n && project_git_find(t->git, s->mount->path) != nullptr;
         i++) {
        const char *path = t->sources.v[i];
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(plan->dir, path);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        if (project_git_find(t->git, path) != nullptr ||
            project_nearest(&t->upload, path) != nullptr || strv_has(&t->private_files, path) ||
            !project_contains_any(path, &s->archive.files))
            continue;
        for (const struct project_mount *each = s->mount; each < plan->mounts + plan->n_mounts;
             each++) {
            if (strcmp(each->path, s->mount->path) == 0 && !mounts_in_place(plan, each, path))
                deploy_refuse(m->command,
                              "%s: this mount would get %s, which Git does not track, because "
                              "another mount names it\n"
                              "  To leave it out, move it out of the mounted directory.\n"
                              "  If this mount may have it, add --upload %s.",
                              each->place, relative, word);
        }
    }
}

/* Ignored directories usually have a local database. One with the output of a build would be missed. */
static void check_build_output(const struct deploy_mounts *m, const struct packed *s)
{
    static const char *const names[] = {
        "/dist", "/build", "/out", "/public", "/_site", "/target"
    };
    SW_CLEANUP(sw_free_ptr) char *index = cli_printf("%s/index.html", s->mount->path);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(s->relative);
    bool is_output = access(index, F_OK) == 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++)
        is_output |= text_suffix(s->mount->path, names[i]);
    if (is_output && s->archive.n_files == 0 && s->archive.untracked.n > 0 &&
        !s->archive.is_declined &&
        json_object_get(m->cluster->services, js_str(s->mount->spec, "Name")) == NULL)
        deploy_refuse(
            m->command,
            "%s: Git tracks no file of %s and a service can write there, so it would be empty\n"
            "  To send its files, mount it with :ro, or pass --upload %s.\n"
            "  To start with an empty directory, pass --no-upload %s.",
            s->mount->place, s->relative, word, word);
}

/* Return: true if the archive needs further entries, without which the node would warn of those files in every deploy. */
static bool keep_declined(struct project_tree *t, const struct packed *s)
{
    const size_t n = t->unsent.n;

    for (size_t i = 0; i < s->declined.n; i++) {
        const char *path = s->declined.v[i];

        if (project_nearest(&t->unsent, path) == nullptr &&
            project_git_find(t->git, path) == nullptr &&
            project_git_decides(t->plan, t->git, path) && !strv_has(&t->private_files, path))
            strv_add(&t->unsent, path);
    }
    return t->unsent.n > n;
}

/* Return: 0; PACK_AGAIN; an error of the client. */
static int choose_version(const struct deploy_mounts *m, struct project_tree *tree,
                          const json_t *deployed, struct packed *s, struct sw_err *err)
{
    const json_t *versions = json_object_get(deployed, s->relative);
    const struct project_archive *a = &s->archive;
    json_t *newest = json_array_get(versions, 0), *same = NULL;

    /* A fresh clone does not have the untracked keys, and must not remove them from the nodes. */
    s->is_kept = (a->is_missing || a->is_declined) && *cmd_label(newest, LABEL_TYPE) != '\0';
    if (s->is_kept) {
        s->version = json_incref(newest);
        return 0;
    }
    if (parts_find(m->cluster, versions, s->labels, &s->content, &same, err) < 0)
        return err->code;
    if (same == NULL && newest != NULL)
        check_removals(m, tree, deployed, s);
    if ((a->tar.len > 0 || newest != NULL) &&
        data_check(m, tree, s->mount, a, same == NULL, &s->declined, s->out))
        same = NULL;
    if (keep_declined(tree, s))
        return PACK_AGAIN;
    if (a->tar.len > 0)
        s->version = same != NULL ? json_incref(same)
                                  : parts_add(m->command->stack, s->labels, &s->content, s->out);
    if (newest != NULL)
        s->state = same != NULL ? "unchanged" : "changed";
    return 0;
}

static void print_left_out(const char *reason, const struct strv *paths)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;

    for (size_t i = 0; i < SW_MIN(paths->n, NAMED_MAX); i++)
        sw_buf_printf(&list, "%s%s", i > 0 ? ", " : "", paths->v[i]);
    if (paths->n > NAMED_MAX)
        sw_buf_printf(&list, " and %zu more", paths->n - NAMED_MAX);
    if (paths->n > 0)
        escape_print_line(stdout, "  left out (%s): %s", reason, sw_buf_str(&list));
}

static bool is_news(const struct deploy_mounts *m, const struct packed *s)
{
    const json_t *old;
    size_t i;

    /* The refusal for an upload that does not exist says enough. */
    if (s->archive.is_missing && !s->is_kept && strv_has(&m->plan.uploads, s->mount->path))
        return false;
    if (s->is_kept || s->state != NULL)
        return s->state != NULL && strcmp(s->state, "changed") == 0;
    json_array_foreach(js_get(cluster_spec(m->cluster, s->mount->spec), PROJECT_MOUNTS), i, old)
    {
        if (s->version == NULL && js_is(old, "Target", js_str(s->mount->mount, "Target")) &&
            js_is(old, "Source", js_str(s->mount->mount, "Source")))
            return false;
    }
    return true;
}

static void print_source(const struct packed *s)
{
    const struct project_archive *a = &s->archive;
    const char *volume = js_str(s->mount->mount, "Source");
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;

    if (s->state != NULL)
        sw_buf_printf(&line, "%s, ", s->state);
    if (s->is_kept)
        sw_buf_printf(&line, "not %s, so the deployed files stay",
                      a->is_missing ? "found here" : "sent");
    else if (a->n_files > 0)
        sw_buf_printf(&line, "%zu file%s", a->n_files, a->n_files > 1 ? "s" : "");
    else if (a->is_declined)
        sw_buf_puts(&line, "not sent");
    else
        sw_buf_puts(&line, a->is_missing ? "not found here" : "no files to send");
    if (*volume != '\0')
        sw_buf_printf(&line, " (volume %s)", volume);
    escape_print_line(stdout, "%s: %s", s->relative, sw_buf_str(&line));
    print_left_out("not tracked by Git", &a->untracked);
    print_left_out("the cluster's data, until --upload names it", &a->unsent);
    print_left_out("recovery key; move it out of the project", &a->recovery_keys);
    print_left_out("socket, device, FIFO or .git", &a->special);
    for (size_t i = 0; i < a->private_files.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(a->private_files.v[i]);

        escape_print_line(stdout,
                          "  left out (variables or secrets): %s. If the application reads it "
                          "there, pass --upload %s",
                          a->private_files.v[i], word);
    }
    fflush(stdout);
    if (a->is_missing && !s->is_kept && *volume == '\0')
        compose_warn(&stack_world,
                     "%s: %s does not exist, so the read-only mount is an empty directory",
                     s->mount->place, s->relative);
}

/* After "stack rm", no deployed version says whether a remembered --upload has sent untracked files. A clone without any
 * must not delete them from the volume, nor must its later deploys, until the option is typed. */
static int make_archive(const struct deploy_mounts *m, struct project_tree *tree,
                        const json_t *newest, const char *path, struct packed *s)
{
    int r;

    tree->keeps_untracked = (newest != nullptr ? *cmd_label(newest, LABEL_KEEPS) != '\0'
                                               : js_is(m->cluster->record, "State", "removed")) &&
                            (project_nearest(&tree->upload, path) != nullptr ||
                             project_contains_any(path, &tree->upload)) &&
                            !is_named(m, path);
    r = project_archive_make(tree, path, &s->archive, &s->error);
    if (r < 0 || !tree->keeps_untracked || !s->archive.needs_upload)
        return r;
    project_archive_discard(tree, &s->archive);
    tree->keeps_untracked = false;
    return project_archive_make(tree, path, &s->archive, &s->error);
}

static void pack_source(const struct deploy_mounts *m, struct project_tree *tree,
                        const json_t *deployed, const char *path, struct packed *s)
{
    s->relative = project_relative(tree->plan->dir, path);
    s->mount = tree->plan->mounts;
    while (strcmp(s->mount->path, path) != 0)
        s->mount++;
    s->error.code =
        make_archive(m, tree, json_array_get(json_object_get(deployed, s->relative), 0), path, s);
    if (s->error.code < 0)
        return;
    s->labels = labels_for(m, tree, s);
    parts_content_init(&s->content, &s->archive);
    parts_prefetch(m->cluster, json_object_get(deployed, s->relative), s->labels, &s->content);
}

static void pack_again(const struct deploy_mounts *m, struct project_tree *tree,
                       const json_t *deployed, struct packed *s)
{
    const struct packed first = *s;

    project_archive_discard(tree, &s->archive);
    packed_fini(s);
    *s = (struct packed){ .out = first.out, .undecided = first.undecided };
    pack_source(m, tree, deployed, first.mount->path, s);
}

static int prepare_source(const struct deploy_mounts *m, struct project_tree *tree,
                          const json_t *deployed, struct packed *s, struct sw_err *err)
{
    const struct project_plan *plan = tree->plan;
    int r = s->error.code;

    if (r == SW_E_INVALID) {
        deploy_refuse(m->command, "%s: %s: %s", s->mount->place, s->relative, s->error.msg);
        return 0;
    }
    if (r < 0)
        *err = s->error;
    else
        r = choose_version(m, tree, deployed, s, err);
    if (r < 0)
        return sw_err_wrap(err, "%s: %s", s->mount->place, s->relative);
    if (r == PACK_AGAIN) { /* each time with more paths in tree->unsent */
        pack_again(m, tree, deployed, s);
        return prepare_source(m, tree, deployed, s, err);
    }
    check_nested_sources(m, tree, s);
    check_build_output(m, s);
    cmd_append(s->undecided, &s->archive.undecided);
    if (!strv_has(&plan->imported, s->mount->path) && (m->command->is_preview || is_news(m, s)))
        print_source(s);
    for (const struct project_mount *each = s->mount; each < plan->mounts + plan->n_mounts;
         each++) {
        if (strcmp(each->path, s->mount->path) == 0)
            parts_refer(js_str(each->spec, "Name"), js_str(each->mount, "Target"), s->version,
                        s->out);
    }
    return 0;
}

static int ask_about(const struct deploy_choices *choices, const struct strv *undecided,
                     struct questions *out, struct sw_err *err)
{
    json_auto_t *patterns = json_object();

    if (project_find_patterns(undecided, patterns, err) < 0)
        return err->code;
    for (size_t i = 0; i < undecided->n; i++) {
        const char *path = undecided->v[i];
        const char *pattern = json_string_value(json_object_get(patterns, path));

        if (choice_for_untracked(choices, path, pattern) == CHOICE_OPEN)
            questions_add(
                out, (struct question){ .path = cli_strdup(path),
                                        .is_directory = project_is_directory(path),
                                        .pattern = pattern != NULL ? cli_strdup(pattern) : NULL });
    }
    return 0;
}

/* All paths are packed first, so that they are compared with the cluster in one round trip. */
static int prepare_sources(const struct deploy_mounts *m, struct project_tree *tree,
                           const struct questions *of_builds, const json_t *deployed,
                           struct deploy_files *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct packed *all = cli_alloc((tree->sources.n + 1) * sizeof(*all));
    SW_CLEANUP(strv_fini) struct strv undecided = { 0 };
    int r = 0;

    for (size_t i = 0; i < tree->sources.n; i++) {
        all[i].out = out;
        all[i].undecided = &undecided;
        pack_source(m, tree, deployed, tree->sources.v[i], &all[i]);
    }
    for (size_t i = 0; i < tree->sources.n; i++) {
        if (r == 0)
            r = prepare_source(m, tree, deployed, &all[i], err);
        for (size_t k = 0; k < of_builds->n; k++) {
            if (project_contains_any(of_builds->v[k].path, &all[i].archive.files))
                sw_strs_insert(&out->mounted, of_builds->v[k].path);
        }
        packed_fini(&all[i]);
    }
    return r < 0 ? r : ask_about(m->choices, &undecided, &out->open, err);
}

int files_select(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                 struct deploy_files *out, struct sw_err *err)
{
    SW_CLEANUP(project_tree_fini)
    struct project_tree tree = { .plan = &m->plan, .git = &m->git, .links = m->choices->links };
    json_auto_t *deployed = NULL;

    out->references = json_object();
    cmd_append(&tree.no_upload, &m->excluded);
    deployed = parts_deployed(m->cluster);
    /* The files of earlier deploys must not replace imported ones. */
    for (size_t i = 0; i < m->plan.imported.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *relative = project_relative(m->plan.dir, m->plan.imported.v[i]);

        json_object_del(deployed, relative);
    }
    read_tree(m, deployed, &tree);
    questions_refuse_unread(m->command, &m->git);
    options_review(m, contexts, &tree, deployed, out);
    find_unsent(m, deployed, &out->untracked, &tree);
    return prepare_sources(m, &tree, &contexts->open, deployed, out, err);
}

void files_fini(struct deploy_files *f)
{
    json_decref(f->references);
    json_decref(f->parts);
    json_decref(f->chunks);
    strv_fini(&f->sent);
    strv_fini(&f->spent);
    strv_fini(&f->permits);
    questions_fini(&f->open);
    strv_fini(&f->untracked);
    strv_fini(&f->filled);
    strv_fini(&f->mounted);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/files.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/deploy/read/uploads.h"
#include "cli/deploy/select/data.h"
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

#define NAMED_MAX 5 /* of the paths that are left out of one mount */

static bool concerns_mounts(const struct project_tree *t, const char *path)
{
    return project_nearest(&t->sources, path) != NULL || project_contains_any(path, &t->sources);
}

static void check_typed(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                        const struct project_tree *t, const char *option)
{
    const struct strv *given = args_list(m->command->typed, option);

    /* Without either, a script may pass the option for the sake of another profile. */
    for (size_t i = 0; i < given->n && t->sources.n + contexts->n > 0; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = uploads_path(m->source, given->v[i]);

        if (*given->v[i] == '\0' || !(concerns_mounts(t, path) || contexts_have(contexts, path) ||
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

static void add_concerned(const struct project_tree *t, const struct strv *paths, struct strv *out)
{
    for (size_t i = 0; i < paths->n; i++) {
        if (concerns_mounts(t, paths->v[i]))
            strv_add(out, paths->v[i]);
    }
}

/* Without an entry for a path inside a mount, the node would delete the tracked files that it has there. The
 * choice lasts until --upload names the path, because the file of this machine goes on differing. */
static void find_unsent(json_t *deployed, struct project_tree *t)
{
    const json_t *versions;
    const char *relative;

    for (size_t i = 0; i < t->no_upload.n; i++) {
        const char *path = t->no_upload.v[i];
        const char *volume = project_nearest(&t->plan->volumes, path);
        struct stat st;

        if (volume != NULL && strv_has(&t->plan->written, volume) &&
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

            if (!project_contains_any(path, &t->upload) && !project_contains_any(path, &t->sources))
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
    check_missing_uploads(m, tree, deployed);
    cmd_append(&tree->no_upload, &tree->plan->imported);
    for (size_t i = 0; i < m->source->project.private_files.n; i++) {
        strv_add(&tree->private_files, m->source->project.private_files.v[i]);
        check_mounted_private(m, tree, m->source->project.private_files.v[i]);
    }
    find_unsent(deployed, tree);
}

/* ---- one mounted path ------------------------------------------------------------------------ */

struct packed {
    const struct project_mount *mount; /* the first one */
    struct deploy_files *out;
    struct strv *undecided; /* of all mounts */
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

/* Refuses the deploy if it would remove files of the version @newest that the user may still want. */
static void check_removals(const struct deploy_mounts *m, const struct project_tree *t,
                           const json_t *newest, const struct packed *s)
{
    const struct project_archive *a = &s->archive;
    const char *path = s->mount->path;
    const bool has_option = is_named(m, path);
    /* There, a missing file was deleted on purpose, and the node protects those with data. */
    const bool only_tracked = project_nearest(&t->plan->writable, path) != NULL &&
                              project_nearest(&t->git->listed, path) != NULL;
    const bool is_empty = a->n_files == 0 && *cmd_label(newest, LABEL_TYPE) != '\0';
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(s->relative);

    if (!has_option && !a->needs_upload && !project_contains_any(path, &t->plan->uploads) &&
        *cmd_label(newest, LABEL_UPLOADED) != '\0') {
        deploy_refuse(m->command,
                      "%s: %s has untracked files that were sent with --upload\n"
                      "  Repeat that option to send them as they are here.\n"
                      "  Pass --no-upload %s to keep the deployed files.",
                      s->mount->place, s->relative, word);
    } else if (!only_tracked && (is_empty ? !has_option : lacks_untracked_files(m, newest, a))) {
        deploy_refuse(m->command,
                      "%s: %s lacks files that were deployed from it%s%s\n"
                      "  Pass --no-upload %s to keep all deployed files.\n"
                      "  Pass --upload %s to remove the missing ones.",
                      s->mount->place, s->relative, is_empty ? "" : ", such as ",
                      is_empty ? "" : cmd_label(newest, PARTS_LABEL_UNTRACKED), word, word);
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

static int choose_version(const struct deploy_mounts *m, const struct project_tree *tree,
                          const json_t *versions, struct packed *s, struct sw_err *err)
{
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
        check_removals(m, tree, newest, s);
    if ((a->tar.len > 0 || newest != NULL) &&
        data_check(m, tree, s->mount, a, same == NULL, s->out))
        same = NULL;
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
    const size_t n_entries = tree->n_entries, len_bytes = tree->len_bytes;
    int r;

    tree->keeps_untracked = (newest != nullptr ? *cmd_label(newest, LABEL_KEEPS) != '\0'
                                               : js_is(m->cluster->record, "State", "removed")) &&
                            (project_nearest(&tree->upload, path) != nullptr ||
                             project_contains_any(path, &tree->upload)) &&
                            !is_named(m, path);
    r = project_archive_make(tree, path, &s->archive, &s->error);
    if (r < 0 || !tree->keeps_untracked || !s->archive.needs_upload)
        return r;
    project_archive_fini(&s->archive);
    s->archive = (struct project_archive){ 0 };
    tree->n_entries = n_entries;
    tree->len_bytes = len_bytes;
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

static int prepare_source(const struct deploy_mounts *m, const struct project_tree *tree,
                          const json_t *deployed, struct packed *s, struct sw_err *err)
{
    const struct project_plan *plan = tree->plan;

    if (s->error.code == SW_E_INVALID) {
        deploy_refuse(m->command, "%s: %s: %s", s->mount->place, s->relative, s->error.msg);
        return 0;
    }
    if (s->error.code < 0)
        *err = s->error;
    if (s->error.code < 0 ||
        choose_version(m, tree, json_object_get(deployed, s->relative), s, err) < 0)
        return sw_err_wrap(err, "%s: %s", s->mount->place, s->relative);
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

        if (choice_by_pattern(choices, pattern) == CHOICE_OPEN)
            questions_add(
                out, (struct question){ .path = cli_strdup(path),
                                        .is_directory = project_is_directory(path),
                                        .pattern = pattern != NULL ? cli_strdup(pattern) : NULL });
    }
    return 0;
}

/* All paths are packed first, so that they are compared with the cluster in one round trip. */
static int prepare_sources(const struct deploy_mounts *m, struct project_tree *tree,
                           const json_t *deployed, struct deploy_files *out, struct sw_err *err)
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
        packed_fini(&all[i]);
    }
    return r < 0 ? r : ask_about(m->choices, &undecided, &out->open, err);
}

/* The other paths of --no-upload mean more than their pattern, such as that the deployed files stay. */
static void find_covered(const struct deploy_mounts *m, const struct project_tree *t,
                         struct strv *out)
{
    for (size_t i = 0; i < m->choices->ignored.n; i++) {
        const char *path = m->choices->ignored.v[i];

        if (!concerns_mounts(t, path) ||
            (project_git_decides(&m->plan, &m->git, path) &&
             project_git_find(&m->git, path) == NULL && !project_contains_any(path, &t->sources)))
            strv_add(out, path);
    }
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
    check_typed(m, contexts, &tree, "upload");
    check_typed(m, contexts, &tree, "no-upload");
    find_covered(m, &tree, &out->by_pattern);
    return prepare_sources(m, &tree, deployed, out, err);
}

void files_fini(struct deploy_files *f)
{
    json_decref(f->references);
    json_decref(f->parts);
    json_decref(f->chunks);
    strv_fini(&f->sent);
    strv_fini(&f->replaced);
    strv_fini(&f->permits);
    questions_fini(&f->open);
    strv_fini(&f->by_pattern);
}

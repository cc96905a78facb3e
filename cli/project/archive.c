/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/archive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/project/untracked.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/rules/recovery_key.h"
#include "common/rules/service/project_files.h"
#include "common/tar/tar.h"

#define TOO_LARGE_ADVICE "Build large content into an image, or leave it out with --no-upload PATH"

static constexpr int LEFT_OUT = 1;

/* Which files are selected at a path. */
enum rule {
    RULE_ALL,       /* no task can write there, or a mount names the file */
    RULE_UPLOAD,    /* all, because of --upload */
    RULE_TRACKED,   /* those that Git tracks */
    RULE_NONE,      /* because of --no-upload */
    RULE_UNDECIDED, /* there is no Git and no option, so a file is an error */
};

struct walk {
    struct project_tree *tree;
    struct project_archive *out;
    const char *root;
    uint64_t len_bytes; /* of the content, the names and the targets of links */
    bool is_external;   /* a symbolic link leads from the project to the root */
    bool has_content;   /* more than a root with the default mode */
};

/* ---- the mounts ------------------------------------------------------------------------------ */

/* Return: for sw_free(); NULL if @source is in @dir and a symbolic link leads out of it. */
static char *resolve_inside(const char *dir, const char *source)
{
    char real_dir[PATH_MAX], real[PATH_MAX];
    const char *rest;

    if (realpath(dir, real_dir) == NULL || realpath(source, real) == NULL)
        return cli_strdup(source);
    rest = project_below(real_dir, real);
    if (rest != NULL)
        return project_join(dir, rest);
    return project_below(dir, source) != NULL ? NULL : cli_strdup(source);
}

char *project_resolve(const char *dir, const char *source)
{
    SW_CLEANUP(sw_free_ptr) char *clean = project_join(source, ".");
    char *resolved = resolve_inside(dir, clean);

    return resolved != NULL ? resolved : sw_steal(clean);
}

static bool mounts_a_file(const struct project_tree *t, const json_t *mount)
{
    struct stat st;

    for (size_t i = 0; i < t->plan->n_mounts; i++) {
        if (t->plan->mounts[i].mount == mount)
            return strv_has(&t->files, t->plan->mounts[i].path);
    }
    /* For a path on the nodes, such as /etc/localtime, this machine is the only indication. */
    return *js_str(mount, "Source") == '/' && stat(js_str(mount, "Source"), &st) == 0 &&
           !S_ISDIR(st.st_mode);
}

/* So the archives above it are the same in a clone that lacks it. */
static bool has_own_archive(const struct project_tree *t, const char *path)
{
    return strv_has(&t->plan->uploads, path) && strv_has(&t->sources, path);
}

/* The container runtime cannot create a mount point in a read-only mount. */
static void add_mount_points(struct project_tree *t, const struct project_mount *outer)
{
    const json_t *inner;
    size_t i;

    json_array_foreach(js_get(outer->spec, PROJECT_MOUNTS), i, inner)
    {
        SW_CLEANUP(sw_free_ptr) char *rest = project_target_below(outer->mount, inner);
        SW_CLEANUP(sw_free_ptr) char *path = project_join(outer->path, rest != NULL ? rest : "");

        /* An upload in the same volume is its own mount point. */
        if (rest != NULL && *rest != '\0' &&
            !(has_own_archive(t, path) && project_nearest(&t->plan->volumes, outer->path) != NULL &&
              js_is(inner, "Source", js_str(outer->mount, "Source"))))
            strv_take(mounts_a_file(t, inner) ? &t->mount_files : &t->mount_dirs, sw_steal(path));
    }
}

bool project_git_decides(const struct project_plan *plan, const struct project_git *git,
                         const char *path)
{
    const char *nearest = "";

    for (size_t i = 0; i < plan->n_mounts; i++) {
        if (project_below(plan->mounts[i].path, path) != nullptr &&
            strlen(plan->mounts[i].path) > strlen(nearest))
            nearest = plan->mounts[i].path;
    }
    return strcmp(nearest, path) != 0 && project_git_find(git, nearest) != nullptr;
}

/* Whether @path is mounted, lies in a mount with tracked files, and no mount at or above it is writable. */
static bool is_nested_read_only(const struct project_plan *plan, const struct project_git *git,
                                const char *path)
{
    bool is_source = false, is_nested = false;

    for (const struct project_mount *m = plan->mounts; m < plan->mounts + plan->n_mounts; m++) {
        const char *rest = project_below(m->path, path);

        if (rest == nullptr)
            continue;
        if (!js_bool(m->mount, "ReadOnly"))
            return false;
        is_source |= *rest == '\0';
        is_nested |= *rest != '\0' && project_git_find(git, m->path) != nullptr;
    }
    return is_source && is_nested;
}

int project_read_git(struct project_plan *plan, const struct strv *upload, const json_t *links,
                     struct project_git *out, struct sw_err *err)
{
    for (size_t i = 0; i < plan->n_mounts; i++) {
        if (project_git_list(out, plan->mounts[i].path, err) < 0)
            return err->code;
    }
    project_git_read_inodes(out);
    for (size_t i = 0; i < upload->n; i++) {
        const char *path = upload->v[i];

        if ((project_git_decides(plan, out, path) || is_nested_read_only(plan, out, path)) &&
            project_git_find(out, path) == nullptr && strcmp(sw_path_base(path), ".git") != 0 &&
            json_object_get(links, path) == nullptr && !project_is_recovery_key(path))
            sw_strs_insert(&plan->uploads, path);
    }
    for (size_t i = plan->uploads.n; i-- > 0;) {
        SW_CLEANUP(sw_free_ptr) char *parent = project_join(plan->uploads.v[i], "..");

        if (project_nearest(&plan->uploads, parent) != nullptr)
            strv_remove(&plan->uploads, i);
    }
    return 0;
}

void project_tree_read(struct project_tree *t)
{
    for (size_t i = 0; i < t->plan->n_mounts; i++)
        sw_strs_insert(&t->sources, t->plan->mounts[i].path);
    for (size_t i = 0; i < t->sources.n; i++) {
        const char *path = t->sources.v[i];
        struct stat st;
        bool exists = stat(path, &st) == 0;

        if (exists && !S_ISDIR(st.st_mode))
            strv_add(&t->files, path);
        /* The update of an outer directory must not remove one that another task has mounted. */
        if (!strv_has(&t->files, path))
            strv_add(&t->mount_dirs, path);
    }
    for (size_t i = 0; i < t->plan->n_mounts; i++) {
        if (js_bool(t->plan->mounts[i].mount, "ReadOnly"))
            add_mount_points(t, &t->plan->mounts[i]);
    }
}

void project_tree_fini(struct project_tree *t)
{
    strv_fini(&t->upload);
    strv_fini(&t->no_upload);
    strv_fini(&t->files);
    strv_fini(&t->unsent);
    strv_fini(&t->private_files);
    strv_fini(&t->sources);
    strv_fini(&t->mount_dirs);
    strv_fini(&t->mount_files);
}

/* ---- selection ------------------------------------------------------------------------------- */

static bool is_never_sent(const struct project_tree *t, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(t->plan->dir, path);
    const char *name = sw_path_base(relative);

    if (project_is_placeholder(relative))
        return !strv_has(&t->sources, path);
    return strcmp(name, ".git") == 0 || strstr(relative, "/.git/") != NULL;
}

bool project_concerns_mounts(const struct project_tree *t, const char *path)
{
    return project_nearest(&t->sources, path) != NULL || project_contains_any(path, &t->sources);
}

bool project_is_declined(const struct project_tree *t, const char *path)
{
    const char *yes = project_nearest(&t->upload, path);
    const char *no = project_nearest(&t->no_upload, path);

    return no != NULL && (yes == NULL || strlen(no) >= strlen(yes));
}

static enum rule rule_at(const struct walk *w, const char *path)
{
    const struct project_tree *t = w->tree;
    const char *no = project_nearest(&t->no_upload, path);

    if (project_nearest(&t->unsent, path) != NULL)
        return RULE_NONE;
    /* "--no-upload ." is about the writable directories, not about each mount below it. */
    if (!w->is_external &&
        (no == NULL || project_nearest(&t->sources, no) != project_nearest(&t->sources, path)) &&
        (strv_has(&t->files, path) || project_nearest(&t->plan->writable, path) == NULL))
        return RULE_ALL;
    if (project_is_declined(t, path))
        return RULE_NONE;
    if (project_nearest(&t->upload, path) != NULL)
        return RULE_UPLOAD;
    /* For a link to a single file, Git has answered about the link and not about the file. */
    if (strv_has(&t->files, path) || project_nearest(&t->git->listed, path) == NULL)
        return RULE_UNDECIDED;
    return RULE_TRACKED;
}

static bool is_tracked(const struct walk *w, const char *path)
{
    return project_git_find(w->tree->git, path) != NULL;
}

static bool is_child(const char *dir, const char *path)
{
    const char *rest = project_below(dir, path);

    return rest != NULL && strrchr(rest, '/') == rest;
}

/* If so, the node takes the absence of an untracked file from @dir for its deletion. */
static bool is_sent_completely(const struct walk *w, const char *dir)
{
    const struct project_tree *t = w->tree;

    for (size_t i = 0; i < t->no_upload.n; i++) {
        if (is_child(dir, t->no_upload.v[i]) && !strv_has(&t->mount_dirs, t->no_upload.v[i]) &&
            !strv_has(&t->private_files, t->no_upload.v[i]))
            return false;
    }
    for (size_t i = 0; i < t->files.n; i++) {
        if (is_child(dir, t->files.v[i]) && access(t->files.v[i], F_OK) < 0)
            return false;
    }
    return rule_at(w, dir) == RULE_UPLOAD && !t->keeps_untracked;
}

/* For a file that is mounted by itself, Git is not asked, so that "git add" restarts nothing. */
static uint32_t uid_of(const struct walk *w, const char *path, bool is_dir)
{
    const struct project_plan *plan = w->tree->plan;
    const bool untracked = is_dir ? is_sent_completely(w, path)
                                  : !is_tracked(w, path) || strv_has(&w->tree->files, path);

    return untracked && project_nearest(&plan->volumes, path) != NULL ? SW_PROJECT_UID_UNTRACKED
                                                                      : 0;
}

static bool is_mount_point(const struct project_tree *t, const char *path)
{
    return project_contains_any(path, &t->mount_dirs) ||
           project_contains_any(path, &t->mount_files);
}

/* The result does not depend on the umask of a checkout, or on what a local container has done to its
 * data directory. Other modes were set on purpose. */
static uint32_t mode_of(const struct walk *w, const char *path, const struct stat *st)
{
    const json_t *checkout = project_git_find(w->tree->git, path);
    uint32_t mode = st->st_mode & 0777;

    if ((mode & 0666) == 0664 ||
        (checkout != NULL && (mode & 0666) == json_integer_value(checkout)) ||
        (S_ISDIR(st->st_mode) && !(mode & S_IWOTH) && rule_at(w, path) != RULE_ALL &&
         rule_at(w, path) != RULE_UPLOAD))
        return S_ISDIR(st->st_mode) || (mode & S_IXUSR) ? 0755 : 0644;
    return mode;
}

char *project_shell_word(const char *text)
{
    struct sw_buf word = SW_BUF_INIT;

    if (strpbrk(text, " \t\n\"'`$&|;<>()[]{}*?!#\\") == NULL)
        return cli_strdup(text);
    sw_buf_putc(&word, '\'');
    for (; *text != '\0'; text++)
        sw_buf_add(&word, *text == '\'' ? "'\\''" : text, *text == '\'' ? 4 : 1);
    sw_buf_putc(&word, '\'');
    return cli_take(&word);
}

static int refuse_undecided(const struct walk *w, const char *path, struct sw_err *err)
{
    const struct project_tree *t = w->tree;
    const char *dir = w->is_external ? w->root : project_nearest(&t->plan->writable, path);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(t->plan->dir, dir);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

    return sw_err_set(err, SW_E_INVALID,
                      "%s. Pass --upload %s to send it as files of the project, or --no-upload %s "
                      "if it is this machine's data, or --import %s to bring that along",
                      w->is_external ? "a symbolic link leads to content outside the project"
                                     : "a service can write there, and without Git it is not known "
                                       "whether its content belongs to the project",
                      word, word, word);
}

static int refuse_absent(const struct walk *w, const char *path, const char *cause,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(w->tree->plan->dir, path);

    return sw_err_set(err, SW_E_INVALID, "%.150s %s", relative, cause);
}

/* ---- packing --------------------------------------------------------------------------------- */

static int put_header(struct walk *w, const char *path, struct tar_entry e, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = project_join(SW_PROJECT_ENTRY, project_below(w->root, path));
    unsigned depth = 0;

    for (const char *p = name; *p != '\0'; p++)
        depth += *p == '/';
    if (depth >= SW_PROJECT_DEPTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "it has more than %u levels of directories",
                          SW_PROJECT_DEPTH_MAX - 1);
    if (++w->tree->n_entries > SW_PROJECT_ENTRIES_MAX)
        return sw_err_set(
            err, SW_E_INVALID,
            "the project's mounts have more than %u files and directories. " TOO_LARGE_ADVICE,
            SW_PROJECT_ENTRIES_MAX);
    e.path = name;
    tar_put(&w->out->tar, &e);
    w->has_content |= depth > 0 || e.type != TAR_FOLDER || e.mode != 0755;
    w->len_bytes += e.size + strlen(name) + (e.link != nullptr ? strlen(e.link) : 0);
    if (w->tree->len_bytes + w->len_bytes > SW_PROJECT_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "with %s, the project's mounts are larger than %u MiB, counting the "
                          "files and their names. " TOO_LARGE_ADVICE,
                          path, SW_PROJECT_BYTES_MAX >> 20);
    return 0;
}

/* A write(2) that is in progress may change neither the size nor the times, so the file is read again. */
static bool still_has(int fd, const uint8_t *data, size_t size)
{
    uint8_t piece[16384];
    size_t done = 0;
    ssize_t n;

    while ((n = pread(fd, piece, sizeof(piece), (off_t)done)) > 0 && (size_t)n <= size - done &&
           memcmp(piece, data + done, (size_t)n) == 0)
        done += (size_t)n;
    return n == 0 && done == size;
}

/* Return: 0; LEFT_OUT for a recovery key that no mount names; an error. */
static int put_file(struct walk *w, const char *path, const struct stat *st, struct sw_err *err)
{
    const struct tar_entry e = { .type = TAR_FILE,
                                 .mode = mode_of(w, path, st),
                                 .uid = uid_of(w, path, false),
                                 .size = (uint64_t)st->st_size };
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    size_t size = (size_t)e.size, done = 0;
    uint8_t *data, head[SW_RECOVERY_KEY_HEAD_BYTES];
    ssize_t n;

    if (fd < 0)
        return sw_err_errno(err, errno, "open %s", path);
    n = pread(fd, head, sizeof(head), 0);
    if (n > 0 && sw_is_recovery_key(head, (size_t)n) && path != w->root)
        return LEFT_OUT;
    if (put_header(w, path, e, err) < 0)
        return err->code;
    data = sw_buf_reserve(&w->out->tar, size + TAR_BLOCK);
    if (data == NULL)
        return sw_err_errno(err, ENOMEM, "read %s", path);
    while ((n = read(fd, data + done, size + 1 - done)) > 0)
        done += (size_t)n;
    if (n < 0)
        return sw_err_errno(err, errno, "read %s", path);
    if (done != size || !still_has(fd, data, size))
        return sw_err_set(err, -EAGAIN, "%s changed while it was read", path);
    strv_take(&w->out->files, cli_strdup(path));
    memset(data + size, 0, tar_padding(size));
    if (size > strlen(PROJECT_LFS_START) && text_prefix((const char *)data, PROJECT_LFS_START) &&
        !strv_has(&w->tree->upload, path))
        return refuse_absent(w, path, PROJECT_LFS_POINTER, err);
    sw_buf_commit(&w->out->tar, size + tar_padding(size));
    return 0;
}

static int put_link(struct walk *w, const char *path, struct sw_err *err)
{
    const char *remembered = json_string_value(json_object_get(w->tree->links, path));
    char target[PATH_MAX + 1] = "";

    if (remembered != NULL)
        (void)snprintf(target, sizeof(target), "%s", remembered);
    else if (readlink(path, target, PATH_MAX) < 0)
        return sw_err_errno(err, errno, "read the link %s", path);
    return put_header(
        w, path,
        (struct tar_entry){
            .type = TAR_SYMLINK, .mode = 0777, .uid = uid_of(w, path, false), .link = target },
        err);
}

/* Adds the entry of @dir that leads to @path, if there is one. */
static void add_child(const char *dir, const char *path, struct strv *children)
{
    const char *rest = project_below(dir, path);

    if (rest != NULL && *rest != '\0')
        sw_strs_add_n(children, path, (size_t)(rest + 1 - path) + strcspn(rest + 1, "/"));
}

/* A local database usually makes its directory unreadable. That matters only for tracked files. */
static int list_unreadable(struct walk *w, const char *dir, struct strv *children,
                           struct sw_err *err)
{
    enum rule rule = rule_at(w, dir);
    const json_t *permissions;
    const char *path;

    if (rule == RULE_UNDECIDED)
        return refuse_undecided(w, dir, err);
    if (rule == RULE_NONE)
        return 0;
    if (rule != RULE_TRACKED)
        return sw_err_errno(err, EACCES, "open %s", dir);
    json_object_foreach(w->tree->git->tracked, path, permissions) add_child(dir, path, children);
    strv_take(&w->out->untracked, project_relative(w->tree->plan->dir, dir));
    return 0;
}

static int list_directory(struct walk *w, const char *dir, struct strv *children,
                          struct sw_err *err)
{
    DIR *stream = opendir(dir);
    const struct dirent *e;
    int r;

    if (stream == NULL)
        return errno == EACCES ? list_unreadable(w, dir, children, err)
                               : sw_err_errno(err, errno, "open %s", dir);
    for (errno = 0; (e = readdir(stream)) != NULL; errno = 0) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            strv_take(children, project_join(dir, e->d_name));
    }
    r = errno != 0 ? sw_err_errno(err, errno, "read %s", dir) : 0;
    (void)closedir(stream);
    return r;
}

static int visit(struct walk *w, const char *path, struct sw_err *err);
static int put_mount_point(struct walk *w, const char *path, struct sw_err *err);

/* @st: NULL for a directory that has only mount points. */
static int put_directory(struct walk *w, const char *dir, const struct stat *st, struct sw_err *err)
{
    const struct tar_entry e = { .type = TAR_FOLDER,
                                 .mode = st != NULL ? mode_of(w, dir, st) : 0755,
                                 .uid = st != NULL ? uid_of(w, dir, true) : 0 };
    SW_CLEANUP(strv_fini) struct strv children = { 0 };
    const json_t *target;
    const char *link;

    if (put_header(w, dir, e, err) < 0 ||
        (st != NULL && list_directory(w, dir, &children, err) < 0))
        return err->code;
    for (size_t i = 0; i < w->tree->mount_dirs.n; i++)
        add_child(dir, w->tree->mount_dirs.v[i], &children);
    for (size_t i = 0; i < w->tree->mount_files.n; i++)
        add_child(dir, w->tree->mount_files.v[i], &children);
    for (size_t i = 0; i < w->tree->unsent.n; i++)
        add_child(dir, w->tree->unsent.v[i], &children);
    json_object_foreach(w->tree->links, link, target) add_child(dir, link, &children);
    strv_sort(&children);
    for (size_t i = 0; i < children.n; i++) {
        if ((i == 0 || strcmp(children.v[i], children.v[i - 1]) != 0) &&
            (st != NULL ? visit : put_mount_point)(w, children.v[i], err) < 0)
            return err->code;
    }
    return 0;
}

/* For a path whose content is not sent: adds an empty entry if a mount needs one. */
static int put_mount_point(struct walk *w, const char *path, struct sw_err *err)
{
    if (strv_has(&w->tree->mount_files, path))
        return put_header(w, path, (struct tar_entry){ .type = TAR_FILE, .mode = 0644 }, err);
    if (is_mount_point(w->tree, path))
        return put_directory(w, path, NULL, err);
    if (!strv_has(&w->tree->unsent, path))
        return project_contains_any(path, &w->tree->unsent) ? put_directory(w, path, NULL, err) : 0;
    strv_take(&w->out->unsent, project_relative(w->tree->plan->dir, path));
    return put_header(
        w, path, (struct tar_entry){ .type = TAR_FILE, .mode = 0644, .uid = SW_PROJECT_UID_UNSENT },
        err);
}

static int put_selected(struct walk *w, const char *path, const struct stat *st, struct sw_err *err)
{
    enum rule rule = rule_at(w, path);
    int r;

    if (rule != RULE_NONE && strv_has(&w->tree->git->missing, path))
        return refuse_absent(w, path, PROJECT_MISSING_SUBMODULE, err);
    if (S_ISDIR(st->st_mode))
        return put_directory(w, path, st, err);
    if (!S_ISREG(st->st_mode) && !S_ISLNK(st->st_mode)) {
        if (path == w->root)
            return sw_err_set(err, SW_E_INVALID,
                              "a socket, device or FIFO cannot be sent to the nodes");
        strv_take(&w->out->special, project_relative(w->tree->plan->dir, path));
        return put_mount_point(w, path, err);
    }
    if (rule == RULE_UNDECIDED)
        return refuse_undecided(w, path, err);
    r = S_ISLNK(st->st_mode) ? put_link(w, path, err) : put_file(w, path, st, err);
    if (r == LEFT_OUT) {
        strv_take(&w->out->recovery_keys, project_relative(w->tree->plan->dir, path));
        return put_mount_point(w, path, err);
    }
    w->out->n_files++;
    if (strv_has(&w->tree->private_files, path) && !strv_has(&w->tree->files, path))
        w->out->sends_private = w->out->needs_upload = true;
    else if (rule == RULE_ALL && w->out->first_untracked == NULL &&
             !strv_has(&w->tree->files, path) &&
             project_nearest(&w->tree->git->listed, path) != NULL && !is_tracked(w, path))
        w->out->first_untracked = project_relative(w->tree->plan->dir, path);
    w->out->needs_upload |= rule == RULE_UPLOAD && !is_tracked(w, path);
    return r;
}

static void leave_out_untracked(struct walk *w, const char *path, const struct stat *st)
{
    const struct project_tree *t = w->tree;

    if (!project_git_decides(t->plan, t->git, path))
        strv_take(&w->out->untracked, project_relative(t->plan->dir, path));
    else if (S_ISREG(st->st_mode) && st->st_size > 0 && project_is_recovery_key(path))
        strv_take(&w->out->recovery_keys, project_relative(t->plan->dir, path));
    else if (!project_is_ignore_file(path) &&
             (S_ISREG(st->st_mode) || project_has_content(path, NULL, NULL)))
        strv_add(&w->out->undecided, path);
}

/* Whether @rule leaves @path out only because Git does not track it. */
static bool needs_tracking(const struct walk *w, enum rule rule, const char *path)
{
    const struct project_tree *t = w->tree;

    return (rule == RULE_TRACKED ||
            (rule == RULE_ALL && project_git_decides(t->plan, t->git, path) &&
             project_nearest(&t->upload, path) == NULL)) &&
           !is_tracked(w, path);
}

static int visit(struct walk *w, const char *path, struct sw_err *err)
{
    const struct project_tree *t = w->tree;
    enum rule rule = rule_at(w, path);
    const bool untracked = needs_tracking(w, rule, path);
    const bool excluded = rule == RULE_NONE || untracked;
    struct stat st;

    if (is_never_sent(t, path) ||
        (path != w->root && (strv_has(&t->plan->volumes, path) || has_own_archive(t, path))))
        return put_mount_point(w, path, err);
    if (strv_has(&t->private_files, path) && !strv_has(&t->upload, path) &&
        !strv_has(&t->files, path) && rule != RULE_NONE &&
        !(untracked && project_git_decides(t->plan, t->git, path))) {
        strv_take(&w->out->private_files, project_relative(t->plan->dir, path));
        w->out->withholds_private |= !excluded;
        return put_mount_point(w, path, err);
    }
    /* Like the kernel, follow a link only if it is the source of a mount. */
    if (json_object_get(t->links, path) != NULL) {
        st = (struct stat){ .st_mode = S_IFLNK };
    } else if ((strv_has(&t->sources, path) ? stat(path, &st) : lstat(path, &st)) < 0) {
        if (errno != ENOENT && !excluded)
            return sw_err_errno(err, errno, "stat %s", path);
        w->out->is_missing |= path == w->root;
        return put_mount_point(w, path, err);
    }
    if (!excluded || (S_ISDIR(st.st_mode) && (project_contains_any(path, &t->sources) ||
                                              project_contains_any(path, &t->upload))))
        return put_selected(w, path, &st, err);
    if (untracked)
        leave_out_untracked(w, path, &st);
    return put_mount_point(w, path, err);
}

int project_archive_make(struct project_tree *t, const char *path, struct project_archive *out,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *inside = resolve_inside(t->plan->dir, path);
    struct walk w = { .tree = t, .out = out, .root = path, .is_external = inside == NULL };
    const size_t n_entries = t->n_entries;
    const char *submodule = project_nearest(&t->git->missing, path);

    if (submodule != NULL && access(path, F_OK) < 0 && rule_at(&w, path) != RULE_NONE)
        return refuse_absent(&w, submodule, PROJECT_MISSING_SUBMODULE, err);
    for (size_t i = 0; i < t->git->sparse.n; i++) {
        const char *absent = t->git->sparse.v[i];

        if (project_below(path, absent) != NULL && !is_never_sent(t, absent) &&
            rule_at(&w, absent) != RULE_NONE)
            return refuse_absent(&w, absent, PROJECT_SPARSE_FILE, err);
    }
    if (is_never_sent(t, path))
        strv_take(&out->special, project_relative(t->plan->dir, path));
    if (visit(&w, path, err) < 0) {
        t->n_entries = n_entries; /* the caller goes on with the next path */
        return err->code;
    }
    out->is_declined = rule_at(&w, path) == RULE_NONE && out->n_files == 0;
    /* Without an entry, the container would get a directory in place of the file. */
    if (out->is_declined && out->tar.len == 0 &&
        put_header(&w, path, (struct tar_entry){ .type = TAR_FILE, .mode = 0644 }, err) < 0)
        return err->code;
    tar_put_end(&out->tar);
    if (sw_buf_failed(&out->tar))
        return sw_err_errno(err, ENOMEM, "pack %s", path);
    if (!w.has_content)
        sw_buf_clear(&out->tar);
    t->len_bytes += w.len_bytes;
    out->len_bytes = w.len_bytes;
    out->n_entries = t->n_entries - n_entries;
    return 0;
}

void project_archive_discard(struct project_tree *t, struct project_archive *a)
{
    t->n_entries -= a->n_entries;
    t->len_bytes -= a->len_bytes;
    project_archive_fini(a);
    *a = (struct project_archive){ 0 };
}

void project_archive_fini(struct project_archive *a)
{
    sw_buf_fini(&a->tar);
    sw_free(a->first_untracked);
    strv_fini(&a->files);
    strv_fini(&a->untracked);
    strv_fini(&a->special);
    strv_fini(&a->unsent);
    strv_fini(&a->private_files);
    strv_fini(&a->recovery_keys);
    strv_fini(&a->undecided);
}

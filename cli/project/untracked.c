/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/untracked.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/project/path.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/io/file.h"
#include "common/rules/recovery_key.h"

/* Return: 0; -errno. */
static int list_entries(const char *dir, struct strv *out)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    const int r = fd < 0 ? -errno : sw_dir_names(fd, &names);

    for (size_t i = 0; i < names.n; i++)
        strv_take(out, project_join(dir, names.v[i]));
    return r;
}

void project_list_entries(const char *dir, struct strv *out)
{
    (void)list_entries(dir, out);
}

static const char *name_in(const char *dir, const char *path)
{
    const char *rest = project_below(dir, path);

    return rest != nullptr && *rest != '\0' ? rest + 1 : "";
}

static bool is_excluded_entirely(const char *path, const char *dir, const struct sw_ignore *ignore)
{
    const char *name = ignore != nullptr ? name_in(dir, path) : "";

    return *name != '\0' && sw_ignore_has(ignore, name) && !sw_ignore_enters(ignore, name);
}

void project_list_untracked(const struct project_git *g, const char *dir,
                            const struct sw_ignore *ignore, struct strv *out)
{
    for (size_t i = 0; i < g->directories.n; i++) {
        const char *tracked = g->directories.v[i];
        SW_CLEANUP(strv_fini) struct strv entries = { 0 };
        SW_CLEANUP(sw_free_ptr) char *opened = nullptr;

        if (project_below(dir, tracked) == nullptr || is_excluded_entirely(tracked, dir, ignore))
            continue;
        /* Only @dir itself may be a symbolic link. */
        opened = cli_printf("%s%s", tracked, strcmp(tracked, dir) == 0 ? "/." : "");
        project_list_entries(opened, &entries);
        for (size_t k = 0; k < entries.n; k++) {
            if (project_git_find(g, entries.v[k]) == nullptr)
                strv_add(out, entries.v[k]);
        }
    }
}

bool project_has_content(const char *path, const char *dir, const struct sw_ignore *ignore)
{
    SW_CLEANUP(strv_fini) struct strv entries = { 0 };
    struct stat st;

    if (is_excluded_entirely(path, dir, ignore) || project_is_placeholder(path))
        return false;
    if (lstat(path, &st) < 0)
        return errno != ENOENT;
    if (!S_ISDIR(st.st_mode))
        return (S_ISREG(st.st_mode) || S_ISLNK(st.st_mode)) &&
               (ignore == nullptr || !sw_ignore_has(ignore, name_in(dir, path)));
    if (list_entries(path, &entries) < 0)
        return true;
    for (size_t i = 0; i < entries.n; i++) {
        if (project_has_content(entries.v[i], dir, ignore))
            return true;
    }
    return false;
}

bool project_is_directory(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

bool project_is_placeholder(const char *path)
{
    static const char *const names[] = { ".gitkeep", ".gitignore",   ".keep",
                                         ".empty",   ".placeholder", ".DS_Store" };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (strcmp(sw_path_base(path), names[i]) == 0)
            return true;
    }
    return false;
}

bool project_is_ignore_file(const char *path)
{
    return text_suffix(path, ".dockerignore");
}

bool project_is_recovery_key(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char head[SW_RECOVERY_KEY_HEAD_BYTES];
    struct stat st;
    ssize_t n;

    if (lstat(path, &st) < 0 || !S_ISREG(st.st_mode))
        return false;
    fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    n = fd < 0 ? -1 : read(fd, head, sizeof(head));
    return n > 0 && sw_is_recovery_key(head, (size_t)n);
}

/* ---- patterns -------------------------------------------------------------------------------- */

/* Return: the top of the work tree that has the directory @dir, for sw_free(); "" if there is none. */
static char *work_tree_of(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *parent = project_join(dir, "..");
    SW_CLEANUP(sw_free_ptr) char *marker = project_join(dir, ".git");

    if (access(marker, F_OK) == 0)
        return cli_strdup(dir);
    return strcmp(dir, "/") != 0 ? work_tree_of(parent) : cli_strdup("");
}

/* Each record of git-check-ignore(1) is "FILE\0LINE\0PATTERN\0PATH\0". */
static void parse_matches(const char *top, const struct sw_buf *records, json_t *out)
{
    const char *at = sw_buf_str(records), *end = at + records->len;

    while (at < end) {
        const char *fields[4] = { "", "", "", "" };
        SW_CLEANUP(sw_free_ptr) char *path = nullptr;
        SW_CLEANUP(sw_free_ptr) char *key = nullptr;

        for (size_t i = 0; i < SW_ARRAY_LEN(fields) && at < end; i++, at += strlen(at) + 1)
            fields[i] = at;
        if (*fields[2] == '\0' || *fields[2] == '!')
            continue;
        path = project_join(top, fields[3]);
        key = cli_printf("%s:%s",
                         *fields[0] != '/' && text_suffix(fields[0], "/.gitignore") ? fields[0]
                                                                                    : ".gitignore",
                         fields[2]);
        json_object_set_new_nocheck(out, path, js_string(key));
    }
}

int project_find_patterns(const struct strv *paths, json_t *out, struct sw_err *err)
{
    static const char *const arguments[] = {
        "--no-literal-pathspecs", "check-ignore", "--no-index", "-v", "-z", "--stdin", nullptr
    };
    SW_CLEANUP(strv_fini) struct strv tops = { 0 };
    SW_CLEANUP(strv_fini) struct strv top_of = { 0 };
    SW_CLEANUP(sw_free_ptr) char *last_parent = nullptr;

    for (size_t i = 0; i < paths->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *parent = project_join(paths->v[i], "..");

        if (last_parent == nullptr || strcmp(parent, last_parent) != 0) {
            sw_free(last_parent);
            last_parent = sw_steal(parent);
            strv_take(&top_of, work_tree_of(last_parent));
        } else {
            strv_add(&top_of, top_of.v[i - 1]);
        }
        if (*top_of.v[i] != '\0')
            sw_strs_insert(&tops, top_of.v[i]);
    }
    for (size_t k = 0; k < tops.n; k++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf input = SW_BUF_INIT;
        SW_CLEANUP(sw_buf_fini) struct sw_buf records = SW_BUF_INIT;

        for (size_t i = 0; i < paths->n; i++) {
            SW_CLEANUP(sw_free_ptr) char *relative = project_relative(tops.v[k], paths->v[i]);

            if (strcmp(top_of.v[i], tops.v[k]) == 0)
                sw_buf_add(&input, relative, strlen(relative) + 1);
        }
        if (project_git_ask(tops.v[k], arguments, &input, &records, err) < 0)
            return err->code;
        parse_matches(tops.v[k], &records, out);
    }
    return 0;
}

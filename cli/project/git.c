/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/git.h"

#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/process.h"
#include "cli/project/git_command.h"
#include "cli/project/path.h"
#include "common/io/file.h"

#define ARGUMENTS_MAX         32
#define SUBMODULE_MODE        "160000 "
#define LFS_POINTER_BYTES_MAX 1024

static void on_error_line(void *arg, const char *line)
{
    struct project_git *g = arg;

    if (g->failure == NULL && strstr(line, "not a git repository (or any") == NULL &&
        !text_prefix(line, "Stopping at filesystem boundary"))
        g->failure = cli_strdup(line);
}

/* Return: as process_wait(). */
static int run(struct project_git *g, const char *const *argv, const struct sw_buf *input,
               struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    const struct process_io io = { .input = input,
                                   .output = out,
                                   .on_error_line = on_error_line,
                                   .arg = g,
                                   .timeout_s = GIT_TIMEOUT_S };
    int r = process_start(&p, argv, (struct process_options){ 0 }, err);

    if (r == 0)
        r = process_wait(&p, &io, err);
    return r < 0 ? sw_err_wrap(err, "git") : r;
}

int project_git_ask(const char *dir, const char *const *arguments, const struct sw_buf *input,
                    struct sw_buf *out, struct sw_err *err)
{
    const char *argv[ARGUMENTS_MAX] = { GIT_IN(dir) };
    SW_CLEANUP(project_git_fini) struct project_git g = { 0 };
    size_t n = 0;

    while (argv[n] != nullptr)
        n++;
    for (; *arguments != nullptr; arguments++) {
        assert(n + 1 < ARGUMENTS_MAX);
        argv[n++] = *arguments;
    }
    return run(&g, argv, input, out, err);
}

/* Git creates HEAD with the same umask as the files that it checks out. */
static unsigned checkout_permissions(const struct sw_buf *git_dir_line)
{
    SW_CLEANUP(sw_free_ptr)
    char *head = cli_printf("%.*s/HEAD", (int)git_dir_line->len - 1, sw_buf_str(git_dir_line));
    struct stat st;

    return stat(head, &st) == 0 ? st.st_mode & 0666 : 0644;
}

static void add_tracked(struct project_git *g, const char *file, unsigned permissions)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_strdup(file);
    char *slash;

    if (g->tracked == NULL)
        g->tracked = json_object();
    while ((slash = strrchr(path, '/')) != NULL && json_object_get(g->tracked, path) == NULL) {
        json_object_set_new_nocheck(g->tracked, path, json_integer(permissions));
        if (strcmp(path, file) != 0)
            strv_add(&g->directories, path);
        *slash = '\0';
    }
}

void project_git_parse(struct project_git *g, const char *dir, const struct sw_buf *list,
                       unsigned permissions, struct strv *submodules)
{
    const char *end = sw_buf_str(list) + list->len;

    for (const char *record = sw_buf_str(list); record < end; record += strlen(record) + 1) {
        const char *tab = strchr(record, '\t');
        SW_CLEANUP(sw_free_ptr) char *path = project_join(dir, tab != NULL ? tab + 1 : "");

        add_tracked(g, path, permissions);
        if (*record != '\0' && text_prefix(record + 1, " " SUBMODULE_MODE))
            sw_strs_insert(submodules, path);
        else if (*record == 'S')
            strv_add(&g->sparse, path);
    }
}

static int list_submodules(struct project_git *g, const struct strv *paths, struct sw_err *err)
{
    for (size_t i = 0; i < paths->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *marker = project_join(paths->v[i], ".git");

        if (access(marker, F_OK) < 0)
            sw_strs_insert(&g->missing, paths->v[i]);
        else if (project_git_list(g, paths->v[i], err) < 0)
            return err->code;
    }
    return 0;
}

/* A local container may have made its data directory inaccessible. Return: for sw_free(). */
static char *nearest_accessible(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *inside = cli_printf("%s/.", path);
    SW_CLEANUP(sw_free_ptr) char *parent = project_join(path, "..");

    return access(inside, X_OK) == 0 || strcmp(path, "/") == 0 ? cli_strdup(path)
                                                               : nearest_accessible(parent);
}

/* Return: the nearest directory at or above @dir that has ".git", for sw_free(); or NULL. */
static char *find_checkout(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *marker = project_join(dir, ".git");
    SW_CLEANUP(sw_free_ptr) char *parent = project_join(dir, "..");

    if (access(marker, F_OK) == 0)
        return cli_strdup(dir);
    return strcmp(dir, "/") != 0 ? find_checkout(parent) : nullptr;
}

int project_git_list(struct project_git *g, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = nearest_accessible(path);
    /* If @path does not exist, @dir may be a submodule that is not checked out. */
    SW_CLEANUP(sw_free_ptr)
    char *name = project_relative(dir, access(path, F_OK) < 0 && errno == ENOENT ? dir : path);
    const char *const locate[] = { GIT_IN(dir), "rev-parse", "--absolute-git-dir", NULL };
    const char *const ls[] = { GIT_IN(dir), "ls-files", "-z", "-t", "--stage", "--", name, NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf git_dir = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv submodules = { 0 };
    int r;

    if (strv_has(&g->listed, path))
        return 0;
    r = run(g, locate, NULL, &git_dir, err);
    if (r > 0 && g->failure != nullptr && g->unread == nullptr && strcmp(dir, path) == 0)
        g->unread = find_checkout(dir);
    if (r != 0)
        return r < 0 ? r : 0;
    r = run(g, ls, NULL, &list, err);
    if (r > 0)
        return sw_err_set(err, SW_E_INTERNAL, "git ls-files failed in %s: %s", dir,
                          g->failure != NULL ? g->failure : "no message");
    if (r < 0)
        return r;
    strv_add(&g->listed, path);
    project_git_parse(g, dir, &list, checkout_permissions(&git_dir), &submodules);
    /* Users also set skip-worktree on files that they have changed. */
    for (size_t i = g->sparse.n; i-- > 0;) {
        if (lstat(g->sparse.v[i], &(struct stat){ 0 }) == 0)
            strv_remove(&g->sparse, i);
    }
    return list_submodules(g, &submodules, err);
}

/* Return: for sw_free(); NULL if @path does not exist. */
static char *inode_key(const char *path)
{
    struct stat st;

    if (lstat(path, &st) < 0)
        return NULL;
    return cli_printf("%ju:%ju", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
}

void project_git_read_inodes(struct project_git *g)
{
    const json_t *permissions;
    const char *path;

    json_decref(g->inodes);
    g->inodes = json_object();
    json_object_foreach(g->tracked, path, permissions)
    {
        SW_CLEANUP(sw_free_ptr) char *inode = inode_key(path);

        if (inode != NULL)
            json_object_set_new(g->inodes, inode, json_string_nocheck(path));
    }
}

static bool is_ascii(const char *text)
{
    while (*text != '\0' && (unsigned char)*text < 0x80)
        text++;
    return *text == '\0';
}

/* The inode alone would also match hard links, and some file systems have no unique numbers. */
static bool may_be_same_name(const char *a, const char *b)
{
    return strcasecmp(a, b) == 0 || (!is_ascii(a) && !is_ascii(b));
}

const json_t *project_git_find(const struct project_git *g, const char *path)
{
    const json_t *exact = json_object_get(g->tracked, path);
    SW_CLEANUP(sw_free_ptr) char *inode = exact == NULL ? inode_key(path) : NULL;
    const char *listed =
        inode != NULL ? json_string_value(json_object_get(g->inodes, inode)) : NULL;

    if (listed != NULL && may_be_same_name(strrchr(path, '/'), strrchr(listed, '/')))
        return json_object_get(g->tracked, listed);
    return exact;
}

bool project_git_is_lfs_pointer(const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;
    struct stat st;

    return lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size < LFS_POINTER_BYTES_MAX &&
           sw_file_read(path, LFS_POINTER_BYTES_MAX, &text, &ignored) == 0 &&
           text_prefix(sw_buf_str(&text), PROJECT_LFS_START);
}

void project_git_fini(struct project_git *g)
{
    strv_fini(&g->sparse);
    strv_fini(&g->directories);
    json_decref(g->tracked);
    json_decref(g->inodes);
    strv_fini(&g->listed);
    strv_fini(&g->missing);
    sw_free(g->failure);
    sw_free(g->unread);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/questions.h"

#include "cli/project/archive.h"
#include "common/base/array.h"
#include "common/base/macro.h"

static constexpr size_t GROUPS_MAX = 30;
/* Of the paths that one pattern ignores. An answer for one of them holds for the others. */
static constexpr size_t NAMED_MAX = 3;

void questions_add(struct questions *all, struct question q)
{
    if ((all->n & (all->n - 1)) == 0)
        sw_array_grow(all->v, all->n, all->n + 1);
    all->v[all->n++] = q;
}

void questions_fini(struct questions *all)
{
    for (size_t i = 0; i < all->n; i++) {
        sw_free(all->v[i].path);
        sw_free(all->v[i].pattern);
        sw_free(all->v[i].ignore_file);
        sw_free(all->v[i].ignore_line);
    }
    sw_free(all->v);
}

static json_t *member(json_t *object, const char *key)
{
    if (json_object_get(object, key) == nullptr)
        json_object_set_new_nocheck(object, key, json_object());
    return json_object_get(object, key);
}

/* @groups: a pattern, or a path that none ignores -> path -> whether it is a directory. */
static void add_groups(json_t *groups, const struct questions *all, const struct strv *except)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct question *q = &all->v[i];

        if (strv_has(except, q->path))
            continue;
        json_object_set_new_nocheck(member(groups, q->pattern != nullptr ? q->pattern : q->path),
                                    q->path, json_boolean(q->is_directory));
    }
}

static void put_group(const char *dir, json_t *paths, struct sw_buf *list, struct sw_buf *options)
{
    const json_t *is_directory;
    const char *path;
    size_t n = 0;

    json_object_foreach(paths, path, is_directory)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(dir, path);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        if (n++ == NAMED_MAX) {
            sw_buf_printf(list, " and %zu more like them", json_object_size(paths) - NAMED_MAX);
            break;
        }
        sw_buf_printf(list, "%s%s%s", n > 1 ? ", " : "    ", relative,
                      json_is_true(is_directory) ? "/" : "");
        sw_buf_printf(options, "%s--no-upload %s", options->len > 0 ? " " : "", word);
    }
    sw_buf_putc(list, '\n');
}

static void put_ignore_lines(const char *dir, const struct questions *all,
                             const struct strv *except, struct sw_buf *text)
{
    json_auto_t *files = json_object();
    const char *file, *line;
    json_t *lines, *each;

    for (size_t i = 0; i < all->n; i++) {
        if (!strv_has(except, all->v[i].path))
            json_object_set_new_nocheck(member(files, all->v[i].ignore_file), all->v[i].ignore_line,
                                        json_true());
    }
    json_object_foreach(files, file, lines)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(dir, file);
        SW_CLEANUP(strv_fini) struct strv sorted = { 0 };

        json_object_foreach(lines, line, each) strv_add(&sorted, line);
        strv_sort(&sorted);
        sw_buf_printf(text,
                      "\n  To leave them out of the build, you can also append to %s:", relative);
        for (size_t i = 0; i < SW_MIN(sorted.n, GROUPS_MAX * NAMED_MAX); i++)
            sw_buf_printf(text, "\n    %s", sorted.v[i]);
    }
}

static void refuse_mounted(const struct deploy_command *c, const char *dir,
                           const struct question *q)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(dir, q->path);
    SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);
    SW_CLEANUP(sw_free_ptr) char *file = project_relative(dir, q->ignore_file);

    deploy_refuse(c,
                  "a build would take %s, which Git does not track, and which a mount sends\n"
                  "  To leave it out of the build only, append to %s:\n    %s\n"
                  "  If the image may have it, add --upload %s.",
                  relative, file, q->ignore_line, word);
}

void questions_refuse_unread(const struct deploy_command *c, const struct project_git *git)
{
    SW_CLEANUP(sw_free_ptr)
    char *top = git->unread != nullptr ? project_shell_word(git->unread) : nullptr;

    if (top != nullptr)
        deploy_refuse(
            c,
            "Git cannot say which files of %s belong to the project: %s\n"
            "  If the main clone of this worktree has moved, run \"git worktree repair\" there.\n"
            "  If git is missing, install it. If the checkout belongs to another user "
            "whom you trust, run:\n"
            "    git config --global --add safe.directory %s",
            top, git->failure, top);
}

void questions_refuse(const struct deploy_command *c, const char *dir,
                      const struct questions *of_mounts, const struct questions *of_builds,
                      const struct strv *mounted)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *command = nullptr;
    json_auto_t *groups = json_object();
    const char *key;
    json_t *paths;
    size_t n = 0;

    for (size_t i = 0; i < of_builds->n; i++) {
        if (strv_has(mounted, of_builds->v[i].path))
            refuse_mounted(c, dir, &of_builds->v[i]);
    }
    add_groups(groups, of_mounts, mounted);
    add_groups(groups, of_builds, mounted);
    if (json_object_size(groups) == 0)
        return;
    sw_buf_printf(&text, "%s would take paths that Git does not track:\n",
                  of_builds->n == 0   ? "a mount"
                  : of_mounts->n == 0 ? "a build"
                                      : "a mount or a build");
    json_object_foreach(groups, key, paths)
    {
        if (n++ < GROUPS_MAX)
            put_group(dir, paths, &text, &options);
    }
    if (n > GROUPS_MAX) {
        deploy_refuse(
            c,
            "%s    and %zu more\n"
            "  Add those of the project to Git, and patterns for the others to .gitignore. "
            "One --no-upload then holds for all paths of a pattern.",
            sw_buf_str(&text), n - GROUPS_MAX);
        return;
    }
    command = deploy_command_line(c, sw_buf_str(&options));
    sw_buf_printf(&text,
                  "  To leave them out: %s\n"
                  "  To send one, write --upload in place of its --no-upload, or add it to Git. "
                  "The stack remembers both options.",
                  command);
    put_ignore_lines(dir, of_builds, mounted, &text);
    deploy_refuse(c, "%s", sw_buf_str(&text));
}

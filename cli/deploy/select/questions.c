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
static void add_groups(json_t *groups, const struct questions *all)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct question *q = &all->v[i];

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

static void put_ignore_lines(const char *dir, const struct questions *all, struct sw_buf *text)
{
    json_auto_t *files = json_object();
    const char *file, *line;
    json_t *lines, *each;

    for (size_t i = 0; i < all->n; i++) {
        json_object_set_new_nocheck(member(files, all->v[i].ignore_file), all->v[i].ignore_line,
                                    json_true());
        if (all->v[i].copies_git)
            json_object_set_new(member(files, all->v[i].ignore_file), ".git", json_true());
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

void questions_refuse(const struct deploy_command *c, const char *dir,
                      const struct questions *of_mounts, const struct questions *of_builds)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *command = nullptr;
    json_auto_t *groups = json_object();
    const char *key;
    json_t *paths;
    size_t n = 0;

    if (of_mounts->n + of_builds->n == 0)
        return;
    add_groups(groups, of_mounts);
    add_groups(groups, of_builds);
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
    put_ignore_lines(dir, of_builds, &text);
    deploy_refuse(c, "%s", sw_buf_str(&text));
}

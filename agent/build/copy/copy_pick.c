/* SPDX-License-Identifier: Apache-2.0
 * copy_pick.c - COPY --exclude and --parents: list the entries of a source directory that must be
 * skipped. Runs on a worker thread. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/build/copy/copy_priv.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"
#include "common/rules/ignore.h"

#define DEPTH_MAX 1000

struct pick {
    struct sw_ignore *rules;
    struct sw_buf out; /* "a/b\0c\0" */
};

/* The "./" prefix keeps a pattern that starts with "#" from being read as a comment. */
static void add_rule(struct sw_buf *text, const char *pattern)
{
    bool negated = *pattern == '!';

    sw_buf_printf(text, "%s./%s\n", negated ? "!" : "", pattern + negated);
}

static int read_rules(const struct copy_step *p, const char *only, struct sw_ignore **out,
                      struct sw_err *err)
{
    const struct instruction *in = &p->instruction;
    const char *keep_git = instruction_flag(in, "keep-git-dir");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (p->repository && !sw_bool_or(keep_git, SW_BOOL_WORDS, false))
        sw_buf_puts(&text, ".git\n");

    if (only != NULL)
        sw_buf_printf(&text, "*\n!./%s\n", only);
    for (size_t i = 0; i < in->flags.n; i++) {
        if (strncmp(in->flags.v[i], "--exclude=", 10) == 0)
            add_rule(&text, in->flags.v[i] + 10);
    }
    if (sw_buf_failed(&text))
        return sw_err_set(err, -ENOMEM, "copy files");
    return text.len > 0 ? sw_ignore_parse(out, &text, err) : 0;
}

static int walk(struct pick *k, int dir, const char *path, unsigned depth, bool *any);

/* Sets @any if at least one entry is not excluded. Return: 0; -errno. */
static int look_at(struct pick *k, int dir, const char *name, const char *path, unsigned depth,
                   bool *any)
{
    bool out = sw_ignore_has(k->rules, path);
    bool inside = false;
    struct stat st;
    int r = 0;

    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (S_ISDIR(st.st_mode) && (!out || sw_ignore_enters(k->rules, path))) {
        SW_CLEANUP(sw_close_ptr)
        int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        r = fd < 0 ? -errno : walk(k, fd, path, depth + 1, &inside);
    }
    if (out && !inside)
        sw_buf_add(&k->out, path, strlen(path) + 1);
    else
        *any = true;
    return r;
}

static int walk(struct pick *k, int dir, const char *path, unsigned depth, bool *any)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = depth > DEPTH_MAX ? -ELOOP : sw_dir_names(dir, &names);

    for (size_t i = 0; r == 0 && i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *inner = sw_asprintf("%s%s%s", path, *path != '\0' ? "/" : "", names.v[i]);

        r = look_at(k, dir, names.v[i], inner, depth, any);
    }
    return r;
}

int copy_step_pick(const struct copy_step *p, struct copy_step_item *item,
                   const struct source *from, const char *only, struct sw_err *err)
{
    struct pick k = { NULL, SW_BUF_INIT };
    bool any = false;
    int r = read_rules(p, only, &k.rules, err);

    if (r < 0 || k.rules == NULL)
        return r;
    if (!from->folder) {
        r = sw_ignore_has(k.rules, item->name) ? COPY_STEP_LEFT_OUT : 0;
    } else {
        r = walk(&k, from->dir, "", 0, &any);
        if (r == 0 && sw_buf_failed(&k.out))
            r = -ENOMEM;
        if (r < 0)
            r = sw_err_errno(err, -r, "copy files");
        r = r < 0 ? r : (any ? 0 : COPY_STEP_LEFT_OUT);
    }
    sw_ignore_free(k.rules);
    item->without = k.out;
    return r;
}

/* SPDX-License-Identifier: Apache-2.0
 * build_context.c - stream the build context as a tar archive for the classic builder. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/cmd/builder/build.h"
#include "cli/cmd/common.h"
#include "cli/cmd/pack.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/rules/archive.h"
#include "common/rules/ignore.h"
#include "common/tar/tar.h"

#define FILE_MAX ((size_t)1 << 20)

struct context {
    struct sw_buf first; /* bytes to send before everything else */
    struct pack *pack;   /* NULL: the rest comes from standard input */
    struct copy_plan plan;
    struct sw_ignore *ignore;
    char *file;
    uint64_t size;
    struct sw_err why; /* set if a file cannot be read */
};

void context_close(struct context *x)
{
    sw_buf_fini(&x->first);
    pack_close(x->pack);
    sw_ignore_free(x->ignore);
    sw_free(x->file);
    sw_free(x);
}

const char *context_file(const struct context *x)
{
    return x->file;
}

const struct sw_err *context_failed(const struct context *x)
{
    return x->why.code != 0 ? &x->why : NULL;
}

uint64_t context_size(const struct context *x)
{
    return x->size;
}

int context_read_some(int fd, size_t max, struct sw_buf *out)
{
    while (out->len < max) {
        size_t want = SW_MIN(max - out->len, (size_t)65536);
        ssize_t n = read(fd, sw_buf_reserve(out, want), want);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n == 0)
            return 0;
        sw_buf_commit(out, (size_t)n);
    }
    return 0;
}

static int read_file(const char *path, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : context_read_some(fd, FILE_MAX + 1, out);

    if (r < 0)
        return sw_err_set(err, r, "unable to prepare context: open %s: %s", path, strerror(-r));
    if (out->len > FILE_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s is larger than %zu KB", path, FILE_MAX / 1024);
    return 0;
}

/* Adds a Dockerfile that is not part of the directory to the archive, as @name. */
static void add_dockerfile(struct context *x, const struct sw_buf *text, const char *name)
{
    struct tar_entry e = { .type = TAR_FILE, .mode = 0644, .size = text->len };

    e.path = cli_strdup(name);
    pack_put(&x->first, &e, text->data);
    tar_entry_fini(&e);
    sw_free(x->file);
    x->file = cli_strdup(name);
}

/* ---- a folder -------------------------------------------------------------------------------- */

/* The Dockerfile and .dockerignore are sent even if .dockerignore excludes them. */
static enum pack_skip filter_entry(void *arg, const char *below)
{
    const struct context *x = arg;

    if (!sw_ignore_has(x->ignore, below) || strcmp(below, x->file) == 0 ||
        strcmp(below, ".dockerignore") == 0)
        return PACK_TAKE;
    return sw_ignore_enters(x->ignore, below) || strncmp(x->file, below, strlen(below)) == 0
               ? PACK_SKIP
               : PACK_SKIP_ALL;
}

static int read_ignore(struct context *x, const char *folder, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *own = cli_printf("%s/%s.dockerignore", folder, x->file);
    SW_CLEANUP(sw_free_ptr) char *common = cli_printf("%s/.dockerignore", folder);
    const char *path = access(own, F_OK) == 0 ? own : common;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (access(path, F_OK) < 0)
        return 0;
    if (read_file(path, &text, err) < 0)
        return err->code;
    return sw_ignore_parse(&x->ignore, &text, err) < 0 ? sw_err_wrap(err, "%s", path) : 0;
}

/* Returns @path relative to @folder, or NULL if it lies outside. Release with sw_free(). */
static char *below(const char *folder, const char *path)
{
    char *top = realpath(folder, NULL);
    char *file = realpath(path, NULL);
    size_t n = top != NULL ? strlen(top) : 0;
    char *out = NULL;

    if (top != NULL && file != NULL && strncmp(file, top, n) == 0 && (file[n] == '/' || n == 1))
        out = cli_strdup(file + n + (n > 1));
    free(top);
    free(file);
    return out;
}

static int find_file(struct context *x, const char *folder, const char *file, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char name[40];
    int r;

    if (*file == '\0') {
        x->file = cli_strdup("Dockerfile");
        return 0;
    }
    if (strcmp(file, "-") != 0) {
        x->file = below(folder, file);
        if (x->file != NULL)
            return 0;
        r = read_file(file, &text, err);
    } else {
        r = context_read_some(STDIN_FILENO, FILE_MAX, &text);
        if (r < 0)
            r = sw_err_errno(err, -r, "read the Dockerfile");
    }
    if (r < 0)
        return r;
    (void)snprintf(name, sizeof(name), ".dockerfile.%llx", (unsigned long long)time(NULL));
    add_dockerfile(x, &text, name);
    return 0;
}

static int open_folder(struct context *x, const char *folder, const char *file, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *inside = cli_printf("%s/.", folder);
    struct stat st;
    int r;

    if (stat(folder, &st) < 0)
        return sw_err_set(err, -errno, "unable to prepare context: path \"%s\" not found", folder);
    if (!S_ISDIR(st.st_mode))
        return sw_err_set(err, SW_E_INVALID,
                          "unable to prepare context: context must be a directory: %s", folder);
    r = find_file(x, folder, file, err);
    if (r == 0)
        r = read_ignore(x, folder, err);
    if (r == 0)
        r = pack_open(&x->pack, inside, &x->plan, err);
    if (r < 0)
        return r;
    pack_filter(x->pack, filter_entry, x);
    pack_strict(x->pack, &x->why);
    return 0;
}

/* ---- standard input -------------------------------------------------------------------------- */

static int open_stdin(struct context *x, const char *file, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = context_read_some(STDIN_FILENO, TAR_BLOCK, &text);

    if (r == 0 && sw_is_archive(text.data, text.len)) {
        sw_buf_add(&x->first, text.data, text.len);
        x->file = cli_strdup(*file != '\0' ? file : "Dockerfile");
        return 0;
    }
    if (r == 0)
        r = context_read_some(STDIN_FILENO, FILE_MAX, &text);
    if (r < 0)
        return sw_err_errno(err, -r, "read standard input");
    if (*file != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "ambiguous Dockerfile source: both stdin and flag correspond to "
                          "Dockerfiles");
    add_dockerfile(x, &text, "Dockerfile");
    tar_put_end(&x->first);
    return 0;
}

int context_open(struct context **out, const char *where, const char *file, struct sw_err *err)
{
    struct context *x = cli_alloc(sizeof(*x));
    int r = strcmp(where, "-") == 0 ? open_stdin(x, file, err) : open_folder(x, where, file, err);

    if (r < 0) {
        context_close(x);
        return r;
    }
    *out = x;
    return 0;
}

ssize_t context_read(struct context *x, char *out, size_t room)
{
    ssize_t n;

    if (x->first.len > 0)
        n = cmd_upload_buffer(&x->first, out, room);
    else
        n = x->pack != NULL ? pack_read(x->pack, out, room) : read(STDIN_FILENO, out, room);
    x->size += n > 0 ? (uint64_t)n : 0;
    return n;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define SECOND INT64_C(1000000000)

unsigned fake_random(struct fake_folder *f, unsigned below)
{
    f->random = f->random * 1103515245u + 12345u;
    return (f->random >> 8) % below;
}

/* File list order: "/" sorts first. */
static int by_path(const void *a, const void *b)
{
    const char *x = ((const struct fake_file *)a)->path;
    const char *y = ((const struct fake_file *)b)->path;

    while (*x == *y && *x != '\0') {
        x++;
        y++;
    }
    return (*x == '/' ? 1 : (unsigned char)*x * 2) - (*y == '/' ? 1 : (unsigned char)*y * 2);
}

static struct fake_file *find(struct fake_folder *f, const char *path)
{
    for (size_t i = 0; i < f->n; i++) {
        if (strcmp(f->v[i].path, path) == 0)
            return &f->v[i];
    }
    return NULL;
}

/* A hard link whose target is gone becomes an independent file. */
static void fix_links(struct fake_folder *f)
{
    for (size_t i = 0; i < f->n; i++) {
        struct fake_file *to = S_ISREG(f->v[i].mode) ? find(f, f->v[i].link) : NULL;

        if (to == NULL && S_ISREG(f->v[i].mode)) {
            f->v[i].link[0] = '\0';
        } else if (to != NULL) {
            if (!S_ISREG(to->mode) || to->link[0] != '\0' || to >= &f->v[i]) {
                f->v[i].link[0] = '\0';
                continue;
            }
            f->v[i].mode = to->mode;
            f->v[i].size = to->size;
            f->v[i].version = to->version;
            f->v[i].mtime_ns = to->mtime_ns;
        }
    }
}

void fake_remove(struct fake_folder *f, const char *path)
{
    const size_t len = strlen(path);
    size_t kept = 0;

    for (size_t i = 0; i < f->n; i++) {
        const char *p = f->v[i].path;

        if (strncmp(p, path, len) != 0 || (p[len] != '\0' && p[len] != '/'))
            f->v[kept++] = f->v[i];
    }
    f->n = kept;
    fix_links(f);
}

struct fake_file *fake_add(struct fake_folder *f, const char *path, mode_t mode, size_t size)
{
    struct fake_file *file;

    fake_remove(f, path);
    assert_true(f->n < FAKE_FILES);
    file = &f->v[f->n++];
    *file = (struct fake_file){ .mode = mode, .size = size, .version = ++f->version };
    file->mtime_ns = (1700000000 + (int64_t)f->version) * SECOND + f->version;
    (void)snprintf(file->path, sizeof(file->path), "%s", path);
    if (S_ISLNK(mode))
        (void)snprintf(file->link, sizeof(file->link), "to/%u", f->version);
    qsort(f->v, f->n, sizeof(*f->v), by_path);
    fix_links(f);
    return find(f, path);
}

/* ---- random changes -------------------------------------------------------------------------- */

static mode_t random_mode(struct fake_folder *f)
{
    static const mode_t kinds[] = { S_IFREG | 0644, S_IFREG | 0600, S_IFREG | 04755, S_IFREG | 0444,
                                    S_IFDIR | 0755, S_IFDIR | 0700, S_IFDIR | 01777, S_IFLNK | 0777,
                                    S_IFIFO | 0640, S_IFREG | 0640 };

    return kinds[fake_random(f, 10)];
}

static void add_one(struct fake_folder *f)
{
    static const char *const names[] = { "a", "b", "a-b", "a.c", "A", "\xc3\xbc", "b c", "z" };
    const struct fake_file *in = f->n > 0 ? &f->v[fake_random(f, (unsigned)f->n)] : NULL;
    const char *name = names[fake_random(f, 8)];
    struct fake_file *file;
    char path[80];
    mode_t mode = random_mode(f);

    if (in != NULL && S_ISDIR(in->mode) && strlen(in->path) < 20)
        (void)snprintf(path, sizeof(path), "%.20s/%s", in->path, name);
    else
        (void)snprintf(path, sizeof(path), "%s", name);
    file = fake_add(f, path, mode, S_ISREG(mode) ? fake_random(f, 5) * fake_random(f, 20000) : 0);
    if (S_ISREG(mode) && fake_random(f, 4) == 0) {
        in = &f->v[fake_random(f, (unsigned)f->n)];
        if (in < file && S_ISREG(in->mode) && in->link[0] == '\0')
            (void)snprintf(file->link, sizeof(file->link), "%s", in->path);
        fix_links(f);
    }
}

void fake_change(struct fake_folder *f)
{
    for (unsigned i = fake_random(f, 8); i > 0; i--) {
        struct fake_file *file = f->n > 0 ? &f->v[fake_random(f, (unsigned)f->n)] : NULL;
        char path[80];

        if (f->n < FAKE_FILES / 2 && (file == NULL || fake_random(f, 3) > 0)) {
            add_one(f);
        } else if (file != NULL && fake_random(f, 2) == 0) {
            (void)snprintf(path, sizeof(path), "%s", file->path);
            fake_remove(f, path);
        } else if (file != NULL && !S_ISLNK(file->mode)) { /* chmod and touch */
            file->mode ^= 0020;
            file->mtime_ns += SECOND;
            fix_links(f);
        }
    }
}

/* ---- listing and comparing ------------------------------------------------------------------- */

void fake_stat(const struct fake_folder *f, size_t i, struct packet_stat *out)
{
    const struct fake_file *file = &f->v[i];

    *out = (struct packet_stat){ .path = file->path,
                                 .path_len = strlen(file->path),
                                 .link = file->link,
                                 .link_len = strlen(file->link),
                                 .mode = file->mode,
                                 .size = file->size,
                                 .mtime_ns = file->mtime_ns };
}

char *fake_bytes(const struct fake_folder *f, size_t i)
{
    char *p = malloc(f->v[i].size + 1);

    assert_non_null(p);
    for (size_t k = 0; k < f->v[i].size; k++)
        p[k] = (char)(f->v[i].version * 31 + k * 7 + k / 251);
    return p;
}

static size_t count(const char *dir)
{
    DIR *d = opendir(dir);
    const struct dirent *e;
    size_t n = 0;

    assert_non_null(d);
    while ((e = readdir(d)) != NULL) {
        char path[4096];

        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
            continue;
        (void)snprintf(path, sizeof(path), "%s/%s", dir, e->d_name);
        n += 1 + (e->d_type == DT_DIR ? count(path) : 0);
    }
    (void)closedir(d);
    return n;
}

static void check_bytes(const struct fake_folder *f, size_t i, const char *path)
{
    char *expected = fake_bytes(f, i);
    char *found = malloc(f->v[i].size + 1);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    assert_non_null(found);
    assert_true(fd >= 0);
    assert_int_equal(read(fd, found, f->v[i].size + 1), f->v[i].size);
    assert_memory_equal(found, expected, f->v[i].size);
    (void)close(fd);
    free(expected);
    free(found);
}

static void check_one(const struct fake_folder *f, size_t i, const char *dir)
{
    const struct fake_file *file = &f->v[i];
    char path[4096], to[4096] = "";
    struct stat st, other;

    (void)snprintf(path, sizeof(path), "%s/%s", dir, file->path);
    if (lstat(path, &st) < 0)
        fail_msg("%s is missing", file->path);
    if (st.st_mode != file->mode)
        fail_msg("%s: mode %o, not %o", file->path, st.st_mode, file->mode);
    if (st.st_mtim.tv_sec * SECOND + st.st_mtim.tv_nsec != file->mtime_ns)
        fail_msg("%s has another time", file->path);
    if (S_ISLNK(st.st_mode)) {
        assert_true(readlink(path, to, sizeof(to) - 1) > 0);
        assert_string_equal(to, file->link);
    } else if (S_ISREG(st.st_mode)) {
        check_bytes(f, i, path);
        if (file->link[0] == '\0')
            return;
        (void)snprintf(to, sizeof(to), "%s/%s", dir, file->link);
        assert_int_equal(lstat(to, &other), 0);
        assert_int_equal(st.st_ino, other.st_ino);
    }
}

void fake_check(const struct fake_folder *f, const char *dir)
{
    for (size_t i = 0; i < f->n; i++)
        check_one(f, i, dir);
    assert_int_equal(count(dir), f->n);
}

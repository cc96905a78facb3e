/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/attributes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/image/unpack/copies.h"
#include "agent/storage/backup/helper/child.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/pax/xattr.h"

#define FIRST_LINE  "swarm-attributes 1\n"
#define WORDS_MAX   4
#define BLOCK_BYTES 4096

struct job {
    struct attributes_totals totals; /* first, because it is copied back */
    struct jail_mount directory;
    const char *path;
};

static bool has_vanished(void)
{
    return errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
}

static int fail_file(const char *path, const char *what, struct sw_err *err)
{
    return sw_err_errno(err, errno, "%.120s: %s", path, what);
}

static int enter(const struct jail_mount *directory, bool writable, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int root = jail_clone_mount(directory, writable, err);

    if (root < 0)
        return root;
    /* Only an attached mount can have others in it. One on top of "/" hides no path from this process. */
    if (directory->copies != NULL &&
        (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
         move_mount(root, "", AT_FDCWD, "/", MOVE_MOUNT_F_EMPTY_PATH) < 0))
        return sw_err_errno(err, errno, "create a mount namespace");
    if (copies_mount(root, directory->copies, err) < 0)
        return err->code;
    return fchdir(root) < 0 || chroot(".") < 0 ? sw_err_errno(err, errno, "chroot") : 0;
}

/* ---- recording ---- */

struct walk {
    char path[PATH_MAX]; /* of the current file: "." or "./a/b" */
    FILE *out;           /* or NULL */
    struct sw_map first; /* by inode number: the first path of a file with several names */
    struct attributes_totals totals;
};

static void put_word(FILE *out, const void *data, size_t len)
{
    const unsigned char *bytes = data;

    (void)putc(' ', out);
    for (size_t i = 0; i < len; i++) {
        if (bytes[i] > ' ' && bytes[i] < 0x7f && bytes[i] != '%')
            (void)putc(bytes[i], out);
        else
            (void)fprintf(out, "%%%02X", bytes[i]);
    }
}

/* @text and @value may be NULL. */
static void put_line(const struct walk *w, const char *kind, const char *text, const void *value,
                     size_t value_len)
{
    if (w->out == NULL)
        return;
    (void)fputs(kind, w->out);
    put_word(w->out, w->path, strlen(w->path));
    if (text != NULL)
        put_word(w->out, text, strlen(text));
    if (value != NULL)
        put_word(w->out, value, value_len);
    (void)putc('\n', w->out);
}

static int record_xattrs(const struct walk *w, struct sw_err *err)
{
    static char names[XATTR_LIST_MAX];
    static char value[XATTR_SIZE_MAX];
    const ssize_t len = w->out != NULL ? llistxattr(w->path, names, sizeof(names)) : 0;

    if (len < 0 && errno != ENOTSUP && !has_vanished())
        return fail_file(w->path, "list extended attributes", err);
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t n;

        if (!xattr_is_portable(names + at))
            continue;
        n = lgetxattr(w->path, names + at, value, sizeof(value));
        if (n >= 0)
            put_line(w, "xattr", names + at, value, (size_t)n);
        else if (errno != ENODATA && !has_vanished())
            return fail_file(w->path, "read an extended attribute", err);
    }
    return 0;
}

/* A file system that compresses also reports fewer blocks than the size needs. */
static bool is_sparse(const char *path, const struct stat *st)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = st->st_blocks * 512 < st->st_size ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    const off_t hole = fd >= 0 ? lseek(fd, 0, SEEK_HOLE) : -1;

    return hole >= 0 && hole < st->st_size;
}

static void record_file(struct walk *w, const struct stat *st, bool first_name)
{
    const bool sparse = is_sparse(w->path, st);

    if (sparse)
        put_line(w, "holes", NULL, NULL, 0);
    w->totals.files++;
    if (!first_name)
        return;
    /* A container can create sparse files of any size. */
    w->totals.bytes += SW_MIN(st->st_size, INT64_MAX / 2 - w->totals.bytes);
    if (sparse)
        w->totals.hole_bytes +=
            SW_MIN(st->st_size - st->st_blocks * 512, INT64_MAX / 2 - w->totals.hole_bytes);
}

static void record_symlink(const struct walk *w)
{
    static char target[PATH_MAX];
    const ssize_t n = readlink(w->path, target, sizeof(target) - 1);

    target[SW_MAX(n, 0)] = '\0';
    if (!sw_text_is_utf8(target))
        put_line(w, "symlink", target, NULL, 0);
}

/* Return: the path under which the file was first seen; NULL if this is the first time. */
static const char *find_first_name(struct walk *w, const struct stat *st)
{
    const uint64_t inode =
        sw_hash_u64(st->st_dev) ^ st->st_ino; /* Btrfs has a device per subvolume */
    const char *first;

    if (S_ISDIR(st->st_mode) || st->st_nlink < 2)
        return NULL;
    first = sw_map_get(&w->first, inode);
    if (first == NULL)
        sw_map_set(&w->first, inode, sw_strdup(w->path));
    return first;
}

static int record_any(struct walk *w, struct sw_err *err);

static int is_child(const struct dirent *d)
{
    return strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0;
}

/* The names are sorted, so that the file does not change unless the attributes do. */
static int record_children(struct walk *w, struct sw_err *err)
{
    const size_t at = strlen(w->path);
    struct dirent **children = NULL;
    const int n = scandir(w->path, &children, is_child, alphasort);
    int r = 0;

    if (n < 0)
        return has_vanished() ? 0 : fail_file(w->path, "read the directory", err);
    for (int i = 0; i < n; i++) {
        const size_t room = sizeof(w->path) - at;

        if (r == 0 && (size_t)snprintf(w->path + at, room, "/%s", children[i]->d_name) >= room)
            r = sw_err_errno(err, ENAMETOOLONG, "%.120s", w->path);
        if (r == 0)
            r = record_any(w, err);
        free(children[i]);
    }
    free(children);
    return r;
}

static int record_any(struct walk *w, struct sw_err *err)
{
    const char *first;
    struct stat st;

    if (lstat(w->path, &st) < 0)
        return has_vanished() ? 0 : fail_file(w->path, "stat", err);
    if (S_ISSOCK(st.st_mode))
        return 0;
    first = find_first_name(w, &st);
    if (S_ISREG(st.st_mode))
        record_file(w, &st, first == NULL);
    if (S_ISLNK(st.st_mode))
        record_symlink(w);
    /* After the holes, because a write removes the file's capabilities. */
    if (record_xattrs(w, err) < 0)
        return err->code;
    if (first != NULL && !S_ISREG(st.st_mode))
        put_line(w, "link", first, NULL, 0);
    return S_ISDIR(st.st_mode) ? record_children(w, err) : 0;
}

/* The child exits after this, and frees nothing. */
static int record_in_child(struct operation *op, void *data, struct sw_err *err)
{
    struct job *job = data;
    struct walk w = { .path = ".", .out = job->path != NULL ? fopen(job->path, "we") : NULL };

    (void)op;
    if (job->path != NULL && (w.out == NULL || fputs(FIRST_LINE, w.out) < 0))
        return sw_err_errno(err, errno, "create %s", job->path);
    if (enter(&job->directory, false, err) < 0 || record_any(&w, err) < 0)
        return err->code;
    if (w.out != NULL && (ferror(w.out) || fclose(w.out) != 0))
        return sw_err_set(err, -EIO, "cannot write %s", job->path);
    job->totals = w.totals;
    return 0;
}

int attributes_record(struct operation *op, const struct jail_mount *directory, const char *path,
                      struct attributes_totals *totals, struct sw_err *err)
{
    struct job job = { .directory = *directory, .path = path };
    const struct child_options o = { record_in_child, &job, sizeof(job.totals), "list the files",
                                     false };

    if (child_run(op, &o, err) < 0)
        return err->code;
    *totals = job.totals;
    return 0;
}

/* ---- applying ---- */

struct line {
    char *words[WORDS_MAX]; /* decoded, and followed by a zero byte */
    size_t n_words;
    size_t last_len;
    const char *path; /* the second word */
    struct stat st;   /* of that file */
};

/* Return: the decoded length; -1 for an invalid escape. */
static ssize_t decode_word(char *word)
{
    char *to = word;

    for (const char *s = word; *s != '\0'; s++) {
        if (*s != '%') {
            *to++ = *s;
        } else if (sw_hex_parse(s + 1, (uint8_t *)to, 1)) {
            to++;
            s += 2;
        } else {
            return -1;
        }
    }
    *to = '\0';
    return to - word;
}

static bool split_line(char *text, struct line *l)
{
    text[strcspn(text, "\n")] = '\0';
    while (text != NULL && l->n_words < WORDS_MAX) {
        char *word = strsep(&text, " ");
        const ssize_t len = decode_word(word);

        if (len < 0)
            return false;
        l->words[l->n_words++] = word;
        l->last_len = (size_t)len;
    }
    l->path = l->words[1];
    return text == NULL && l->n_words >= 2;
}

static int set_mtime(const char *path, const struct stat *st)
{
    return utimensat(AT_FDCWD, path, (const struct timespec[]){ st->st_atim, st->st_mtim },
                     AT_SYMLINK_NOFOLLOW);
}

static int punch(int fd, off_t begin, off_t end)
{
    return begin == end ||
                   fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, begin, end - begin) ==
                       0 ||
                   errno == EOPNOTSUPP
               ? 0
               : -1;
}

/* The holes are found by their contents, because the file may have changed while it was saved. */
static int apply_holes(const struct line *l)
{
    static const char zeros[BLOCK_BYTES];
    static char data[256 * BLOCK_BYTES];
    SW_CLEANUP(sw_close_ptr)
    int fd = S_ISREG(l->st.st_mode) ? open(l->path, O_RDWR | O_CLOEXEC) : -1;
    off_t hole = 0, at = 0; /* the bytes between the two are zeros */
    ssize_t n;

    if (fd < 0)
        return S_ISREG(l->st.st_mode) ? -1 : 0;
    while ((n = pread(fd, data, sizeof(data), at)) > 0) {
        for (ssize_t i = 0; i < n; i += BLOCK_BYTES, at += BLOCK_BYTES) {
            if (memcmp(data + i, zeros, (size_t)SW_MIN(n - i, BLOCK_BYTES)) == 0)
                continue;
            if (punch(fd, hole, at) < 0)
                return -1;
            hole = at + BLOCK_BYTES;
        }
    }
    return n < 0 || punch(fd, hole, at) < 0 ? -1 : set_mtime(l->path, &l->st);
}

/* Creates the file of @l again, and keeps the time of its directory. */
static int replace(const struct line *l, int (*create)(const char *from, const char *path))
{
    const char *slash = strrchr(l->path, '/');
    SW_CLEANUP(sw_free_ptr)
    char *parent = slash != NULL ? sw_strndup(l->path, (size_t)(slash - l->path)) : sw_strdup(".");
    struct stat st;

    return lstat(parent, &st) < 0 || unlink(l->path) < 0 || create(l->words[2], l->path) < 0
               ? -1
               : set_mtime(parent, &st);
}

static int apply_symlink(const struct line *l)
{
    if (!S_ISLNK(l->st.st_mode))
        return 0;
    return replace(l, symlink) < 0 || lchown(l->path, l->st.st_uid, l->st.st_gid) < 0
               ? -1
               : set_mtime(l->path, &l->st);
}

static int apply_xattr(const struct line *l)
{
    return xattr_is_portable(l->words[2])
               ? lsetxattr(l->path, l->words[2], l->words[3], l->last_len, 0)
               : 0;
}

static int apply_link(const struct line *l)
{
    struct stat first;

    if (lstat(l->words[2], &first) < 0)
        return has_vanished() ? 0 : -1;
    if (S_ISREG(first.st_mode) || S_ISDIR(first.st_mode) || first.st_mode != l->st.st_mode ||
        first.st_ino == l->st.st_ino)
        return 0;
    return replace(l, link);
}

static const struct kind {
    const char *name;
    size_t n_words;
    int (*apply)(const struct line *l); /* Return: 0; -1 with errno. */
    const char *what;
} kinds[] = {
    { "holes", 2, apply_holes, "make holes" },
    { "symlink", 3, apply_symlink, "create the symbolic link" },
    { "xattr", 4, apply_xattr, "set an extended attribute" },
    { "link", 3, apply_link, "create the hard link" },
};

static int apply_line(char *text, struct sw_err *err)
{
    struct line l = { 0 };
    const bool valid = split_line(text, &l);

    for (const struct kind *k = kinds; valid && k < kinds + SW_ARRAY_LEN(kinds); k++) {
        if (strcmp(k->name, l.words[0]) != 0 || k->n_words != l.n_words)
            continue;
        if (lstat(l.path, &l.st) < 0)
            return has_vanished() ? 0 : fail_file(l.path, "stat", err);
        return k->apply(&l) < 0 ? fail_file(l.path, k->what, err) : 0;
    }
    return sw_err_set(err, SW_E_CORRUPT, "a line is malformed");
}

static int apply_in_child(struct operation *op, void *data, struct sw_err *err)
{
    const struct job *job = data;
    FILE *in = fopen(job->path, "re");
    char *text = NULL;
    size_t room = 0;

    (void)op;
    if (in == NULL)
        return sw_err_errno(err, errno, "open %s", job->path);
    if (getline(&text, &room, in) < 0 || strcmp(text, FIRST_LINE) != 0)
        return sw_err_set(err, SW_E_CORRUPT, "their format is unknown");
    if (enter(&job->directory, true, err) < 0)
        return err->code;
    while (getline(&text, &room, in) >= 0) {
        if (apply_line(text, err) < 0)
            return err->code;
    }
    return feof(in) ? 0 : sw_err_errno(err, errno, "read %s", job->path);
}

int attributes_apply(struct operation *op, const char *directory, const char *path,
                     struct sw_err *err)
{
    struct job job = { .directory.source = directory, .path = path };

    return child_run(op,
                     &(struct child_options){ apply_in_child, &job, 0,
                                              "restore the attributes of the files", false },
                     err);
}

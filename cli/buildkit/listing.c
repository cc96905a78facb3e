/* SPDX-License-Identifier: Apache-2.0
 * listing.c - walk a build context, applying include patterns and .dockerignore rules, and describe
 * its entries. */
#include "cli/buildkit/listing.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/xattr.h>
#endif

#include "cli/client/os.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/rules/recovery_key.h"

#define LINKS_MAX 40 /* longest chain of symbolic links, as in the kernel */

struct walk {
    const char *root;
    const struct sw_ignore *ignore;
    const struct listing_omissions *omit;
    struct strv wanted; /* normalized patterns without a leading slash; "" matches all */
    struct strv *out;
};

static void want(struct walk *w, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *rooted = cli_printf("/%s", path);
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(rooted);

    if (!strv_has(&w->wanted, clean + 1))
        strv_add(&w->wanted, clean + 1);
}

/* Matches @path against @pattern component by component until one of them ends. Returns the rest of
 * @pattern, or NULL on a mismatch. */
static const char *match_prefix(const char *pattern, const char *path)
{
    while (*pattern != '\0' && *path != '\0') {
        size_t a = strcspn(pattern, "/"), b = strcspn(path, "/");
        SW_CLEANUP(sw_free_ptr) char *wild = cli_strndup(pattern, a);
        SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(path, b);

        if (strcmp(wild, "**") == 0)
            return "";
        if (strcmp(wild, name) != 0 && fnmatch(wild, name, 0) != 0)
            return NULL;
        pattern += a + (pattern[a] == '/');
        path += b + (path[b] == '/');
    }
    return pattern;
}

static bool is_wanted(const struct walk *w, const char *path)
{
    for (size_t i = 0; i < w->wanted.n; i++) {
        if (match_prefix(w->wanted.v[i], path) != NULL)
            return true;
    }
    return false;
}

static size_t depth(const char *path)
{
    size_t n = *path != '\0';

    for (; *path != '\0'; path++)
        n += *path == '/';
    return n;
}

/* Adds the target of the symbolic link @path to the wanted paths if a pattern names the link or
 * passes through it. A link that is merely inside a wanted directory is not followed. */
static void follow(struct walk *w, int dir, const char *name, const char *path)
{
    char target[PATH_MAX] = "";

    if (readlinkat(dir, name, target, sizeof(target) - 1) < 0)
        return;
    for (size_t i = w->wanted.n; i-- > 0;) {
        const char *rest = match_prefix(w->wanted.v[i], path);
        SW_CLEANUP(sw_free_ptr) char *there = NULL;

        if (rest == NULL || depth(w->wanted.v[i]) < depth(path))
            continue;
        there = cli_printf("%s/../%s/%s", *target == '/' ? "" : path, target, rest);
        want(w, there);
    }
}

static const char *sum_of(const char *path, const struct stat *st, json_t *sums,
                          struct sw_err *err);

/* A file that cannot be read fails later. */
static bool is_omitted(const struct walk *w, const char *name, const struct stat *st)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct sw_err ignored;
    const char *sum;

    if (w->omit == NULL)
        return false;
    path = sw_path_join(w->root, name);
    if (json_is_true(json_object_get(w->omit->paths, path)))
        return true;
    if (strv_has(&w->wanted, name))
        return false;
    sum =
        S_ISREG(st->st_mode) && st->st_size > 0 ? sum_of(path, st, w->omit->sums, &ignored) : NULL;
    if (sum == NULL || sum[PACKET_SUM_BYTES] == 0)
        return false;
    if (w->omit->keys != NULL)
        sw_strs_insert(w->omit->keys, path);
    return true;
}

/* Whether a pattern takes all of @name without naming it, although the user has not decided about it. */
static bool is_undecided(const struct walk *w, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = w->omit != nullptr ? sw_path_join(w->root, name) : nullptr;

    if (path == nullptr || !json_is_false(json_object_get(w->omit->paths, path)) ||
        strv_has(&w->wanted, name))
        return false;
    for (size_t i = 0; i < w->wanted.n; i++) {
        const char *rest = match_prefix(w->wanted.v[i], name);

        if (rest != nullptr && *rest == '\0')
            return true;
    }
    return false;
}

static int walk(struct walk *w, const char *folder, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *full = cli_printf("%s/%s", w->root, folder);
    SW_CLEANUP(sw_close_ptr) int dir = open(full, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = dir < 0 ? -errno : sw_dir_names(dir, &names);

    if (r < 0)
        return sw_err_errno(err, -r, "open %s", full);
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *path = cli_printf("%s%s%s", folder, *folder != '\0' ? "/" : "", names.v[i]);
        bool ignored = sw_ignore_has(w->ignore, path);
        size_t at = w->out->n;
        struct stat st;

        if (!is_wanted(w, path) || (ignored && !sw_ignore_enters(w->ignore, path)))
            continue;
        if (fstatat(dir, names.v[i], &st, AT_SYMLINK_NOFOLLOW) < 0)
            return sw_err_errno(err, errno, "stat %s/%s", w->root, path);
        if (S_ISSOCK(st.st_mode) || is_omitted(w, path, &st))
            continue;
        if (is_undecided(w, path))
            return sw_err_set(err, SW_E_INVALID,
                              "the build would take %s/%s, which Git does not track: add it to Git "
                              "or .dockerignore, or name it in --upload or --no-upload",
                              w->root, path);
        strv_add(w->out, path);
        if (S_ISLNK(st.st_mode))
            follow(w, dir, names.v[i], path);
        if (S_ISDIR(st.st_mode) && walk(w, path, err) < 0)
            return err->code;
        if (ignored && w->out->n == at + 1) /* no "!" rule re-included anything under it */
            strv_remove(w->out, at);
    }
    return 0;
}

int listing_make(const char *root, const struct strv *wanted, const struct sw_ignore *ignore,
                 const struct listing_omissions *omit, struct strv *out, struct sw_err *err)
{
    struct walk w = { .root = root, .ignore = ignore, .omit = omit, .out = out };
    size_t known = 0;
    int r = 0;

    for (size_t i = 0; i < wanted->n; i++)
        want(&w, wanted->v[i]);
    if (wanted->n == 0)
        want(&w, "");
    /* Following a link adds patterns, so repeat the walk until there are no new ones. */
    for (unsigned round = 0; r == 0 && known < w.wanted.n && round < LINKS_MAX; round++) {
        known = w.wanted.n;
        strv_fini(out);
        r = walk(&w, "", err);
    }
    strv_fini(&w.wanted);
    return r;
}

/* ---- entries --------------------------------------------------------------------------------- */

#ifdef __linux__ /* The attributes of macOS, such as com.apple.quarantine, mean nothing in an image. */
static void read_xattrs(const char *path, struct listing_entry *e)
{
    struct packet_stat *p = &e->stat;
    ssize_t len = llistxattr(path, e->names, sizeof(e->names));
    size_t used = 0;

    for (const char *name = e->names; name - e->names < len; name += strlen(name) + 1) {
        ssize_t n = lgetxattr(path, name, e->values + used, sizeof(e->values) - used);

        if (n < 0 || used + (size_t)n > sizeof(e->values) || p->n_xattrs == PACKET_XATTRS)
            continue;
        p->xattrs[p->n_xattrs++] =
            (struct packet_xattr){ name, e->values + used, strlen(name), (size_t)n };
        used += (size_t)n;
    }
}
#endif

static int hash_file(const char *path, uint8_t out[SW_SHA256_BYTES], bool *is_key)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct sw_sha256 sum;
    char block[65536];
    ssize_t n = -1;

    sw_sha256_init(&sum);
    for (bool is_first = true; fd >= 0 && (n = read(fd, block, sizeof(block))) > 0;
         is_first = false) {
        *is_key |= is_first && sw_is_recovery_key(block, (size_t)n);
        sw_sha256_add(&sum, block, (size_t)n);
    }
    sw_sha256_final(&sum, out);
    return n < 0 ? -errno : 0;
}

/* No program can restore a ctime, so it shows that a file is as this process has read it before.
 * Return: PACKET_SUM_BYTES of the digest, and a byte that is 1 for a recovery key; borrowed from @sums. NULL after an error. */
static const char *sum_of(const char *path, const struct stat *st, json_t *sums, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *version = cli_printf("%lld %lld.%ld %s", (long long)st->st_size,
                               (long long)OS_CTIME(st).tv_sec, (long)OS_CTIME(st).tv_nsec, path);
    uint8_t sum[SW_SHA256_BYTES + 1];
    bool is_key = false;

    if (json_object_get(sums, version) == NULL) {
        const int r = hash_file(path, sum, &is_key);

        if (r < 0) {
            (void)sw_err_errno(err, -r, "read %s", path);
            return NULL;
        }
        sum[PACKET_SUM_BYTES] = is_key;
        json_object_set_new_nocheck(sums, version,
                                    json_stringn_nocheck((const char *)sum, PACKET_SUM_BYTES + 1));
    }
    return json_string_value(json_object_get(sums, version));
}

/* The owner is left out, because files from a build context belong to root in the image. */
int listing_read(const char *root, const char *name, json_t *sums, struct listing_entry *out,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_path_join(root, name);
    struct stat st;
    ssize_t n = lstat(path, &st);

    if (n == 0 && S_ISLNK(st.st_mode))
        n = readlink(path, out->link, sizeof(out->link));
    if (n < 0)
        return sw_err_errno(err, errno, "stat %s", path);
    out->stat = (struct packet_stat){
        .path = name,
        .path_len = strlen(name),
        .link = out->link,
        .link_len = (size_t)n,
        .mode = st.st_mode,
        .size = S_ISDIR(st.st_mode) ? 0 : (uint64_t)st.st_size,
        .mtime_ns = OS_MTIME(&st).tv_sec * SW_NS_PER_S + OS_MTIME(&st).tv_nsec,
        .major = (unsigned)major(st.st_rdev),
        .minor = (unsigned)minor(st.st_rdev),
    };
#ifdef __linux__
    read_xattrs(path, out);
#endif
    if (!S_ISREG(st.st_mode) || st.st_size == 0)
        return 0;
    out->stat.sum = sum_of(path, &st, sums, err);
    return out->stat.sum != NULL ? 0 : err->code;
}

/* ---- the digest of a listing ----------------------------------------------------------------- */

void listing_digest_begin(struct sw_sha256 *sum, const struct strv *wanted)
{
    sw_sha256_init(sum);
    for (size_t i = 0; i < wanted->n; i++)
        sw_sha256_add(sum, wanted->v[i], strlen(wanted->v[i]) + 1);
    sw_sha256_add(sum, "", 1);
}

void listing_digest_add(struct sw_sha256 *sum, const struct packet_stat *entry)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf sent = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf kept = SW_BUF_INIT;
    struct packet_stat s;

    packet_put_stat(&sent, entry);
    (void)packet_stat(sent.data, sent.len, &s); /* it drops attributes such as those of SELinux */
    s.mtime_ns = 0;
    packet_put_stat(&kept, &s);
    sw_sha256_add(sum, kept.data, kept.len); /* the path comes first, and separates the entries */
}

char *listing_digest_end(struct sw_sha256 *sum)
{
    uint8_t bytes[SW_SHA256_BYTES];
    char *hex = cli_alloc(2 * sizeof(bytes) + 1);

    sw_sha256_final(sum, bytes);
    sw_hex(bytes, sizeof(bytes), hex);
    return hex;
}

char *listing_digest(const char *root, const struct strv *wanted, const struct sw_ignore *ignore,
                     const struct listing_omissions *omit, const atomic_bool *stop)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    struct listing_entry e;
    struct sw_sha256 sum;
    struct sw_err ignored;

    if (listing_make(root, wanted, ignore, omit, &paths, &ignored) < 0)
        return NULL;
    listing_digest_begin(&sum, wanted);
    for (size_t i = 0; i < paths.n; i++) {
        if (atomic_load(stop) || listing_read(root, paths.v[i], omit->sums, &e, &ignored) < 0)
            return NULL;
        listing_digest_add(&sum, &e.stat);
    }
    return listing_digest_end(&sum);
}

/* SPDX-License-Identifier: Apache-2.0
 * copy_work.c - the blocking parts of ADD and COPY: resolve sources in the context and destinations
 * in the image, and copy the files. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/build/copy/copy_priv.h"
#include "agent/build/copy/tree_copy.h"
#include "agent/build/copy/tree_digest.h"
#include "agent/image/registry/fetch_url.h"
#include "agent/image/unpack/chmod.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/rootfs.h"
#include "agent/sandbox/core/user.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/parse.h"
#include "common/base/path.h"
#include "common/dockerfile/address.h"
#include "common/dockerfile/dockerfile.h"
#include "common/io/file.h"
#include "common/rules/archive.h"

int copy_step_open_layers(const char *dir, const struct sw_strs *layers, const char *name,
                          struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *upper = sw_asprintf("%s/%s", dir, name);
    SW_CLEANUP(sw_free_ptr) char *work = sw_asprintf("%s/%s-work", dir, name);
    SW_CLEANUP(sw_free_ptr) char *mount = sw_asprintf("%s/%s-mount", dir, name);
    SW_CLEANUP(sw_free_ptr) char *none = sw_asprintf("%s/empty", dir);
    const char *const nothing[] = { none };
    const struct rootfs_options o = {
        .lower = layers->n > 0 ? (const char *const *)layers->v : nothing,
        .lower_len = layers->n > 0 ? layers->n : 1,
        .upper = upper,
        .work = work,
        .volatile_upper = true, /* the image store syncs what it keeps of a build step */
    };
    int r;

    r = sw_dir_make(mount, 0700, err);
    if (r == 0)
        r = sw_dir_make(work, 0700, err);
    if (r == 0)
        r = sw_dir_make(none, 0755, err);
    return r < 0 ? r : rootfs_open(&o, NULL, 0, mount, err);
}

/* ---- sources -------------------------------------------------------------------------------- */

static struct copy_step_item *add_item(struct copy_step *p)
{
    sw_array_grow(p->items, p->n_items, 1);
    p->items[p->n_items] = (struct copy_step_item){ .without = SW_BUF_INIT };
    return &p->items[p->n_items++];
}

void copy_step_item_fini(struct copy_step_item *item)
{
    sw_free(item->root);
    sw_free(item->path);
    sw_free(item->name);
    sw_buf_fini(&item->without);
}

int copy_step_item_open(const struct copy_step *p, const struct copy_step_item *item,
                        struct source *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int root = item->root != NULL ? open(item->root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

    if (item->root != NULL && root < 0)
        return sw_err_errno(err, errno, "open %.200s", item->path);
    return source_open(root >= 0 ? root : p->source, item->path, out, err);
}

bool copy_step_is_packed(const struct source *s)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char head[512] = "";
    struct stat st;

    /* Opening a device can have side effects, so the type is checked first. */
    if (s->folder || fstatat(s->dir, s->name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
        return false;
    fd = openat(s->dir, s->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || read(fd, head, sizeof(head)) < 8)
        return false;
    return sw_is_archive(head, sizeof(head));
}

static bool bool_flag(const struct copy_step *p, const char *name, bool fallback)
{
    return sw_bool_or(instruction_flag(&p->instruction, name), SW_BOOL_WORDS, fallback);
}

/* @root is the directory that contains @path, or NULL for the source tree. @only is passed to
 * copy_step_pick(). */
static int add_source(struct copy_step *p, const char *root, const char *path, const char *only,
                      struct sw_err *err)
{
    SW_CLEANUP(source_fini) struct source in = { .dir = -1 };
    struct copy_step_item *item = add_item(p);
    int r;

    item->root = sw_strdup(root);
    item->path = sw_strdup(path);
    item->name = sw_strdup(sw_path_base(path));
    r = copy_step_item_open(p, item, &in, err);
    item->folder = in.folder;
    if (r == 0)
        r = copy_step_pick(p, item, &in, only, err);
    if (r == COPY_STEP_LEFT_OUT) {
        copy_step_item_fini(&p->items[--p->n_items]);
        p->dropped = true;
    } else if (r == 0 && p->instruction.kind == INSTRUCTION_ADD && bool_flag(p, "unpack", true)) {
        item->archive = copy_step_is_packed(&in);
    }
    return r < 0 ? r : 0;
}

/* A here-document source ("<<EOF") is written to a file and then copied like any other. */
static int add_document(struct copy_step *p, const char *word, struct sw_err *err)
{
    const char *name = word + 2 + (word[2] == '-');
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/docs", p->dir);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/docs/%s", p->dir, name);
    int r;

    for (size_t i = 0; i < p->instruction.n_docs; i++) {
        const struct here_document *d = &p->instruction.docs[i];

        if (strcmp(d->name, name) != 0 || strchr(name, '/') != NULL)
            continue;
        r = sw_dir_make(dir, 0700, err);
        if (r == 0)
            r = sw_file_write(path, d->text, strlen(d->text), 0644, err);
        return r < 0 ? r : add_source(p, dir, name, NULL, err);
    }
    return sw_err_set(err, SW_E_INVALID, "no here-document is named \"%s\"", name);
}

static bool has_wildcard(const char *s)
{
    return strpbrk(s, "*?[") != NULL;
}

/* COPY --parents: "a/./b/c.txt" copies "b/c.txt" from "a". Without "/./", the path is relative to
 * the source root. */
static int look_with_parents(struct copy_step *p, const char *word, struct sw_err *err)
{
    const char *pivot = strstr(word, "/./");
    const char *only = pivot != NULL ? pivot + 3 : word;
    SW_CLEANUP(sw_free_ptr)
    char *from = sw_strndup(word, pivot != NULL ? (size_t)(pivot - word) : 0);
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    int r = 0;

    if (!has_wildcard(word)) { /* a literal path must exist */
        r = sources_find(p->source, word, &found, err);
        sw_strs_fini(&found);
    }
    if (r == 0)
        r = sources_find(p->source, from, &found, err);
    for (size_t i = 0; r == 0 && i < found.n; i++)
        r = add_source(p, NULL, found.v[i], only, err);
    return r;
}

/* A downloaded archive is extracted only with --unpack=true. */
static int add_remote(struct copy_step *p, const char *word, struct sw_err *err)
{
    const struct sw_strs *all = &p->remotes;
    size_t i = 0;
    int r;

    while (i < all->n && strcmp(all->v[i], word) != 0)
        i += 3;
    if (i == all->n)
        return sw_err_set(err, SW_E_INVALID, "source can't be a URL for %s: %.300s",
                          p->instruction.word, word);
    p->repository = address_kind(word) == ADDRESS_REPOSITORY;
    r = add_source(p, all->v[i + 1], p->repository ? all->v[i + 2] : FETCH_URL_FILE, NULL, err);
    if (r == 0 && !p->repository && p->n_items > 0) {
        struct copy_step_item *item = &p->items[p->n_items - 1];

        sw_free(item->name);
        item->name = sw_strdup(all->v[i + 2]);
        item->archive = item->archive && bool_flag(p, "unpack", false);
    }
    p->repository = false;
    return r;
}

static int look_for(struct copy_step *p, const char *word, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    int r;

    if (p->instruction.n_docs > 0 && strncmp(word, "<<", 2) == 0)
        return add_document(p, word, err);
    if (address_kind(word) != ADDRESS_NONE)
        return add_remote(p, word, err);
    r = bool_flag(p, "parents", false) ? look_with_parents(p, word, err)
                                       : sources_find(p->source, word, &found, err);
    if (r == SW_E_NOT_FOUND && p->context != NULL)
        r = sw_err_wrap(err, "file not found in build context or excluded by .dockerignore");
    for (size_t i = 0; r == 0 && i < found.n; i++)
        r = add_source(p, NULL, found.v[i], NULL, err);
    return r;
}

/* Whether the spelling alone makes @path a directory, as in "/a/", "/a/." or "". */
static bool names_folder(const char *path)
{
    const char *last = sw_path_base(path);

    return *last == '\0' || strcmp(last, ".") == 0 || strcmp(last, "..") == 0;
}

static int look(struct copy_step *p, struct sw_err *err)
{
    const struct sw_strs *args = &p->instruction.args;
    const char *to = args->v[args->n - 1];
    int r = 0;

    p->keep_owner = instruction_flag(&p->instruction, "from") != NULL &&
                    instruction_flag(&p->instruction, "chown") == NULL;
    p->source = p->context != NULL ? open(p->context, O_PATH | O_DIRECTORY | O_CLOEXEC)
                                   : copy_step_open_layers(p->dir, &p->from, "from", err);
    if (p->source < 0)
        return p->context != NULL ? sw_err_errno(err, errno, "open the build context") : p->source;
    for (size_t i = 0; r == 0 && i + 1 < args->n; i++)
        r = look_for(p, args->v[i], err);
    if (r == 0 && p->n_items == 0 && !p->dropped && !p->buildkit_rules)
        r = sw_err_set(err, SW_E_INVALID, "no source files were specified");
    if (r < 0)
        return sw_err_wrap(err, "%s failed", p->instruction.word);
    if (p->n_items > 1 && !names_folder(to) && !bool_flag(p, "parents", false))
        return sw_err_set(err, SW_E_INVALID,
                          "When using %s with more than one source file, the destination must be a "
                          "directory and end with a /",
                          p->instruction.word);
    return 0;
}

static int digest_item(struct copy_step *p, const struct copy_step_item *item, struct sw_err *err)
{
    SW_CLEANUP(source_fini) struct source in = { .dir = -1 };
    struct tree_digest_options o = { .owners = p->keep_owner,
                                     .kept = p->context != NULL,
                                     .without = &item->without,
                                     .stop = &p->canceled };

    if (copy_step_item_open(p, item, &in, err) < 0)
        return err->code;
    sw_sha256_add(&p->sum, item->name, strlen(item->name) + 1);
    return tree_digest(&p->sum, in.dir, in.name, &o, err);
}

void copy_step_look(void *arg)
{
    struct copy_step *p = arg;

    p->result = look(p, &p->err);
    for (size_t i = 0; p->result == 0 && i < p->n_items; i++)
        p->result = digest_item(p, &p->items[i], &p->err);
}

/* ---- destinations ---------------------------------------------------------------------------- */

/* Creates @path like mkdir -p, with the new directories owned like the copied files. Returns its
 * descriptor. */
static int make_folders(struct copy_step *p, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *at = sw_strdup(path);
    int fd;

    for (char *end = at; *end != '\0';) {
        char before;

        end += strspn(end, "/");
        end += strcspn(end, "/");
        before = *end;
        *end = '\0';
        fd = inroot_open(p->root, at, O_PATH | O_DIRECTORY, 0);
        if (fd == -ENOENT) {
            fd = inroot_mkdirs(p->root, at);
            p->changed = true;
            if (fd >= 0 && !p->keep_owner && fchownat(fd, "", p->uid, p->gid, AT_EMPTY_PATH) < 0) {
                (void)close(fd);
                return sw_err_errno(err, errno, "create the directory %.200s", path);
            }
        }
        if (fd < 0)
            return sw_err_errno(err, -fd, "create the directory %.200s", path);
        (void)close(fd);
        *end = before;
    }
    fd = inroot_open(p->root, path, O_RDONLY | O_DIRECTORY, 0);
    return fd < 0 ? sw_err_errno(err, -fd, "open the directory %.200s", path) : fd;
}

static bool is_folder(const struct copy_step *p, const char *path)
{
    int fd = names_folder(path) ? -1 : inroot_open(p->root, path, O_PATH | O_DIRECTORY, 0);

    if (fd >= 0)
        (void)close(fd);
    return fd >= 0 || names_folder(path);
}

/* Forces a copy-up of @folder with a no-op fchmod() and returns its resolved path, to be released
 * with sw_free(). Returns NULL and sets errno on failure. */
static char *path_in_layer(int folder)
{
    char link[32];
    char path[PATH_MAX];
    struct stat st;
    ssize_t n;

    if (fstat(folder, &st) < 0 || fchmod(folder, st.st_mode & 07777) < 0)
        return NULL;
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", folder);
    n = readlink(link, path, sizeof(path) - 1);
    return n < 0 ? NULL : sw_strndup(path, (size_t)n);
}

/* Switches the destination from the overlay to its upper directory.
 *
 * Destination paths must be resolved in the merged view, where symbolic links of all layers are
 * visible. After that, files are written directly into the upper directory. This is faster, and
 * lets a file system with reflinks share blocks. The overlay must not be mounted meanwhile. */
static int leave_image(struct copy_step *p, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *upper = sw_asprintf("%s/upper", p->dir);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int layer = -1;

    for (size_t i = 0; i < p->n_items; i++) {
        /* Extraction must resolve each path through the image's links, so it needs the overlay. */
        if (p->items[i].archive)
            return 0;
    }
    path = path_in_layer(p->to);
    if (path == NULL)
        return sw_err_errno(err, errno, "copy files");
    (void)close(sw_steal_fd(&p->to));
    (void)close(sw_steal_fd(&p->root));
    layer = open(upper, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (layer < 0)
        return sw_err_errno(err, errno, "open a new layer");
    p->to = inroot_open_plain(layer, path, O_RDONLY | O_DIRECTORY, true);
    return p->to < 0 ? sw_err_errno(err, -p->to, "open %.300s in a new layer", path) : 0;
}

/* Opens the directory that receives the items. @to names a file only if one file is copied. */
static int open_destination(struct copy_step *p, const char *to, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_strdup(to);
    char *slash = strrchr(dir, '/');

    if (p->n_items == 1 && !p->items[0].folder && !p->items[0].archive && !is_folder(p, to)) {
        p->as = sw_strdup(slash + 1);
        slash[slash == dir] = '\0';
    }
    p->to = make_folders(p, dir, err);
    return p->to < 0 ? p->to : leave_image(p, err);
}

/* Resolves --chown: "node", "1000" or "node:staff". The group defaults to the user's name or
 * number, except that BuildKit takes the primary group of a user who is given by name. */
static int set_owner(struct copy_step *p, const char *chown, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *who = NULL;
    struct user u;
    int r;

    if (chown == NULL || *chown == '\0')
        return 0;
    who = strchr(chown, ':') != NULL ||
                  (p->buildkit_rules && chown[strspn(chown, "0123456789")] != '\0')
              ? sw_strdup(chown)
              : sw_asprintf("%s:%s", chown, chown);
    r = user_resolve(p->root, who, NULL, 0, &u, err);
    if (r == 0) {
        p->uid = u.uid;
        p->gid = u.gid;
    }
    return r;
}

/* Parses --chmod: "0755" or "u=rwX,go=rX". */
static int set_mode(struct copy_step *p, const char *chmod, struct sw_err *err)
{
    const char *end = chmod;
    uint64_t mode = 0;
    bool symbolic = chmod != NULL && chmod_is_good(chmod);

    p->chmod = symbolic || chmod == NULL ? chmod : "";
    if (chmod != NULL && !symbolic &&
        (sw_uint_scan(&end, 8, &mode) < 0 || *end != '\0' || mode > 07777))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid chmod parameter: '%s'. it should be octal "
                          "string and between 0 and 07777",
                          chmod);
    p->mode = (uint32_t)mode;
    return 0;
}

/* As in BuildKit, a USER that the image does not know leaves the directory to root. */
static int make_workdir(struct copy_step *p, struct sw_err *err)
{
    int r = set_owner(p, p->workdir_owner, err);

    if (r < 0 && r != SW_E_INVALID)
        return r;
    p->to = make_folders(p, p->workdir, err);
    return p->to < 0 ? p->to : 0;
}

static int open_all(struct copy_step *p, struct sw_err *err)
{
    const struct instruction *in = &p->instruction;
    SW_CLEANUP(sw_free_ptr) char *to = NULL;
    const char *word;
    int r;

    p->root = copy_step_open_layers(p->dir, &p->lower, "upper", err);
    if (p->root < 0)
        return p->root;
    if (p->workdir_only)
        return make_workdir(p, err);
    word = in->args.v[in->args.n - 1];
    to = *word == '/' ? sw_strdup(word) : sw_asprintf("%s/%s", p->workdir, word);
    r = set_owner(p, instruction_flag(in, "chown"), err);
    if (r == 0)
        r = set_mode(p, instruction_flag(in, "chmod"), err);
    return r == 0 && p->n_items > 0 ? open_destination(p, to, err) : r;
}

void copy_step_open(void *arg)
{
    struct copy_step *p = arg;

    p->result = open_all(p, &p->err);
}

/* ---- copying --------------------------------------------------------------------------------- */

static int write_item(struct copy_step *p, const struct copy_step_item *item, struct sw_err *err)
{
    SW_CLEANUP(source_fini) struct source in = { .dir = -1 };
    struct tree_copy_options o = { .to = p->to,
                                   .as = p->as != NULL ? p->as : (item->folder ? "" : item->name),
                                   .keep_owner = p->keep_owner,
                                   .uid = p->uid,
                                   .gid = p->gid,
                                   .chmod = p->chmod,
                                   .mode = p->mode,
                                   .without = &item->without,
                                   .stop = &p->canceled };

    if (copy_step_item_open(p, item, &in, err) < 0)
        return err->code;
    return tree_copy(in.dir, in.name, &o, err);
}

void copy_step_write(void *arg)
{
    struct copy_step *p = arg;

    for (p->result = 0; p->at < p->n_items && !p->items[p->at].archive; p->at++) {
        p->result = write_item(p, &p->items[p->at], &p->err);
        if (p->result < 0)
            return;
    }
}

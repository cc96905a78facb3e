/* SPDX-License-Identifier: Apache-2.0
 * Tests of the copy of a volume. The source is in /tmp, where ctimes are usually reliable, and the
 * target in memory, so that syncfs(2) does not wait for other tests. COPY_SEEDS sets the number of
 * random trees. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/volume/copy/changes.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"

#define MIB   (1u << 20)
#define BLOCK COPY_BLOCK_MIN

struct fixture {
    char source[64];
    char target[64];
    char from[96]; /* the volume's files on each side */
    char to[96];
    const char *xattr; /* a name that both file systems accept, or NULL */
    struct copy_control sending;
    struct copy_control receiving;
    int sockets[2]; /* of the sender and of the receiver */
    pthread_t sender;
    struct sw_err sender_err;
    struct copy_receiver *receiver;
    uint64_t random;
    atomic_bool stop;
    struct sw_err err;
};

static char volume_name[] = "data";
static char *const names[] = { volume_name };

static const char *join(char out[PATH_MAX], const char *dir, const char *name)
{
    assert_true(snprintf(out, PATH_MAX, "%s/%s", dir, name) < PATH_MAX);
    return out;
}
#define JOIN(dir, name) join((char[PATH_MAX]){ 0 }, dir, name)

static int setup(void **state)
{
    static const char *const xattrs[] = { "trusted.test", "user.test" };
    struct fixture *f = test_calloc(1, sizeof(*f));

    strcpy(f->source, "/tmp/swarm-copy-XXXXXX");
    strcpy(f->target, "/dev/shm/swarm-copy-XXXXXX");
    assert_non_null(mkdtemp(f->source));
    assert_non_null(mkdtemp(f->target));
    (void)snprintf(f->from, sizeof(f->from), "%s/data/_data", f->source);
    (void)snprintf(f->to, sizeof(f->to), "%s/data/_data", f->target);
    assert_int_equal(sw_dir_make(f->from, 0755, &f->err), 0);
    assert_int_equal(sw_crypto_init(&f->err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(xattrs) && f->xattr == NULL; i++) {
        if (setxattr(f->source, xattrs[i], "x", 1, 0) == 0 &&
            setxattr(f->target, xattrs[i], "x", 1, 0) == 0)
            f->xattr = xattrs[i];
    }
    f->random = 1;
    atomic_store(&f->sending.frozen, true);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(sw_remove_tree(f->source, &f->err), 0);
    assert_int_equal(sw_remove_tree(f->target, &f->err), 0);
    test_free(f);
    return 0;
}

/* ---- both ends ------------------------------------------------------------------------------- */

static void *run_sender(void *arg)
{
    struct fixture *f = arg;
    const struct copy_options o = { f->sockets[0], &f->sending, f->source, names, 1, 0 };
    Swarm__V1__CopyVolume volume = SWARM__V1__COPY_VOLUME__INIT;
    Swarm__V1__CopyVolume *volumes[] = { &volume };

    (void)copy_send(&o, volumes, &f->sender_err);
    (void)shutdown(f->sockets[0], SHUT_RDWR);
    return NULL;
}

static int new_receiver(struct fixture *f)
{
    const struct copy_options o = { f->sockets[1], &f->receiving, f->target, names, 1, 7 };

    return copy_receiver_new(&f->receiver, &o, &f->err);
}

static int try_connect(struct fixture *f)
{
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, f->sockets), 0);
    assert_int_equal(pthread_create(&f->sender, NULL, run_sender, f), 0);
    return new_receiver(f);
}

static void disconnect(struct fixture *f)
{
    copy_receiver_free(sw_steal(f->receiver));
    (void)close(f->sockets[1]);
    assert_int_equal(pthread_join(f->sender, NULL), 0);
    (void)close(f->sockets[0]);
}

static void succeeds(struct fixture *f, int result)
{
    if (result == 0)
        return;
    disconnect(f);
    fail_msg("receiver: %s; sender: %s", f->err.msg, f->sender_err.msg);
}

/* Return: the bytes of file contents that the pass transferred. */
static uint64_t pass(struct fixture *f)
{
    struct copy_result result = { 0 };

    succeeds(f, copy_receiver_pass(f->receiver, false, &result, &f->err));
    return result.data_bytes;
}

/* After this, the ctimes of existing files are old enough to be relied on. */
static void let_clock_tick(void)
{
    (void)usleep(2 * COPY_TICK_MS * 1000);
}

/* ---- a description of a tree that does not use the code under test ---------------------------- */

static void describe_xattrs(const char *path, struct sw_buf *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs sorted = { 0 };
    char list[1024];
    uint8_t value[256];
    ssize_t len = llistxattr(path, list, sizeof(list));

    for (const char *name = list; name < list + SW_MAX(len, 0); name += strlen(name) + 1) {
        if (strcmp(name, "security.selinux") != 0)
            sw_strs_insert(&sorted, name);
    }
    for (size_t i = 0; i < sorted.n; i++) {
        len = lgetxattr(path, sorted.v[i], value, sizeof(value));
        sw_buf_printf(out, " %s=%llx", sorted.v[i], (unsigned long long)sw_hash_bytes(value, len));
    }
}

static void describe(const char *path, struct sw_map *inodes, struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf contents = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs children = { 0 };
    char target[PATH_MAX] = "";
    struct sw_err err;
    struct stat st;

    assert_int_equal(lstat(path, &st), 0);
    if (sw_map_get(inodes, st.st_ino) == NULL)
        assert_int_equal(sw_map_put(inodes, st.st_ino, (void *)(inodes->len + 1)), 0);
    if (S_ISLNK(st.st_mode))
        assert_true(readlink(path, target, sizeof(target) - 1) > 0);
    if (S_ISREG(st.st_mode))
        assert_int_equal(sw_file_read(path, 64 * MIB, &contents, &err), 0);
    sw_buf_printf(
        out, "%s inode=%p mode=%o owner=%u:%u mtime=%lld.%ld dev=%llx link=%s data=%zu,%llx",
        strstr(path, "_data"), sw_map_get(inodes, st.st_ino), st.st_mode, st.st_uid, st.st_gid,
        (long long)st.st_mtim.tv_sec, st.st_mtim.tv_nsec, (unsigned long long)st.st_rdev, target,
        contents.len, (unsigned long long)sw_hash_bytes(sw_buf_str(&contents), contents.len));
    describe_xattrs(path, out);
    sw_buf_putc(out, '\n');
    if (S_ISDIR(st.st_mode)) {
        SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY);

        assert_int_equal(sw_dir_names(fd, &children), 0);
    }
    for (size_t i = 0; i < children.n; i++)
        describe(join(target, path, children.v[i]), inodes, out);
}

static void assert_trees_equal(const struct fixture *f)
{
    const char *const roots[] = { f->from, f->to };
    struct sw_buf text[2] = { SW_BUF_INIT, SW_BUF_INIT };

    for (size_t i = 0; i < 2; i++) {
        struct sw_map inodes;

        sw_map_init(&inodes);
        describe(roots[i], &inodes, &text[i]);
        sw_map_fini(&inodes);
    }
    assert_string_equal(sw_buf_str(&text[0]), sw_buf_str(&text[1]));
    sw_buf_fini(&text[0]);
    sw_buf_fini(&text[1]);
}

/* ---- random changes -------------------------------------------------------------------------- */

static unsigned pick(struct fixture *f, unsigned n)
{
    return (unsigned)(sw_hash_u64(f->random++) % n);
}

/* There are few names, so that changes often meet. No symbolic link points to an existing file. */
static void random_path(struct fixture *f, char out[PATH_MAX])
{
    static const char *const parts[] = { "a", "b", "b\n\"\xff", "c" };

    strcpy(out, f->from);
    for (unsigned depth = 1 + pick(f, 5) / 2; depth > 0; depth--)
        strcat(strcat(out, "/"), parts[pick(f, SW_ARRAY_LEN(parts))]);
}

static void write_at(struct fixture *f, int fd, size_t len, off_t offset, bool zeros)
{
    uint64_t *words = calloc(len / 8 + 1, 8);

    for (size_t i = 0; !zeros && i <= len / 8; i++)
        words[i] = sw_hash_u64(f->random++);
    if (words == NULL || pwrite(fd, words, len, offset) != (ssize_t)len)
        abort();
    free(words);
}

static unsigned random_size(struct fixture *f)
{
    static const unsigned units[] = { 1, 100, 4096, BLOCK, 20011 };

    return units[pick(f, SW_ARRAY_LEN(units))] * pick(f, 36);
}

static int change_file(struct fixture *f, const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const unsigned len = random_size(f);
    const off_t offset = pick(f, 2) == 0 ? 0 : random_size(f);
    struct stat st;

    if ((lstat(path, &st) == 0 && !S_ISREG(st.st_mode)) ||
        (fd = open(path, O_RDWR | O_CREAT, 0644)) < 0 || fstat(fd, &st) < 0)
        return -1;
    switch (pick(f, 6)) {
    case 0:
        return ftruncate(fd, offset);
    case 1:
        return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, len + 1);
    case 2: /* neither the size nor the mtime shows this change */
        write_at(f, fd, SW_MIN(len, (size_t)st.st_size), 0, false);
        return futimens(fd, (struct timespec[]){ st.st_atim, st.st_mtim });
    default:
        write_at(f, fd, len, offset, pick(f, 5) == 0);
        return 0;
    }
}

/* user::rwx, user:1000:r--, group::r--, mask::r--, other::--- (linux/posix_acl_xattr.h) */
static const char acl[] = "\2\0\0\0\1\0\7\0\377\377\377\377\2\0\4\0\350\3\0\0\4\0\4\0\377\377\377"
                          "\377\20\0\4\0\377\377\377\377\40\0\0\0\377\377\377\377";

static int change_metadata(struct fixture *f, const char *path)
{
    const struct timespec time = { (time_t)pick(f, 2000000) - 1000, pick(f, 1000000000) };
    const unsigned value = pick(f, 010000);

    switch (pick(f, 6)) {
    case 0:
        return chmod(path, value | 0700);
    case 1:
        return lchown(path, value, value + 1);
    case 2:
        return utimensat(AT_FDCWD, path, (struct timespec[]){ time, time }, AT_SYMLINK_NOFOLLOW);
    case 3:
        return lsetxattr(path, value % 2 ? "system.posix_acl_access" : "system.posix_acl_default",
                         acl, sizeof(acl) - 1, 0);
    case 4:
        return f->xattr != NULL ? lsetxattr(path, f->xattr, &value, value % 4, 0) : 0;
    default:
        return f->xattr != NULL ? lremovexattr(path, f->xattr) : 0;
    }
}

/* Many changes fail, for example because the parent is not a directory. */
static int change(struct fixture *f)
{
    static const mode_t special[] = { S_IFIFO, S_IFSOCK, S_IFCHR };
    char path[PATH_MAX];
    char other[PATH_MAX];
    struct sw_err ignored;

    random_path(f, path);
    random_path(f, other);
    switch (pick(f, 16)) {
    case 0:
    case 1:
    case 2:
        return mkdir(path, 0755);
    case 3:
        return unlink(path) == 0 ? 0 : sw_remove_tree(path, &ignored);
    case 4:
        return rename(path, other);
    case 5:
        return renameat2(AT_FDCWD, path, AT_FDCWD, other, RENAME_EXCHANGE);
    case 6:
    case 7:
        return link(path, other);
    case 8:
        return pick(f, 2) ? symlink(pick(f, 2) ? "../missing" : "missing/x", path)
                          : mknod(path, special[pick(f, 3)] | 0600, makedev(1, 3));
    case 9:
    case 10:
    case 11:
        return change_metadata(f, pick(f, 20) == 0 ? f->from : path);
    default:
        return change_file(f, path);
    }
}

static void *keep_changing(void *arg)
{
    struct fixture *f = arg;

    for (unsigned i = 0; i < 2000 && !atomic_load(&f->stop); i++)
        (void)change(f);
    return NULL;
}

static void pass_during_changes(struct fixture *f)
{
    struct copy_result result;
    pthread_t thread;
    int r = 0;

    atomic_store(&f->stop, false);
    assert_int_equal(pthread_create(&thread, NULL, keep_changing, f), 0);
    for (unsigned i = 0; r == 0 && i < 3; i++)
        r = copy_receiver_pass(f->receiver, false, &result, &f->err);
    atomic_store(&f->stop, true);
    assert_int_equal(pthread_join(thread, NULL), 0);
    succeeds(f, r);
}

static void random_trees_are_equal_after_each_quiet_pass(void **state)
{
    const char *wanted = getenv("COPY_SEEDS");
    const unsigned long seeds = wanted != NULL ? strtoul(wanted, NULL, 10) : TEST_ROUNDS(6);
    struct fixture *f = *state;

    for (uint64_t seed = 1; seed <= seeds; seed++) {
        print_message("seed %u\n", (unsigned)seed);
        f->random = seed << 40;
        assert_int_equal(sw_remove_tree(f->from, &f->err), 0);
        assert_int_equal(mkdir(f->from, 0755), 0);
        succeeds(f, try_connect(f));
        for (unsigned round = 0; round < 16; round++) {
            for (unsigned n = pick(f, 2) ? 80 : 6; n > 0; n--)
                (void)change(f);
            if (pick(f, 4) == 0)
                let_clock_tick();
            if (pick(f, 8) == 0) {
                disconnect(f);
                succeeds(f, try_connect(f));
            }
            (void)pass(f);
            assert_trees_equal(f);
        }
        pass_during_changes(f); /* the only part that the seed does not determine */
        succeeds(f, copy_receiver_finish(f->receiver, &f->err));
        assert_trees_equal(f);
        disconnect(f);
    }
}

/* ---- single properties ----------------------------------------------------------------------- */

static int make_file(struct fixture *f, const char *name, size_t len)
{
    int fd = open(JOIN(f->from, name), O_RDWR | O_CREAT, 0644);

    assert_true(fd >= 0);
    write_at(f, fd, len, 0, false);
    return fd;
}

static void only_changed_blocks_are_sent_also_on_a_new_connection(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int fd = make_file(f, "table", 5 * MIB + 10);

    succeeds(f, try_connect(f));
    assert_int_equal(pass(f), 5 * MIB + 10);
    assert_int_equal(pass(f), 0);
    write_at(f, fd, 2, 3 * MIB - 1, false);
    write_at(f, fd, BLOCK, 4 * MIB, true);
    write_at(f, fd, 5, 5 * MIB + 10, false);
    assert_int_equal(pass(f), 3 * BLOCK + 15);
    assert_trees_equal(f);
    disconnect(f);
    write_at(f, fd, 8, 100, false);
    succeeds(f, try_connect(f));
    assert_int_equal(pass(f), BLOCK);
    assert_trees_equal(f);
    disconnect(f);
}

static void holes_are_neither_sent_nor_allocated(void **state)
{
    const off_t size = (off_t)1 << 40;
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int fd = make_file(f, "disk", 4096);
    struct stat st;

    write_at(f, fd, 4096, size / 2, false);
    assert_int_equal(ftruncate(fd, size), 0);
    succeeds(f, try_connect(f));
    assert_int_equal(pass(f), 2 * BLOCK);
    assert_int_equal(stat(JOIN(f->to, "disk"), &st), 0);
    assert_int_equal(st.st_size, size);
    assert_in_range(st.st_blocks * 512, 8192, 4 * MIB);
    disconnect(f);
}

/* The second store goes to a page that is already dirty, so it changes neither mtime nor ctime. */
static void store_through_a_shared_mapping_is_copied(void **state)
{
    struct fixture *f = *state;
    int fd = make_file(f, "mapped", 4096);
    char *page = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    assert_true(page != MAP_FAILED);
    (void)close(fd);
    page[0] = 'a';
    let_clock_tick();
    succeeds(f, try_connect(f));
    assert_int_equal(pass(f), 4096);
    page[0] = 'b';
    assert_int_equal(munmap(page, 4096), 0);
    succeeds(f, copy_receiver_finish(f->receiver, &f->err));
    assert_trees_equal(f);
    disconnect(f);
}

static void digest_depends_on_key_and_data_only(void **state)
{
    uint8_t digests[4][SW_KEYED_HASH_BYTES];
    struct sw_keyed_hash hash;

    (void)state;
    sw_keyed_hash_init(&hash, (const uint8_t *)"abcdefghijklmnop");
    sw_keyed_hash(&hash, "abc", 3, digests[0]);
    sw_keyed_hash(&hash, "abc", 4, digests[1]);
    sw_keyed_hash(&hash, "abc", 3, digests[2]);
    sw_keyed_hash_init(&hash, (const uint8_t *)"Abcdefghijklmnop");
    sw_keyed_hash(&hash, "abc", 3, digests[3]);
    assert_memory_not_equal(digests[0], digests[1], SW_KEYED_HASH_BYTES);
    assert_memory_equal(digests[0], digests[2], SW_KEYED_HASH_BYTES);
    assert_memory_not_equal(digests[0], digests[3], SW_KEYED_HASH_BYTES);
}

static void recent_ctime_gives_no_stamp(void **state)
{
    static const struct {
        struct timespec ctime;
        bool stamped;
    } cases[] = { { { 100, 500000000 }, false }, { { 100, 490000000 }, false },
                  { { 100, 400000000 }, true },  { { 99, 0 }, false },
                  { { 98, 0 }, true },           { { 200, 1 }, false } };
    const struct timespec now = { 100, 500000000 };
    struct copy_entry *file = copy_entry_new("file", COPY_KIND_FILE);

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        const struct stat st = { .st_mode = S_IFREG, .st_ctim = cases[i].ctime };

        copy_set_stamp(file, &st, &now);
        assert_int_equal(copy_has_stamp(file, &st), cases[i].stamped);
    }
    copy_entry_free(file);
}

/* The kernel sets the ctime when a write begins, and the size grows until it ends. */
static void file_that_grew_with_the_same_ctime_loses_its_stamp(void **state)
{
    struct stat st = { .st_mode = S_IFREG, .st_size = MIB, .st_ctim = { 90, 1 } };
    struct copy_entry *file = copy_entry_new("file", COPY_KIND_FILE);

    (void)state;
    copy_set_stamp(file, &st, &(struct timespec){ 100, 0 });
    assert_true(copy_has_stamp(file, &st));
    st.st_size += MIB;
    assert_false(copy_has_stamp(file, &st));
    copy_entry_free(file);
}

static void metadata_that_is_read_during_a_chmod_can_be_stored(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = make_file(f, "file", 0) };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    char stored[sizeof(acl) - 1];

    if (fsetxattr(i.fd, "system.posix_acl_access", acl, sizeof(stored), 0) < 0)
        skip(); /* needs a file system with ACLs */
    assert_int_equal(fstat(i.fd, &i.st), 0);
    assert_int_equal(fchmod(i.fd, 0671), 0);
    assert_int_equal(copy_inode_describe(&i, &m, &f->err), 0);
    assert_int_equal(copy_inode_apply(i.fd, m, &f->err), 0);
    assert_int_equal(fgetxattr(i.fd, "system.posix_acl_access", stored, sizeof(stored)),
                     sizeof(stored));
    assert_int_equal(m->n_xattrs, 1);
    assert_memory_equal(m->xattrs[0]->value.data, stored, sizeof(stored));
}

/* XFS adds this attribute to the list of every file that has an ACL. */
static void second_name_of_an_acl_on_xfs_passes_verification(void **state)
{
    struct fixture *f = *state;

    succeeds(f, try_connect(f));
    (void)pass(f);
    if (setxattr(f->to, "trusted.SGI_ACL_FILE", "x", 1, 0) < 0) {
        disconnect(f);
        skip(); /* needs the privilege to set trusted attributes */
    }
    (void)pass(f);
    disconnect(f);
}

static void final_pass_needs_a_frozen_source_without_writers(void **state)
{
    struct fixture *f = *state;
    int writer = make_file(f, "log", 10);

    succeeds(f, try_connect(f));
    assert_int_equal(copy_receiver_finish(f->receiver, &f->err), SW_E_CONFLICT);
    close(writer);
    atomic_store(&f->sending.frozen, false);
    assert_int_equal(copy_receiver_finish(f->receiver, &f->err), SW_E_UNAVAILABLE);
    disconnect(f);
    assert_string_equal(f->sender_err.msg, "the volumes are not frozen");
}

static void verification_finds_a_damaged_copy(void **state)
{
    struct fixture *f = *state;
    struct copy_result result;

    assert_int_equal(symlink("missing", JOIN(f->from, "link")), 0);
    succeeds(f, try_connect(f));
    (void)pass(f);
    assert_int_equal(utimensat(AT_FDCWD, JOIN(f->to, "link"),
                               (struct timespec[]){ { 1, 0 }, { 1, 0 } }, AT_SYMLINK_NOFOLLOW),
                     0);
    assert_int_equal(copy_receiver_pass(f->receiver, true, &result, &f->err), SW_E_CORRUPT);
    assert_non_null(strstr(f->err.msg, "data/link: verification failed"));
    disconnect(f);
}

static void depth_is_limited(void **state)
{
    struct fixture *f = *state;
    char path[PATH_MAX];

    strcpy(path, f->from);
    for (unsigned i = 0; i < COPY_DEPTH_MAX; i++)
        assert_int_equal(mkdir(strcat(path, "/d"), 0755), 0);
    sw_fd_allow(4096); /* both ends are in this process */
    succeeds(f, try_connect(f));
    (void)pass(f);
    disconnect(f);
    assert_int_equal(mkdir(strcat(path, "/d"), 0755), 0);
    assert_int_equal(try_connect(f), SW_E_UNAVAILABLE);
    disconnect(f);
    assert_int_equal(f->sender_err.code, SW_E_UNSUPPORTED);
}

static void mount_tmpfs(const char *path)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        skip(); /* needs the privilege to mount */
    assert_int_equal(mount("none", path, "tmpfs", 0, "size=8m"), 0);
}

static void growing_volume_does_not_fill_the_disk(void **state)
{
    struct fixture *f = *state;
    struct copy_result result;
    struct statvfs fs;

    mount_tmpfs(f->target);
    succeeds(f, try_connect(f));
    (void)close(make_file(f, "grown", 9 * MIB));
    assert_int_equal(copy_receiver_pass(f->receiver, false, &result, &f->err), -ENOSPC);
    disconnect(f);
    assert_int_equal(statvfs(f->target, &fs), 0);
    assert_int_equal(umount2(f->target, MNT_DETACH), 0);
    assert_true(fs.f_bavail >= fs.f_blocks / 20);
}

static void mount_point_in_the_volume_is_refused(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(mkdir(JOIN(f->from, "mnt"), 0755), 0);
    mount_tmpfs(JOIN(f->from, "mnt"));
    assert_int_equal(try_connect(f), SW_E_UNAVAILABLE);
    disconnect(f);
    assert_int_equal(umount2(JOIN(f->from, "mnt"), MNT_DETACH), 0);
    assert_string_equal(f->sender_err.msg, "data/mnt: it is a mount point");
}

/* ---- a sender that breaks the rules ---------------------------------------------------------- */

struct scripted {
    enum copy_frame_type type;
    const char *name;
    mode_t mode;
    const char *target;
    bool patch;
};

/* Return: the receiver's result for a pass with the @n entries of @script in the volume's root. */
static int receive_script(struct fixture *f, Swarm__V1__VolumeRecord *record, uint64_t used_bytes,
                          const struct scripted *script, size_t n)
{
    Swarm__V1__CopyVolume volume = SWARM__V1__COPY_VOLUME__INIT;
    Swarm__V1__CopyVolume *volumes[] = { &volume };
    Swarm__V1__CopyHello hello = SWARM__V1__COPY_HELLO__INIT;
    uint8_t key[SW_KEYED_HASH_KEY_BYTES] = { 1 };
    SW_CLEANUP(copy_wire_fini) struct copy_wire wire = { 0 };
    struct copy_result result;
    int r;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, f->sockets), 0);
    wire.fd = f->sockets[0];
    volume.record = record;
    hello.key = (ProtobufCBinaryData){ sizeof(key), key };
    hello.block_bytes = BLOCK;
    hello.used_bytes = used_bytes;
    hello.n_volumes = 1;
    hello.volumes = volumes;
    assert_int_equal(copy_wire_put_msg(&wire, COPY_HELLO, &hello, &f->err), 0);
    for (size_t i = 0; i <= n; i++) {
        const struct scripted s =
            i > 0 ? script[i - 1] : (struct scripted){ COPY_DIR, "", S_IFDIR, NULL, false };
        Swarm__V1__CopyEntry m = SWARM__V1__COPY_ENTRY__INIT;

        m.name = (char *)(uintptr_t)s.name;
        m.target = (char *)(uintptr_t)s.target;
        m.mode = s.mode | 0700;
        m.uid = getuid();
        m.gid = getgid();
        m.patch = s.patch;
        assert_int_equal(copy_wire_put_msg(&wire, s.type, &m, &f->err), 0);
    }
    assert_int_equal(copy_wire_flush(&wire, &f->err), 0);
    assert_int_equal(shutdown(wire.fd, SHUT_WR), 0);
    r = new_receiver(f);
    if (r == 0)
        r = copy_receiver_pass(f->receiver, false, &result, &f->err);
    copy_receiver_free(sw_steal(f->receiver));
    (void)close(f->sockets[0]);
    (void)close(f->sockets[1]);
    return r;
}

static void sender_cannot_reach_files_outside_the_copy(void **state)
{
    static const struct {
        struct scripted second;
        int result;
    } cases[] = {
        { { COPY_DIR, "..", S_IFDIR, NULL, false }, SW_E_PROTOCOL },
        { { COPY_FILE, "a/outside", S_IFREG, NULL, false }, SW_E_PROTOCOL },
        { { COPY_DIR, "a", S_IFDIR, NULL, false }, SW_E_PROTOCOL }, /* the same name again */
        { { COPY_FILE, "b", S_IFREG, NULL, true }, SW_E_PROTOCOL },
        { { COPY_FILE, "b", S_IFIFO, NULL, false }, SW_E_PROTOCOL },
        { { COPY_LINK, "b", 0, "../../outside", false }, SW_E_PROTOCOL },
        { { COPY_LINK, "b", 0, "/outside", false }, SW_E_PROTOCOL },
        { { COPY_LINK, "b", 0, "a/outside", false }, -ENOTDIR },
    };
    struct fixture *f = *state;
    struct stat st;

    assert_int_equal(sw_file_write(JOIN(f->target, "outside"), "x", 1, 0600, &f->err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        const struct scripted script[] = { { COPY_SPECIAL, "a", S_IFLNK, "../..", false },
                                           cases[i].second };

        assert_int_equal(receive_script(f, NULL, 0, script, 2), cases[i].result);
        assert_int_equal(stat(JOIN(f->target, "outside"), &st), 0);
        assert_true(st.st_nlink == 1 && st.st_size == 1);
        assert_int_equal(stat(f->target, &st), 0);
        assert_true(st.st_mtim.tv_sec != 0); /* the link's time was not applied to its target */
    }
}

static void driver_options_and_volumes_that_do_not_fit_are_refused(void **state)
{
    Swarm__V1__VolumeRecord record = SWARM__V1__VOLUME_RECORD__INIT;
    Swarm__V1__Label option = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label *options[] = { &option };
    struct fixture *f = *state;

    assert_int_equal(receive_script(f, NULL, (uint64_t)1 << 60, NULL, 0), -ENOSPC);
    record.n_options = 1;
    record.options = options;
    assert_int_equal(receive_script(f, &record, 0, NULL, 0), SW_E_PROTOCOL);
}

/* tmpfs stores any time, unlike ext4 and XFS, so the usual source and target are swapped. */
static void times_outside_the_range_of_the_target_are_clamped(void **state)
{
    const struct timespec year_1601[] = { { 0, 0 }, { -11644473600, 100 } };
    const struct timespec year_9999[] = { { 0, 0 }, { 253402300799, 100 } };
    struct fixture *f = *state;
    const struct fixture usual = *f;
    struct stat st;

    strcpy(f->source, usual.target);
    strcpy(f->target, usual.source);
    strcpy(f->from, usual.to);
    assert_int_equal(sw_dir_make(f->from, 0755, &f->err), 0);
    (void)close(make_file(f, "old", 10));
    assert_int_equal(utimensat(AT_FDCWD, JOIN(f->from, "old"), year_1601, 0), 0);
    assert_int_equal(utimensat(AT_FDCWD, f->from, year_9999, 0), 0);
    succeeds(f, try_connect(f));
    (void)pass(f);
    succeeds(f, copy_receiver_finish(f->receiver, &f->err));
    disconnect(f);
    assert_int_equal(stat(JOIN(usual.from, "old"), &st), 0);
    assert_true(st.st_mtime <= INT32_MIN);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(random_trees_are_equal_after_each_quiet_pass),
        T(only_changed_blocks_are_sent_also_on_a_new_connection),
        T(holes_are_neither_sent_nor_allocated),
        T(store_through_a_shared_mapping_is_copied),
        cmocka_unit_test(digest_depends_on_key_and_data_only),
        cmocka_unit_test(recent_ctime_gives_no_stamp),
        cmocka_unit_test(file_that_grew_with_the_same_ctime_loses_its_stamp),
        T(metadata_that_is_read_during_a_chmod_can_be_stored),
        T(second_name_of_an_acl_on_xfs_passes_verification),
        T(final_pass_needs_a_frozen_source_without_writers),
        T(verification_finds_a_damaged_copy),
        T(depth_is_limited),
        T(growing_volume_does_not_fill_the_disk),
        T(mount_point_in_the_volume_is_refused),
        T(sender_cannot_reach_files_outside_the_copy),
        T(driver_options_and_volumes_that_do_not_fit_are_refused),
        T(times_outside_the_range_of_the_target_are_clamped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The working directory has the volume "v" and an empty directory "outside". An archive is described by words:
 * "/d" is a directory, "/f=text" a file, "/x*text" an executable one, and "/l>target" a link.
 * A word that begins with "?" is untracked, and one with "!" is not sent. "~" stands for a zero byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/volume/project/project.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/io/remove.h"
#include "common/project/chunks.h"
#include "common/tar/tar.h"

static struct {
    char dir[64];
    unsigned fail_in;       /* syncs and renames until one fails; 0: none does */
    unsigned link_in;       /* the same, until a task replaces files/d with a link */
    const char *late_write; /* a task writes this file at the next sync */
    unsigned seed;
    size_t chunk_bytes;        /* 0: archives are not compressed */
    uint64_t revision;         /* gives an equal archive another version */
    const char *mkdir_at_sync; /* a task creates it during the next sync */
    uint32_t uid;
    bool read_only, offline, check_only, is_outdated, is_for_logs;
    const char *mount_point, *peer;
    size_t kept, conflicts;
    char kept_first[128];
    uint64_t tokens; /* see find_tokens() */
    struct sw_err err;
} t;

int __wrap_fsync(int fd);
int __wrap_syncfs(int fd);
int __wrap_renameat2(int from, const char *a, int to, const char *b, unsigned flags);
int __real_renameat2(int from, const char *a, int to, const char *b, unsigned flags);

static void put(const char *path, const char *text);

int __wrap_fsync(int fd)
{
    (void)fd;
    if (t.late_write != nullptr)
        put(t.late_write, "late");
    t.late_write = nullptr;
    if (t.link_in > 0 && --t.link_in == 0) {
        assert_int_equal(rename("v/files/d", "v/files/moved"), 0);
        assert_int_equal(symlink("../../outside", "v/files/d"), 0);
    }
    if (t.mkdir_at_sync != nullptr)
        assert_int_equal(mkdir(sw_steal(t.mkdir_at_sync), 0755), 0);
    errno = EIO;
    return t.fail_in > 0 && --t.fail_in == 0 ? -1 : 0;
}

int __wrap_syncfs(int fd)
{
    return __wrap_fsync(fd);
}

int __wrap_renameat2(int from, const char *a, int to, const char *b, unsigned flags)
{
    return __wrap_fsync(to) < 0 ? -1 : __real_renameat2(from, a, to, b, flags);
}

static void remove_path(const char *path)
{
    if (unlink(path) < 0 && errno == EISDIR)
        assert_int_equal(sw_remove_tree(path, &t.err), 0);
}

static void new_volume(void)
{
    remove_path("./v");
    assert_int_equal(mkdir("v", 0755), 0);
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    t.uid = getuid();
    strcpy(t.dir, "/dev/shm/swarm-project-XXXXXX");
    assert_int_equal(chdir(mkdtemp(t.dir)), 0);
    new_volume();
    return mkdir("outside", 0755);
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(rmdir("outside"), 0);
    assert_int_equal(chdir("/"), 0);
    return sw_remove_tree(t.dir, &t.err);
}

static void replace_bytes(char *text, size_t n, char from, char to)
{
    for (size_t i = 0; i < n; i++) {
        if (text[i] == from)
            text[i] = to;
    }
}

static void pack(const char *words, struct sw_buf *out)
{
    static const char zeros[TAR_BLOCK];
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(words);

    for (char *w = strtok(copy, " "); w != NULL; w = strtok(NULL, " ")) {
        const uint32_t uid = *w == '?'   ? SW_PROJECT_UID_UNTRACKED
                             : *w == '!' ? SW_PROJECT_UID_UNSENT
                                         : 0;
        const size_t n = strcspn(w += uid != 0, "=*>");
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(SW_PROJECT_ENTRY "%.*s", (int)n, w);
        struct tar_entry e = { TAR_FOLDER, path, .mode = w[n] == '=' ? 0644 : 0755, .uid = uid };

        if (w[n] == '>') {
            e.type = TAR_SYMLINK;
            e.link = w + n + 1;
        } else if (w[n] != '\0') {
            e.type = TAR_FILE;
            e.size = strlen(w + n + 1);
        }
        tar_put(out, &e);
        replace_bytes(w + n + 1, e.size, '~', '\0');
        sw_buf_add(out, w + n + 1, e.size);
        sw_buf_add(out, zeros, tar_padding(e.size));
    }
    tar_put_end(out);
}

static void compress_archive(struct sw_buf *archive)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf plain = *archive;

    sw_buf_init(archive);
    sw_buf_puts(archive, SW_CHUNKS_MAGIC);
    for (size_t at = 0; at < plain.len; at += t.chunk_bytes)
        sw_chunk_compress_fast(plain.data + at, SW_MIN(t.chunk_bytes, plain.len - at), archive);
}

/* @words: NULL for a mount without parts. */
static int update_at(const char *subpath, const char *words)
{
    SW_CLEANUP(project_update_fini)
    struct project_update u = { .volume = sw_strdup("v"),
                                .subpath = sw_strdup(subpath),
                                .version = words != NULL
                                               ? sw_hash_bytes(words, strlen(words)) + t.revision
                                               : 0,
                                .uid = t.uid,
                                .gid = getgid(),
                                .read_only = t.read_only,
                                .is_for_logs = t.is_for_logs,
                                .is_outdated = t.is_outdated,
                                .check_only = t.check_only };
    int r;

    if (words != NULL && !t.offline)
        pack(words, &u.archive);
    if (u.archive.len > 0 && t.chunk_bytes > 0)
        compress_archive(&u.archive);
    if (t.mount_point != NULL)
        sw_strs_add(&u.mount_points, t.mount_point);
    if (t.peer != NULL)
        sw_strs_add(&u.peers, t.peer);
    r = project_update(&u, &t.err);
    t.kept += u.kept.n + u.kept_untracked.n;
    t.conflicts = u.conflicts.n;
    if (u.kept.n > 0)
        (void)snprintf(t.kept_first, sizeof(t.kept_first), "v/%s", u.kept.v[0]);
    return r;
}

static void update(const char *words)
{
    if (update_at("files", words) != 0)
        fail_msg("%s: %s", words != NULL ? words : "", t.err.msg);
}

static void put(const char *path, const char *text)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0644);
    SW_CLEANUP(sw_free_ptr) char *bytes = sw_strdup(text);

    replace_bytes(bytes, strlen(text), '~', '\0');
    assert_int_equal(write(fd, bytes, strlen(text)), strlen(text));
}

static struct stat stat_of(const char *path)
{
    struct stat st = { 0 };

    (void)lstat(path, &st);
    return st;
}

/* Return: the end of its word; "-" if it does not exist. */
static const char *get(const char *path)
{
    static char text[64];
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NOFOLLOW);
    const mode_t mode = stat_of(path).st_mode;
    ssize_t n;

    if (mode == 0 || S_ISDIR(mode))
        return mode == 0 ? "-" : "";
    memset(text, 0, sizeof(text));
    text[0] = S_ISLNK(mode) ? '>' : (mode & S_IXUSR) != 0 ? '*' : '=';
    n = S_ISLNK(mode) ? readlink(path, text + 1, 62) : read(fd, text + 1, 62);
    assert_true(n >= 0);
    replace_bytes(text + 1, (size_t)n, '\0', '~');
    return text;
}

static bool has_data(void)
{
    size_t entries = 0;
    const Swarm__V1__MountContent content = project_compare("v", &entries, &(bool){ false });

    assert_int_not_equal(content, SWARM__V1__MOUNT_CONTENT__MOUNT_UNKNOWN);
    return content == SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
}

/* ---- examples -------------------------------------------------------------------------------- */

static void installed_version_needs_no_archive(void **state)
{
    (void)state;
    update("/ /d /d/a=1");
    assert_int_equal(update_at("files/d", "/ /a=1 /key=1"), 0);
    t.offline = true;
    update("/ /d /d/a=1");
    assert_int_equal(update_at("files/d", "/ /a=1 /key=1"), 0);
    assert_int_equal(update_at("files", "/ /d /d/a=2"), PROJECT_NEEDS_ARCHIVE);
}

static void nested_subpaths_delete_only_their_own_files(void **state)
{
    (void)state;
    assert_int_equal(update_at("files/d", "/ /a=1 /key=1"), 0);
    assert_int_equal(update_at("files/empty", NULL), 0);
    update("/ /d /d/a=2 /empty");
    update("/");
    assert_string_equal(get("v/files/d/a"), "-");
    assert_string_equal(get("v/files/d/key"), "=1");
    assert_string_equal(get("v/files/empty"), "");
    assert_int_equal(update_at("files/d", "/ /a=1 /key=1"), 0);
    assert_string_equal(get("v/files/d/a"), "=1");
    assert_false(has_data());
}

static void outdated_archive_only_adds_what_the_volume_never_had(void **state)
{
    (void)state;
    assert_int_equal(update_at("files/d", "/ /a=2 /e /e/a=2"), 0);
    t.is_outdated = t.offline = true;
    t.mount_point = "files/d/point";
    assert_int_equal(update_at("files/d", "/ /a=1"), 0);
    assert_int_equal(update_at("files/d/e", "/ /a=1 /old=1"), 0);
    assert_int_equal(mkdir("v/files/d/point", 0755), 0);
    assert_int_equal(update_at("files", "/ /b=1 /d /d/a=1"), PROJECT_NEEDS_ARCHIVE);
    t.offline = false;
    update("/ /b=1 /d /d/a=1");
    assert_string_equal(get("v/files/b"), "=1");
    assert_string_equal(get("v/files/d/a"), "=2");
    assert_string_equal(get("v/files/d/e/old"), "-");
    assert_false(has_data());
    t.is_outdated = false;
    update("/ /b=1 /d /d/a=1");
    assert_string_equal(get("v/files/d/a"), "=1");
}

static void first_unprivileged_writer_becomes_the_owner(void **state)
{
    (void)state;
    if (getuid() != 0)
        skip(); /* chown(2) needs root */
    t.uid = 101;
    t.read_only = true;
    update("/ /a=1");
    assert_int_equal(stat_of("v/files/a").st_uid, 101);
    t.uid = 1000;
    t.read_only = false;
    update("/ /a=1");
    t.uid = 2000;
    update("/ /a=2 /b=1");
    assert_int_equal(stat_of("v/files").st_uid, 1000);
    assert_int_equal(stat_of("v/files/a").st_uid, 1000);
    assert_int_equal(stat_of("v/files/b").st_uid, 2000);
}

static void modes_and_mount_points_are_not_data(void **state)
{
    (void)state;
    t.mount_point = "files/m/point";
    update("/ /a=1");
    assert_int_equal(chmod("v/files", 0700) | chmod("v/files/a", 0600) | mkdir("v/files/m", 0755),
                     0);
    put("v/files/m/point", "");
    update("/ /a=2");
    assert_int_equal(stat_of("v/files").st_mode, S_IFDIR | 0700);
    assert_int_equal(stat_of("v/files/a").st_mode, S_IFREG | 0600);
    assert_false(has_data());
    put("v/files/m/marker", "");
    assert_true(has_data());
}

static void single_file_gets_its_inode_back_in_a_rollback(void **state)
{
    SW_CLEANUP(sw_close_ptr) int mounted = -1;

    (void)state;
    update("=1");
    mounted = open("v/files", O_WRONLY | O_APPEND);
    update("=2");
    assert_false(has_data());
    assert_int_equal(write(mounted, "a", 1), 1);
    update("=1");
    assert_int_equal(write(mounted, "b", 1), 1);
    update(NULL); /* from a clone that lacks the file */
    assert_string_equal(get("v/files"), "=1ab");
}

static void damaged_or_missing_manifest_loses_nothing(void **state)
{
    (void)state;
    update("/ /a=1 /b=1");
    put("v/files/data", "rows");
    put("v/" SW_PROJECT_RECORDS "/manifest", "\xff");
    update("/ /a=1 /b=1");
    assert_int_equal(t.kept, 0);
    put("v/files/b", "task");
    remove_path("v/" SW_PROJECT_RECORDS);
    update("/ /a=1 /b=1");
    assert_int_equal(t.conflicts, 1);
    assert_string_equal(get("v/files/b"), "=task");
    assert_string_equal(get("v/files/data"), "=rows");
}

static void write_to_a_replaced_single_file_survives_any_update(void **state)
{
    static const char *const versions[] = { "=1", "=2", "=3" };

    (void)state;
    for (unsigned round = 0; round < 3 * 20; round++) {
        SW_CLEANUP(sw_close_ptr) int mounted = -1;
        const char *next = versions[round % 3];

        new_volume();
        update("=1");
        mounted = open("v/files", O_WRONLY | O_APPEND);
        update("=2");
        assert_int_equal(write(mounted, "a", 1), 1);
        assert_true(has_data());
        t.kept = 0;
        t.fail_in = round / 3;
        (void)update_at("files", next);
        t.fail_in = 0;
        update(next);
        assert_string_equal(get(t.kept > 0 ? t.kept_first : "v/files"), "=1a");
    }
}

static void untracked_files_stay_in_a_volume_with_data(void **state)
{
    static const char uploaded[] = "?/ /conf=1 ?/db ?/db/a=1 ?/db/b=1 ?/db/empty";
    static const char *const versions[] = { NULL, "/ /conf=2", uploaded, "/ /db /db/a /db/b=" };

    (void)state;
    update(uploaded);
    update(NULL);
    assert_string_equal(get("v/files/db"), "-");
    update(uploaded);
    put("v/files/db/b", "rows");
    for (size_t i = 0; i < SW_ARRAY_LEN(versions); i++) {
        update(versions[i]);
        assert_string_equal(get("v/files/db/a"), "=1");
        assert_string_equal(get("v/files/db/b"), "=rows");
        assert_string_equal(get("v/files/db/empty"), "");
    }
    assert_string_equal(get("v/files/conf"), "-");
    assert_int_equal(t.kept, 0);
    update("?/ ?/db ?/db/b=1");
    assert_string_equal(get("v/kept/1/files/db/a"), "=1");
}

static void permit(const char *path, const char *words)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    uint8_t digest[SW_SHA256_BYTES];

    pack(words, &archive);
    sw_sha256(archive.data, archive.len, digest);
    assert_int_equal(project_permit_replacing("v", path, digest, &t.err), 0);
}

/* @words are those of an archive, with "-/path" for a deletion. */
static void change_as_a_task(const char *words)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(words);

    for (char *w = strtok(copy, " "); w != nullptr; w = strtok(nullptr, " ")) {
        const bool deletes = *w == '-';
        const size_t n = strcspn(w += deletes, "=>");
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("v/files%.*s", (int)n, w);

        remove_path(path);
        if (w[n] == '=')
            put(path, w + n + 1);
        else if (w[n] == '>')
            assert_int_equal(symlink(w + n + 1, path), 0);
        else if (!deletes)
            assert_int_equal(mkdir(path, 0755), 0);
    }
}

/* @words as for change_as_a_task(). */
static void expect_files(const char *name, const char *dir, const char *words)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(words);

    for (char *w = strtok(copy, " "); w != nullptr; w = strtok(nullptr, " ")) {
        const bool is_missing = *w == '-';
        const size_t n = strcspn(w += is_missing, "=*>");
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%.*s", dir, (int)n, w);

        if (strcmp(get(path), is_missing ? "-" : w + n) != 0)
            fail_msg("%s: %s is \"%s\"", name, path, get(path));
    }
}

static void three_versions_decide_about_a_file(void **)
{
    static const struct {
        const char *name, *deployed, *tasks, *project;
        const char *result;
        const char *conflicts[2];
        const char *replaced, *kept; /* after permissions for the conflicts */
    } cases[] = {
        { "only the project", "/ /.env=1 /db=~1 /model.pkl=~1 /old=~1",
          "/db=~rows /db-wal=~rows /.env.local.php=x /model.pkl.lock=x",
          "/ /.env=2 /db=~1 /model.pkl=~2 /new.pkl=~1",
          .result = "/.env=2 /db=~rows /db-wal=~rows /model.pkl=~2 /new.pkl=~1 -/old" },
        { "only tasks", "/ /a=1 /b=1 /c=1", "/a=task -/b", "/ /a=1 /b=1 /c=2",
          .result = "/a=task -/b /c=2" },
        { "both alike", "/ /a=1 /b=1", "/a=2 -/b /c=1", "/ /a=2 /c=1", .result = "/a=2 -/b /c=1" },
        { "only a new mode", "/ /a=1 /b=1", "/a=task -/b", "/ /a*1 /b*1", .result = "/a*task -/b" },
        { "both change",
          "/ /a=1 /b=1",
          "/a=task",
          "/ /a=2 /b=2",
          .result = "/a=task /b=2",
          { "/a" },
          "/a=2",
          "/a=task" },
        { "both add", "/", "/a=task", "/ /a=1", .result = "/a=task", { "/a" }, "/a=1", "/a=task" },
        { "the project deletes",
          "/ /d /d/a=1 /d/b=1",
          "/d/a=task",
          "/",
          .result = "/d/a=task -/d/b",
          { "/d/a" },
          "-/d/a",
          "/d/a=task" },
        { "tasks delete", "/ /a=1", "-/a", "/ /a=2", .result = "-/a", { "/a" }, "/a=2" },
        { "tasks delete the directory",
          "/ /d /d/a=1 /d/b=1",
          "-/d",
          "/ /d /d/a=2 /d/b=1",
          .result = "-/d",
          { "/d/a" },
          "/d/a=2 -/d/b" },
        { "new file in a deleted directory", "/ /d /d/a=1", "-/d", "/ /d /d/a=1 /d/b=1",
          .result = "-/d/a /d/b=1" },
        { "new file below a link of tasks",
          "/ /d",
          "/d>x",
          "/ /d /d/a=1",
          .result = "/d>x",
          { "/d/a" },
          "/d/a=1",
          "/d>x" },
        { "file becomes a link",
          "/ /a=1",
          "/a=task",
          "/ /a>x",
          .result = "/a=task",
          { "/a" },
          "/a>x",
          "/a=task" },
        { "file becomes a directory",
          "/ /a=1",
          "/a=task",
          "/ /a /a/b=1",
          .result = "/a=task",
          { "/a" },
          "/a/b=1",
          "/a=task" },
        { "directory becomes a file",
          "/ /d /d/e",
          "/d/e/a=task",
          "/ /d=1",
          .result = "/d/e/a=task",
          { "/d" },
          "/d=1",
          "/d/e/a=task" },
        { "only the journal is written",
          "/ /db=1",
          "/db-wal=rows /db-shm= /db.log=x",
          "/ /db=2",
          .result = "/db=1 /db-wal=rows",
          { "/db" },
          "/db=2 -/db-wal -/db-shm /db.log=x",
          "/db=1 /db-wal=rows" },
        { "journal of DuckDB",
          "/ /db=1",
          "/db.wal=rows",
          "/",
          .result = "/db=1",
          { "/db" },
          "-/db -/db.wal",
          "/db=1 /db.wal=rows" },
        { "empty journal", "/ /db=1", "/db-journal=", "/ /db=2", .result = "/db=2" },
        { "similar names are no journals", "/ /a=1 /a-b=1", "/a-1.log=x /ab=x /a-dir",
          "/ /a=2 /a-b=2", .result = "/a=2 /a-b=2" },
        { "journal without its file",
          "/",
          "/db-wal=rows",
          "/ /db=1",
          .result = "-/db",
          { "/db" },
          "/db=1 -/db-wal",
          "/db-wal=rows" },
        { "journal of another machine",
          "/",
          "/db=rows",
          "/ /db-wal=1",
          .result = "-/db-wal",
          { "/db-wal" },
          "/db=rows /db-wal=1" },
        { "both have a journal",
          "/ /db=1",
          "/db-wal=rows",
          "/ /db=2 /db-wal=2",
          .result = "/db=1 /db-wal=rows",
          { "/db", "/db-wal" },
          "/db=2 /db-wal=2",
          "/db=1 /db-wal=rows" },
        { "tracked journal",
          "/ /db=1 /db-wal=1",
          "/db-wal=rows",
          "/ /db=2 /db-wal=1",
          .result = "/db=1 /db-wal=rows",
          { "/db" },
          "/db=2 /db-wal=1",
          "/db=1 /db-wal=rows" },
    };

    for (const typeof(*cases) *c = cases; c < cases + SW_ARRAY_LEN(cases); c++) {
        const size_t n = (c->conflicts[0] != nullptr) + (c->conflicts[1] != nullptr);

        new_volume();
        update(c->deployed);
        change_as_a_task(c->tasks);
        for (int checks = 1; checks >= 0; checks--) {
            t.check_only = checks;
            update(c->project);
            if (t.conflicts != n)
                fail_msg("%s: %zu conflicts", c->name, t.conflicts);
        }
        expect_files(c->name, "v/files", c->result);
        expect_files(c->name, "v", "-/kept");
        if (n == 0)
            continue;
        for (size_t i = 0; i < n; i++) {
            SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("files%s", c->conflicts[i]);

            permit(path, c->project);
        }
        t.revision++;
        update(c->project);
        assert_int_equal(t.conflicts, 0);
        expect_files(c->name, "v/files", c->replaced);
        expect_files(c->name, c->kept != nullptr ? "v/kept/1/files" : "v",
                     c->kept != nullptr ? c->kept : "-/kept");
    }
}

static void bytecode_is_neither_data_nor_a_conflict(void **)
{
    static const struct {
        const char *deployed, *tasks, *project;
        bool has_data;
    } cases[] = {
        { "/ /a.py=1", "/__pycache__ /__pycache__/a.pyc=x", "/ /a.py=2", false },
        { "/ /d /d/a.py=1", "/d/__pycache__ /d/__pycache__/a.pyc=x", "/", false },
        { "/ /__pycache__ /__pycache__/a.pyc=1", "/__pycache__/a.pyc=x",
          "/ /__pycache__ /__pycache__/a.pyc=2", false },
        { "/ /__pycache__ /__pycache__/a.pyc=1", "-/__pycache__", "/", false },
        { "/", "/d /d/__pycache__ /d/rows=x", "/", true },
        { "/", "/__pycache__ /empty", "/", true },
        { "/", "/__pycache__=x", "/", true },
        { "/", "/a.pyc=x", "/", true },
        { "/", "/app.log=x", "/", true },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        new_volume();
        update(cases[i].deployed);
        change_as_a_task(cases[i].tasks);
        if (has_data() != cases[i].has_data)
            fail_msg("%s", cases[i].tasks);
        update(cases[i].project);
        if (has_data() != cases[i].has_data || t.conflicts > 0)
            fail_msg("%s, after the update", cases[i].tasks);
    }
}

static bool has_logs(void)
{
    bool result = false;

    (void)project_compare("v", &(size_t){ 0 }, &result);
    return result;
}

static void subpath_is_written_only_by_changes_in_it(void **)
{
    update("/ /conf=1 /d /d/a=1");
    assert_int_equal(update_at("files/empty", NULL), 0);
    change_as_a_task("/rows=1");
    assert_int_equal(project_subpath_is_written("v", "files/conf"), 0);
    assert_int_equal(project_subpath_is_written("v", "files/d"), 0);
    assert_int_equal(project_subpath_is_written("v", "files/empty"), 0);
    change_as_a_task("/conf=2");
    change_as_a_task("/empty/rows=1");
    assert_int_equal(project_subpath_is_written("v", "files/conf"), 1);
    assert_int_equal(project_subpath_is_written("v", "files/d"), 0);
    assert_int_equal(project_subpath_is_written("v", "files/empty"), 1);
}

static void subpath_for_logs_is_not_data_until_it_is_mounted_as_data(void **)
{
    update("/ /a=1 /logs /logs/.gitkeep=");
    assert_int_equal(update_at("files/logs", "/ /.gitkeep="), 0);
    change_as_a_task("/logs/access=GET");
    assert_true(has_data());

    new_volume();
    update("/ /a=1 /logs /logs/.gitkeep=");
    t.is_for_logs = true;
    assert_int_equal(update_at("files/logs", "/ /.gitkeep="), 0);
    assert_false(has_logs());
    change_as_a_task("/logs/access=GET");
    assert_false(has_data());
    assert_true(has_logs());
    change_as_a_task("/rows=1");
    assert_true(has_data());
    change_as_a_task("-/rows");
    t.is_for_logs = false;
    t.offline = true;
    assert_int_equal(update_at("files/logs", "/ /.gitkeep="), 0);
    assert_true(has_data());
}

static void write_during_an_update_stays_in_place(void **)
{
    static const char *const written[] = { "v/files/a", "v/files/a-wal" };
    static const char *const versions[] = { "/ /a=2 /c=2", "/ /c=2" };

    for (size_t i = 0; i < 4; i++) {
        new_volume();
        update("/ /a=1 /b=1 /c=1");
        t.late_write = written[i % 2];
        update(versions[i / 2]);
        assert_int_equal(t.conflicts, 1);
        expect_files(versions[i / 2], "v/files", i % 2 == 0 ? "/a=late -/b /c=2" : "/a=1 -/b /c=2");
    }
    assert_int_equal(t.kept, 0);
}

static void mount_point_is_no_conflict(void **)
{
    t.mount_point = "files/.env";
    update("/");
    put("v/files/.env", "");
    update("/ /.env=1");
    assert_string_equal(get("v/files/.env"), "=1");
    assert_false(has_data());
}

static void imported_volume_is_checked_without_a_change(void **)
{
    put("v/a", "rows");
    t.check_only = true;
    update("=1");
    assert_int_equal(t.conflicts, 1);
    put("v/b", "1");
    update("/ /a=1 /b=1 /c=1");
    assert_int_equal(t.conflicts, 1);
    assert_string_equal(get("v/files"), "-");
    t.check_only = false;
    update("/ /a=1 /b=1 /c=1");
    expect_files("imported", "v/files", "/a=rows /b=1 /c=1");
}

static void permission_of_a_refused_deploy_does_not_apply_to_a_rollback(void **state)
{
    (void)state;
    update("/ /db=~2");
    put("v/files/db", "~rows");
    permit("files/db", "/ /db=~3");
    update("/ /db=~1");
    update("/");
    assert_string_equal(get("v/files/db"), "=~rows");
}

static void permission_is_not_renewed_by_one_for_another_archive(void **state)
{
    SW_CLEANUP(sw_free_ptr)
    char *file =
        sw_asprintf("v/" SW_PROJECT_RECORDS "/replace-%" PRIx64, sw_hash_bytes("files/db", 8));
    const int64_t yesterday = time(NULL) - 25 * 3600;
    int fd;

    (void)state;
    update("/ /db=~1");
    put("v/files/db", "~rows");
    permit("files/db", "/ /db=~2");
    fd = open(file, O_WRONLY);
    assert_int_equal(pwrite(fd, &yesterday, sizeof(yesterday), SW_SHA256_BYTES), sizeof(yesterday));
    close(fd);
    permit("files/db", "/ /db=~3");
    update("/ /db=~2");
    assert_string_equal(get("v/files/db"), "=~rows");
    update("/ /db=~3");
    assert_string_equal(get("v/files/db"), "=~3");
}

static void permission_replaces_a_database_and_its_journal_once(void **state)
{
    (void)state;
    update("/ /db=~1");
    put("v/files/db-wal", "rows");
    permit("files/db", "/ /db=~2");
    permit("files/db", "/ /db=~1");
    t.check_only = true;
    update("/ /db=~2 /new=1");
    assert_int_equal(t.conflicts, 1);
    assert_string_equal(get("v/files/new"), "-");
    t.check_only = false;
    update("/ /db=~2");
    assert_string_equal(get("v/files/db"), "=~2");
    assert_string_equal(get("v/files/db-wal"), "-");
    assert_string_equal(get("v/kept/1/files/db"), "=~1");
    assert_string_equal(get("v/kept/1/files/db-wal"), "=rows");
    put("v/files/db", "~more");
    update("/ /db=~1");
    assert_string_equal(get("v/files/db"), "=~more");
}

static void unsent_path_stays_as_it_is(void **state)
{
    (void)state;
    update("/ /d /d/a=1 /db=~1 /old=1");
    update("/ !/d= !/db= !/none=");
    assert_string_equal(get("v/files/d/a"), "=1");
    assert_string_equal(get("v/files/db"), "=~1");
    assert_string_equal(get("v/files/none"), "-");
    assert_string_equal(get("v/files/old"), "-");
    assert_false(has_data());
}

static void imported_directory_is_moved_to_the_root_despite_interruptions(void **state)
{
    int r = -EIO;

    (void)state;
    for (unsigned step = 1; r == -EIO; step++) {
        new_volume();
        assert_int_equal(chmod("v", 0750), 0);
        put("v/PG_VERSION", "17");
        put("v/files", "own");
        put("v/conf", "1");
        t.fail_in = step;
        r = update_at("files", "/ /conf=1");
        t.fail_in = 0;
        assert_true(has_data());
        update("/ /conf=1");
        assert_string_equal(get("v/files/PG_VERSION"), "=17");
        assert_string_equal(get("v/files/files"), "=own");
        assert_int_equal(stat_of("v/files").st_mode, S_IFDIR | 0750);
    }
    assert_int_equal(r, 0);
    assert_int_equal(t.kept, 0);
}

static void imported_file_stays_if_the_project_does_not_send_it(void **state)
{
    (void)state;
    put("v/app.db", "rows");
    update("=");
    t.offline = true;
    update("=");
    update(NULL);
    assert_string_equal(get("v/files"), "=rows");
}

static void link_that_replaces_a_subpath_is_not_mounted(void **state)
{
    SW_CLEANUP(sw_close_ptr) int volume = open("v", O_PATH);

    (void)state;
    assert_int_equal(update_at("files/d", NULL), 0);
    assert_int_equal(close(mounts_resolve_subpath(volume, "files/d", &t.err)), 0);
    remove_path("v/files/d");
    assert_int_equal(symlink("..", "v/files/d"), 0);
    assert_int_equal(mounts_resolve_subpath(volume, "files/d", &t.err), SW_E_INVALID);
    assert_int_equal(mounts_resolve_subpath(volume, "files/d/files", &t.err), SW_E_INVALID);
    remove_path("v/" SW_PROJECT_RECORDS);
    assert_int_equal(close(mounts_resolve_subpath(volume, "files/d", &t.err)), 0);
}

static void invalid_archives_change_nothing(void **state)
{
    static const char *const archives[] = { "",
                                            "/a=1",
                                            ">../outside",
                                            "/ /.. /../a=1",
                                            "/ /a=1 /a=2",
                                            "/ /d/a=1",
                                            "/ /l>../../outside /l/a=1",
                                            "=1 /a=1",
                                            "/ x=1",
                                            "/ //a=1" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(archives); i++)
        assert_int_equal(update_at("files", archives[i]), SW_E_INVALID);
    assert_int_equal(rmdir("v"), 0);
}

static void link_of_a_task_is_not_followed_at_any_step(void **state)
{
    (void)state;
    put("outside/old", "1");
    for (unsigned step = 1; t.link_in == 0; step++) {
        new_volume();
        update("/ /d /d/a=1 /d/old=1 /d/same=1");
        t.link_in = step;
        (void)update_at("files", "/ /d /d/a=2 /d/new=1 /d/same=1");
        if (t.link_in > 0)
            break;
        assert_int_equal(update_at("files/d", "/ /a=2 /same=1"), 0);
        assert_string_equal(get("v/files/d/a"), "=2");
        assert_string_equal(get("v/files/d/same"), "=1");
        assert_string_equal(get(t.kept_first), ">../../outside");
    }
    assert_true(t.kept >= 10);
    assert_int_equal(unlink("outside/old"), 0);
}

/* ---- seeded random sequences ----------------------------------------------------------------- */

static const char *const paths[] = { "v/files/a",   "v/files/d",     "v/files/d/a",
                                     "v/files/d/e", "v/files/d/e/a", "v/files/d/e/b" };
static const int parents[] = { -1, -1, 1, 1, 3, 3 };
#define PATHS SW_ARRAY_LEN(paths)

struct tree {
    const char *at[PATHS]; /* as get() returns it */
    char words[256];
};

static unsigned pick(size_t n)
{
    return (unsigned)rand_r(&t.seed) % n;
}

static unsigned seed_count(void)
{
    const char *text = getenv("SWARM_SEEDS");

    return text != NULL ? (unsigned)atoi(text) : 10;
}

/* Unless @any_type, "d" and "e" are directories and the others are not. */
static struct tree random_tree(bool any_type)
{
    static const char *const values[] = { "-", "=1", "=2", ">nowhere", "*1", "" };
    struct tree tree = { .words = "/" };

    for (size_t i = 0; i < PATHS; i++) {
        tree.at[i] = values[pick(any_type ? 6 : 4)];
        if ((i == 1 || i == 3) && (!any_type || pick(2) == 0))
            tree.at[i] = "";
        if (parents[i] >= 0 && tree.at[parents[i]][0] != '\0')
            tree.at[i] = "-";
        if (tree.at[i][0] != '-')
            (void)snprintf(tree.words + strlen(tree.words), 32, " %s%s",
                           paths[i] + strlen("v/files"), tree.at[i]);
    }
    return tree;
}

static void update_is_a_three_way_merge(void **state)
{
    static const char *const writes[] = { "-", "=1", "=2", "=task" };
    struct tree base = random_tree(false), disk = base;

    (void)state;
    update(base.words);
    for (unsigned round = 0; round < 20 * seed_count(); round++) {
        const struct tree next = random_tree(false);
        const size_t written = pick(PATHS);
        size_t conflicts = 0;
        bool differs = false;

        if (disk.at[written][0] != '\0') {
            disk.at[written] = writes[pick(4)];
            remove_path(paths[written]);
            if (disk.at[written][0] == '=')
                put(paths[written], disk.at[written] + 1);
        }
        t.revision++;
        update(next.words);
        for (size_t i = 0; i < PATHS; i++) {
            if (strcmp(disk.at[i], base.at[i]) == 0 || strcmp(disk.at[i], next.at[i]) == 0)
                base.at[i] = disk.at[i] = next.at[i];
            conflicts += strcmp(next.at[i], base.at[i]) != 0;
            assert_string_equal(get(paths[i]), disk.at[i]);
            differs |= strcmp(disk.at[i], base.at[i]) != 0;
        }
        assert_int_equal(t.conflicts, conflicts);
        assert_int_equal(has_data(), differs);
    }
    assert_int_equal(t.kept, 0);
}

static void interrupt_an_update(void)
{
    int r;

    t.fail_in = 1 + pick(20);
    r = update_at("files", random_tree(true).words);
    assert_int_equal(r, t.fail_in == 0 ? -EIO : 0);
    t.fail_in = 0;
}

static void any_version_can_follow_interrupted_updates(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 20 * seed_count(); round++) {
        const struct tree next = random_tree(true);

        for (unsigned n = pick(3); n > 0; n--) {
            interrupt_an_update();
            assert_false(has_data());
        }
        update(next.words);
        for (size_t i = 0; i < PATHS; i++)
            assert_string_equal(get(paths[i]), next.at[i]);
        assert_false(has_data());
    }
    assert_int_equal(t.kept, 0);
}

static int note_token(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)at;
    if (type == FTW_F && strstr(path, SW_PROJECT_RECORDS) == NULL && get(path)[1] == '#')
        t.tokens |= UINT64_C(1) << atoi(get(path) + 2);
    return 0;
}

/* Return: bit N is set if a file has the text "#N". */
static uint64_t find_tokens(void)
{
    t.tokens = 0;
    assert_int_equal(nftw("v", note_token, 16, FTW_PHYS), 0);
    return t.tokens;
}

static void act_as_a_task(unsigned token)
{
    SW_CLEANUP(sw_free_ptr) char *outside = sw_asprintf("%s/outside", t.dir);
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("#%u", token);
    const size_t i = pick(PATHS);
    const unsigned action = pick(6);

    if (parents[i] >= 0 && !S_ISDIR(stat_of(paths[parents[i]]).st_mode))
        return;
    remove_path(paths[i]);
    if (action == 0)
        assert_int_equal(symlink(outside, paths[i]), 0);
    else if (action == 1)
        assert_int_equal(mkdir(paths[i], 0700), 0);
    else if (action > 2)
        put(paths[i], text);
}

static void no_update_loses_what_a_task_has_written(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < seed_count(); seed++) {
        t.seed = seed;
        new_volume();
        update("/");
        for (unsigned round = 0; round < 16; round++) {
            uint64_t before;

            for (unsigned n = 0; n < 3; n++)
                act_as_a_task(3 * round + n);
            before = find_tokens();
            interrupt_an_update();
            if (pick(2) == 0) {
                const struct tree next = random_tree(true);

                permit(paths[pick(PATHS)] + strlen("v/"), next.words);
                update(next.words);
            }
            assert_int_equal(find_tokens(), before);
            assert_true(before == 0 || has_data());
        }
    }
    assert_true(t.kept > 0);
}

static void listing_is_checked_but_never_installed(void **state)
{
    SW_CLEANUP(project_update_fini)
    struct project_update u = { .volume = sw_strdup("v"),
                                .subpath = sw_strdup("files"),
                                .version = 1 };
    SW_CLEANUP(sw_free_ptr)
    char *link = sw_asprintf("%064d*4", 0); /* as a client of 2.0 sends it */
    char root[] = "mount", file[] = "mount/f";

    (void)state;
    update("/ /f=text");
    put("v/files/f", "rows");
    tar_put(&u.archive, &(struct tar_entry){ TAR_FOLDER, root, .mode = 0755 });
    tar_put(&u.archive, &(struct tar_entry){ TAR_FILE, file, link, .mode = 0644 });
    tar_put_end(&u.archive);
    assert_int_equal(project_update(&u, &t.err), SW_E_INVALID);
    u.check_only = true;
    assert_int_equal(project_update(&u, &t.err), 0);
    assert_int_equal(u.conflicts.n, 1);
}

static nlink_t links_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_nlink;
}

static void only_files_with_equal_content_and_mode_are_shared_with_a_peer(void **state)
{
    (void)state;
    t.read_only = true;
    update("/ /same=1 /changed=1 /written=1 /mode=1");
    put("v/files/written", "2");
    assert_int_equal(rename("v", t.peer = "peer"), 0);
    new_volume();
    update("/ /same=1 /changed=2 /written=1 /mode*1");
    assert_int_equal(links_of("v/files/same"), 2);
    assert_int_equal(links_of("v/files/changed"), 1);
    assert_int_equal(links_of("v/files/written"), 1);
    assert_int_equal(links_of("v/files/mode"), 1);
}

static void files_do_not_depend_on_where_the_chunks_end(void **)
{
    static const size_t sizes[] = { 3, 511, 512, 513, 1026, SW_CHUNK_BYTES_MAX };

    for (size_t i = 0; i < SW_ARRAY_LEN(sizes); i++) {
        new_volume();
        t.chunk_bytes = sizes[i];
        update("/ /a=first /b= /c=unchanged /d/ /d/e=last /l>a");
        update("/ /a=second /b= /c=unchanged /d/ /d/e=later /l>a");
        assert_string_equal(get("v/files/a"), "=second");
        assert_string_equal(get("v/files/b"), "=");
        assert_string_equal(get("v/files/c"), "=unchanged");
        assert_string_equal(get("v/files/d/e"), "=later");
        assert_int_equal(project_compare("v", &(size_t){ 0 }, &(bool){ false }),
                         SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY);
    }
}

/* More entries than an update syncs one by one. Return: for sw_free(). */
static char *large_tree(void)
{
    struct sw_buf words = SW_BUF_INIT;

    sw_buf_puts(&words, "/ /a=1 /new/ /new/deep/ /new/deep/run*2 /new/link>../a");
    for (int i = 0; i < 40; i++)
        sw_buf_printf(&words, " /new/n%d=%d", i, i);
    return (char *)words.data;
}

static void check_large_tree(void)
{
    static const char *const owned[] = { "v/files/new/deep", "v/files/new/deep/run",
                                         "v/files/new/link" };

    assert_string_equal(get("v/files/new/n39"), "=39");
    assert_string_equal(get("v/files/new/link"), ">../a");
    assert_int_equal(stat_of("v/files/new/deep").st_mode, S_IFDIR | 0755);
    assert_int_equal(stat_of("v/files/new/deep/run").st_mode, S_IFREG | 0755);
    assert_int_equal(stat_of("v/files/new/n0").st_mode, S_IFREG | 0644);
    for (size_t i = 0; i < SW_ARRAY_LEN(owned); i++)
        assert_int_equal(stat_of(owned[i]).st_uid, t.uid);
    assert_int_equal(project_compare("v", &(size_t){ 0 }, &(bool){ false }),
                     SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY);
}

static void large_directory_takes_few_steps_and_survives_a_failure_of_each(void **)
{
    SW_CLEANUP(sw_free_ptr) char *words = large_tree();
    unsigned step = 0;

    t.uid = getuid() == 0 ? 1000 : getuid();
    for (int r = -EIO; r < 0;) {
        new_volume();
        update("/ /a=1");
        t.fail_in = ++step;
        r = update_at("files", words);
        t.fail_in = 0;
        update(words);
        check_large_tree();
    }
    assert_in_range(step, 2, 15);
    t.read_only = true;
    assert_int_equal(rename("v", t.peer = "peer"), 0);
    new_volume();
    update(words);
    check_large_tree();
    assert_int_equal(links_of("v/files/new/deep/run"), 2);
}

static void large_directory_is_merged_with_one_that_a_task_has_just_created(void **)
{
    SW_CLEANUP(sw_free_ptr) char *words = large_tree();

    update("/ /a=1");
    t.mkdir_at_sync = "v/files/new";
    update(words);
    assert_null(t.mkdir_at_sync);
    check_large_tree();
}

static void crontab_is_not_shared(void **state)
{
    const char *files =
        "/ /times=A=b\n\t*/5\t1-3,7\t*\tjan\tmon\troot\ttrue\n /keyword=#\n@daily\ttrue"
        " /code=/**\n\t*\t@daily\n\t*/\n@media\n1\t2\tx";

    (void)state;
    t.read_only = true;
    update(files);
    assert_int_equal(rename("v", t.peer = "peer"), 0);
    new_volume();
    update(files);
    assert_int_equal(links_of("v/files/times"), 1);
    assert_int_equal(links_of("v/files/keyword"), 1);
    assert_int_equal(links_of("v/files/code"), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(subpath_is_written_only_by_changes_in_it),
        TEST(installed_version_needs_no_archive),
        TEST(nested_subpaths_delete_only_their_own_files),
        TEST(outdated_archive_only_adds_what_the_volume_never_had),
        TEST(first_unprivileged_writer_becomes_the_owner),
        TEST(modes_and_mount_points_are_not_data),
        TEST(bytecode_is_neither_data_nor_a_conflict),
        TEST(subpath_for_logs_is_not_data_until_it_is_mounted_as_data),
        TEST(single_file_gets_its_inode_back_in_a_rollback),
        TEST(damaged_or_missing_manifest_loses_nothing),
        TEST(write_to_a_replaced_single_file_survives_any_update),
        TEST(untracked_files_stay_in_a_volume_with_data),
        TEST(three_versions_decide_about_a_file),
        TEST(write_during_an_update_stays_in_place),
        TEST(mount_point_is_no_conflict),
        TEST(imported_volume_is_checked_without_a_change),
        TEST(permission_of_a_refused_deploy_does_not_apply_to_a_rollback),
        TEST(permission_is_not_renewed_by_one_for_another_archive),
        TEST(permission_replaces_a_database_and_its_journal_once),
        TEST(unsent_path_stays_as_it_is),
        TEST(imported_directory_is_moved_to_the_root_despite_interruptions),
        TEST(imported_file_stays_if_the_project_does_not_send_it),
        TEST(link_that_replaces_a_subpath_is_not_mounted),
        TEST(only_files_with_equal_content_and_mode_are_shared_with_a_peer),
        TEST(files_do_not_depend_on_where_the_chunks_end),
        TEST(large_directory_takes_few_steps_and_survives_a_failure_of_each),
        TEST(large_directory_is_merged_with_one_that_a_task_has_just_created),
        TEST(crontab_is_not_shared),
        TEST(invalid_archives_change_nothing),
        TEST(listing_is_checked_but_never_installed),
        TEST(link_of_a_task_is_not_followed_at_any_step),
        TEST(update_is_a_three_way_merge),
        TEST(any_version_can_follow_interrupted_updates),
        TEST(no_update_loses_what_a_task_has_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

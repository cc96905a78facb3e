/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/files/last_write.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/bytecode.h"

constexpr size_t ENTRIES_MAX = 200000;
constexpr unsigned DEPTH_MAX = 32; /* each level needs a descriptor */

struct search {
    int64_t enough_ns, newest_ns;
    size_t entries;
    bool is_incomplete;
};

static int64_t ns_of(struct timespec t)
{
    return SW_MAX(SW_MIN(t.tv_sec, INT64_MAX / SW_NS_PER_S - 1), 0) * SW_NS_PER_S + t.tv_nsec;
}

/* A program can set any mtime, also one in the future, but no ctime. */
static void note(struct search *s, const struct stat *st)
{
    s->newest_ns = SW_MAX(s->newest_ns, SW_MIN(ns_of(st->st_mtim), ns_of(st->st_ctim)));
}

/* The mtime of a directory shows that an entry was created, renamed or deleted. */
static void examine(struct search *s, int parent, const char *name, unsigned depth)
{
    const int nofollow = depth > 0 ? AT_SYMLINK_NOFOLLOW : 0;
    bool has_bytecode = false;
    struct stat st;
    DIR *d;
    int fd;

    if (fstatat(parent, name, &st, nofollow | AT_NO_AUTOMOUNT) < 0) {
        s->is_incomplete = true;
        return;
    }
    if (S_ISREG(st.st_mode))
        note(s, &st);
    if (!S_ISDIR(st.st_mode))
        return;
    fd = depth < DEPTH_MAX
             ? openat(parent, name,
                      O_RDONLY | O_DIRECTORY | O_CLOEXEC | (depth > 0 ? O_NOFOLLOW : 0))
             : -1;
    d = fd >= 0 ? fdopendir(fd) : nullptr;
    if (d == nullptr) {
        if (fd >= 0)
            (void)close(fd);
        s->is_incomplete = true;
        return;
    }
    while (s->newest_ns < s->enough_ns) {
        const struct dirent *e;

        errno = 0;
        e = readdir(d);
        if (e == nullptr || s->entries++ >= ENTRIES_MAX) {
            s->is_incomplete |= e != nullptr || errno != 0;
            break;
        }
        if (strcmp(e->d_name, SW_BYTECODE_DIRECTORY) == 0)
            has_bytecode = true;
        else if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            examine(s, fd, e->d_name, depth + 1);
    }
    (void)closedir(d);
    if (!has_bytecode)
        note(s, &st);
}

int64_t last_write_find(const struct sw_strs *paths, int64_t enough_ns)
{
    struct search s = { .enough_ns = enough_ns };

    for (size_t i = 0; i < paths->n && s.newest_ns < enough_ns; i++)
        examine(&s, AT_FDCWD, paths->v[i], 0);
    return s.is_incomplete && s.newest_ns < enough_ns ? LAST_WRITE_UNKNOWN : s.newest_ns;
}

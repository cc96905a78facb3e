/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/log/log_seek.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/log/logfile.h"

#define LOG_FILES_MAX 1000

static int open_numbered(int dir, const char *name, unsigned n)
{
    char numbered[LOGFILE_NAME_MAX];
    int fd;

    logfile_name(name, n, numbered);
    fd = openat(dir, numbered, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

int log_open_next(int dir, const char *name, unsigned *n)
{
    int fd = *n < LOG_FILES_MAX ? open_numbered(dir, name, (*n)++) : -ENOENT;

    /* A rotation renames one file at a time, so one number can be missing. */
    return fd == -ENOENT && *n < LOG_FILES_MAX ? open_numbered(dir, name, (*n)++) : fd;
}

int log_oldest(int dir, const char *name)
{
    unsigned n = 0;
    int fd = log_open_next(dir, name, &n);
    int older;

    while (fd >= 0 && (older = log_open_next(dir, name, &n)) >= 0) {
        (void)close(fd);
        fd = older;
    }
    return fd;
}

int log_younger(int dir, const char *name, int fd)
{
    struct stat mine;
    struct stat st;
    int younger = -ENOENT;
    unsigned n = 0;
    int other;

    if (fstat(fd, &mine) < 0)
        return -errno;
    /* Files are only renamed to higher numbers, so none escapes a search in that direction. */
    while ((other = log_open_next(dir, name, &n)) >= 0) {
        if (fstat(other, &st) == 0 && st.st_ino == mine.st_ino && st.st_dev == mine.st_dev) {
            (void)close(other);
            return younger;
        }
        if (younger >= 0)
            (void)close(younger);
        younger = other;
    }
    return younger; /* ours was dropped: the oldest that is left */
}

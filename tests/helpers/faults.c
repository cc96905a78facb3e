/* SPDX-License-Identifier: Apache-2.0
 * faults.c - an LD_PRELOAD library that makes the nth allocation or the nth write of swarmd fail.
 *
 * faults.py arms it through the file that SWARM_TEST_FAULTS names, which both map. A write is any
 * call that changes or syncs the file system of the directory SWARM_TEST_DISK. The programs that
 * swarmd starts do not inherit the library, but they do meet a disk that it has filled. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SLOW_SYNC_US 100000

enum fault { /* as in faults.py */
             NONE,
             ALLOCATION,      /* malloc(), calloc() or realloc() fails once */
             JSON_ALLOCATION, /* the same for those of jansson */
             IO_ERROR,        /* a write fails once with EIO */
             FULL_DISK,       /* the disk is really filled just before a write */
             SLOW_SYNC, /* every sync begins late, so a reply that does not wait for it comes first */
             HANGING_ACCESS, /* access() for writing blocks until the fault is disarmed */
};

static struct control {
    atomic_int fault;
    int nth; /* from 1 */
    atomic_int count;
    char call[20]; /* the name of the nth call */
} * control;

static const char *disk;
static dev_t disk_device;
static __thread bool in_jansson;

/* Into swarmd's log; addr2line(1) resolves the offsets. */
static void log_stack(const char *title)
{
    void *frames[12];

    (void)syscall(SYS_write, STDERR_FILENO, title, strlen(title));
    backtrace_symbols_fd(frames, backtrace(frames, 12), STDERR_FILENO);
}

static void on_crash(int signo)
{
    log_stack("crashed at:\n");
    (void)signal(signo, SIG_DFL); /* the instruction faults again */
}

static bool is_nth(enum fault fault, const char *call)
{
    if (control == NULL || control->fault != (int)fault || ++control->count != control->nth)
        return false;
    strncpy(control->call, call, sizeof(control->call) - 1);
    log_stack("fault injected at:\n");
    return true;
}

/* ---- allocations ----------------------------------------------------------------------------- */

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t n, size_t size);
void *__libc_realloc(void *p, size_t size);

/* These libraries exit or crash when an allocation fails, also one in strdup() of libc. */
static const char *const spared_names[] = { "/libseccomp", "/libc.so" };
static struct {
    uintptr_t from, to;
} spared[8];
static size_t n_spared;

static int find_spared(struct dl_phdr_info *lib, size_t size, void *arg)
{
    bool wanted = false;

    (void)size;
    (void)arg;
    for (size_t i = 0; i < sizeof(spared_names) / sizeof(*spared_names); i++)
        wanted |= strstr(lib->dlpi_name, spared_names[i]) != NULL;
    if (!wanted)
        return 0;
    for (const ElfW(Phdr) *p = lib->dlpi_phdr; p < lib->dlpi_phdr + lib->dlpi_phnum; p++) {
        if (p->p_type != PT_LOAD || !(p->p_flags & PF_X) || n_spared == 8)
            continue;
        spared[n_spared].from = lib->dlpi_addr + p->p_vaddr;
        spared[n_spared++].to = lib->dlpi_addr + p->p_vaddr + p->p_memsz;
    }
    return 0;
}

/* jansson is linked statically, so its functions cannot be interposed. SWARM_TEST_JANSSON is the
 * hexadecimal offset in swarmd of the variable that json_set_alloc_funcs() sets. */
static void *(**json_allocator)(size_t size);
static void *(*json_allocate)(size_t size);

static void *json_allocate_marked(size_t size)
{
    void *p;

    in_jansson = true;
    p = json_allocate(size);
    in_jansson = false;
    return p;
}

/* Takes effect at the first allocation after swarmd has set its allocator, before it has threads. */
static void wrap_json_allocator(void)
{
    if (json_allocator == NULL || json_allocate != NULL || *json_allocator == malloc)
        return;
    json_allocate = *json_allocator;
    *json_allocator = json_allocate_marked;
}

static bool allocation_fails(const char *call, const void *caller)
{
    wrap_json_allocator();
    for (size_t i = 0; i < n_spared; i++)
        if ((uintptr_t)caller >= spared[i].from && (uintptr_t)caller < spared[i].to)
            return false;
    if (!is_nth(in_jansson ? JSON_ALLOCATION : ALLOCATION, call))
        return false;
    errno = ENOMEM;
    return true;
}

#define ALLOCATION_FAILS() allocation_fails(__func__, __builtin_return_address(0))

void *malloc(size_t size)
{
    return ALLOCATION_FAILS() ? NULL : __libc_malloc(size);
}

void *calloc(size_t n, size_t size)
{
    return ALLOCATION_FAILS() ? NULL : __libc_calloc(n, size);
}

void *realloc(void *p, size_t size)
{
    return ALLOCATION_FAILS() ? NULL : __libc_realloc(p, size);
}

/* ---- writes ---------------------------------------------------------------------------------- */

static void fill_disk(void)
{
    char path[256];
    off_t size = 0;
    int fd;

    (void)snprintf(path, sizeof(path), "%s/filler", disk);
    fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    for (off_t step = 16 << 20; step >= 1024; step /= 4)
        while (fallocate(fd, 0, size, step) == 0)
            size += step;
    (void)close(fd);
}

/* @path: relative to @fd; NULL for @fd itself. */
static bool is_on_disk(int fd, const char *path)
{
    struct stat st;

    if (path != NULL && path[0] == '/')
        return strncmp(path, disk, strlen(disk)) == 0;
    return fstat(fd, &st) == 0 && st.st_dev == disk_device;
}

static bool write_fails(const char *call, int fd, const char *path)
{
    if (control == NULL || control->fault < IO_ERROR || !is_on_disk(fd, path))
        return false;
    if (control->fault == SLOW_SYNC && strstr(call, "sync") != NULL)
        (void)usleep(SLOW_SYNC_US);
    if (is_nth(FULL_DISK, call))
        fill_disk();
    if (!is_nth(IO_ERROR, call))
        return false;
    errno = EIO;
    return true;
}

/* Defines the function @name of libc, which writes to @fd or @path, with the system call @number. */
#define WRITE(type, name, parameters, fd, path, number, ...)                                       \
    type name parameters                                                                           \
    {                                                                                              \
        return write_fails(#name, fd, path) ? -1 : (type)syscall(number, __VA_ARGS__);             \
    }

/* clang-format off */
WRITE(ssize_t, write, (int fd, const void *p, size_t n), fd, NULL, SYS_write, fd, p, n)
WRITE(ssize_t, pwrite, (int fd, const void *p, size_t n, off_t at), fd, NULL, SYS_pwrite64,
      fd, p, n, at)
WRITE(ssize_t, pwrite64, (int fd, const void *p, size_t n, off64_t at), fd, NULL, SYS_pwrite64,
      fd, p, n, at)
WRITE(ssize_t, sendfile, (int to, int from, off_t *at, size_t n), to, NULL, SYS_sendfile,
      to, from, at, n)
WRITE(ssize_t, copy_file_range, (int from, off64_t *a, int to, off64_t *b, size_t n, unsigned f),
      to, NULL, SYS_copy_file_range, from, a, to, b, n, f)
WRITE(int, fsync, (int fd), fd, NULL, SYS_fsync, fd)
WRITE(int, fdatasync, (int fd), fd, NULL, SYS_fdatasync, fd)
WRITE(int, syncfs, (int fd), fd, NULL, SYS_syncfs, fd)
WRITE(int, mkdir, (const char *p, mode_t m), -1, p, SYS_mkdirat, AT_FDCWD, p, m)
WRITE(int, mkdirat, (int d, const char *p, mode_t m), d, p, SYS_mkdirat, d, p, m)
WRITE(int, symlinkat, (const char *t, int d, const char *p), d, p, SYS_symlinkat, t, d, p)
WRITE(int, rename, (const char *a, const char *b), -1, b, SYS_renameat2,
      AT_FDCWD, a, AT_FDCWD, b, 0)
WRITE(int, renameat, (int c, const char *a, int d, const char *b), d, b, SYS_renameat2,
      c, a, d, b, 0)
WRITE(int, renameat2, (int c, const char *a, int d, const char *b, unsigned f), d, b, SYS_renameat2,
      c, a, d, b, f)
/* clang-format on */

int access(const char *path, int mode)
{
    if (control != NULL && control->fault == HANGING_ACCESS && mode == W_OK &&
        is_on_disk(-1, path)) {
        control->count++;
        while (control->fault == HANGING_ACCESS)
            (void)usleep(10000);
    }
    return (int)syscall(SYS_faccessat, AT_FDCWD, path, mode);
}

static int open_file(int dir, const char *path, int flags, va_list more)
{
    const bool creates = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;

    if (creates && write_fails("open", dir, path))
        return -1;
    return (int)syscall(SYS_openat, dir, path, flags, creates ? va_arg(more, mode_t) : 0);
}

int openat(int dir, const char *path, int flags, ...)
{
    va_list more;
    int fd;

    va_start(more, flags);
    fd = open_file(dir, path, flags, more);
    va_end(more);
    return fd;
}

int open(const char *path, int flags, ...)
{
    va_list more;
    int fd;

    va_start(more, flags);
    fd = open_file(AT_FDCWD, path, flags, more);
    va_end(more);
    return fd;
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));

__attribute__((constructor)) static void start(void)
{
    const char *path = getenv("SWARM_TEST_FAULTS");
    const char *jansson = getenv("SWARM_TEST_JANSSON");
    const int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *map = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    struct stat st;
    void *frame;

    disk = getenv("SWARM_TEST_DISK");
    if (map == MAP_FAILED || disk == NULL || stat(disk, &st) < 0)
        abort();
    (void)close(fd);
    (void)unsetenv("LD_PRELOAD");
    (void)backtrace(&frame, 1); /* the first call loads a library, which allocates */
    (void)signal(SIGSEGV, on_crash);
    (void)dl_iterate_phdr(find_spared, NULL);
    if (jansson != NULL && *jansson != '\0')
        json_allocator = (void *)(_r_debug.r_map->l_addr + strtoul(jansson, NULL, 16));
    disk_device = st.st_dev;
    control = map;
}

/* SPDX-License-Identifier: Apache-2.0
 * spec_read.c - decodes the specification into an arena that is unmapped in one piece. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/shim/shim.h"
#include "common/base/alloc.h"

/* The worst case is an empty string: 2 bytes encoded, a pointer and an aligned terminator
 * decoded. */
#define ARENA_FACTOR 16
#define ARENA_BASE   65536

struct arena {
    uint8_t *base;
    size_t len, used;
};

static void *arena_alloc(void *data, size_t size)
{
    struct arena *a = data;
    size_t at = (a->used + 15) & ~(size_t)15;

    if (size > a->len || at > a->len - size)
        return NULL;
    a->used = at + size;
    return a->base + at;
}

static void arena_free(void *data, void *p)
{
    (void)data;
    (void)p; /* the mapping goes as a whole */
}

int shim_spec_read(int bundle, Swarm__V1__ShimSpec **out, void **arena, size_t *arena_len,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = openat(bundle, WIRE_SPEC, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    struct arena a = { 0 };
    ProtobufCAllocator alloc = { arena_alloc, arena_free, &a };
    struct stat st;
    void *file;

    if (fd < 0 || fstat(fd, &st) < 0)
        return sw_err_errno(err, errno, "open " WIRE_SPEC);
    if (st.st_size <= 0 || st.st_size > (off_t)WIRE_SPEC_MAX)
        return sw_err_set(err, SW_E_CORRUPT, WIRE_SPEC " has %lld bytes", (long long)st.st_size);
    file = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (file == MAP_FAILED)
        return sw_err_errno(err, errno, "read " WIRE_SPEC);
    a.len = (size_t)st.st_size * ARENA_FACTOR + ARENA_BASE;
    a.base = mmap(NULL, a.len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    *out = a.base == MAP_FAILED ? NULL
                                : swarm__v1__shim_spec__unpack(&alloc, (size_t)st.st_size, file);
    (void)munmap(file, (size_t)st.st_size);
    if (*out == NULL)
        return sw_err_set(err, SW_E_CORRUPT, "cannot decode " WIRE_SPEC);
    if ((*out)->n_argv == 0 || (*out)->resources == NULL)
        return sw_err_set(err, SW_E_CORRUPT, WIRE_SPEC " lacks a command");
    *arena = a.base;
    *arena_len = a.len;
    return 0;
}

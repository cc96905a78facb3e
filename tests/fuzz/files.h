/* SPDX-License-Identifier: Apache-2.0
 * files.h - input for decoders that read files: a folder in memory, gone when the program ends. */
#ifndef SWARM_TESTS_FUZZ_FILES_H
#define SWARM_TESTS_FUZZ_FILES_H

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/fd.h"
#include "common/io/remove.h"

static char files_dir[] = "/dev/shm/swarm-fuzz-XXXXXX";

static void files_remove(void)
{
    struct sw_err err;

    (void)sw_remove_tree(files_dir, &err);
}

/* Return: its path, good until the next call. */
static const char *files_put(const char *name, const uint8_t *bytes, size_t n)
{
    static char path[128];
    int fd;

    if (path[0] == '\0' && (mkdtemp(files_dir) == NULL || atexit(files_remove) != 0))
        abort();
    (void)snprintf(path, sizeof(path), "%s/%s", files_dir, name);
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || sw_write_all(fd, bytes, n) < 0)
        abort();
    (void)close(fd);
    return path;
}

#endif

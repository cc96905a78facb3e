/* SPDX-License-Identifier: Apache-2.0
 * output_file.h - writes every output file that the user names on the command line.
 *
 * A regular file gets its name only when it is complete and synced. Until then it has no name where
 * the file system allows that, so a client that is killed leaves nothing behind. Devices, FIFOs and
 * open descriptors (/dev/stdout, /dev/fd/3) are written in place, also through symbolic links. */
#ifndef SWARM_CLI_CMD_OUTPUT_FILE_H
#define SWARM_CLI_CMD_OUTPUT_FILE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

/* Without flags, a new file has mode 0666 less the umask, and an existing one keeps its owner and
 * mode. It is overwritten in place if a replacement is impossible or would differ in more than its
 * content: a symbolic or hard link, a mount point, a file with an ACL or in a read-only directory. */
enum output_flags {
    /* An archive that may contain secrets. A terminal is refused. An existing regular file, or a
     * symbolic link to one, is always replaced by a new file with mode 0600. */
    OUTPUT_PRIVATE = 1 << 0,
    /* Create the file at once, and fail with -EEXIST if the path exists. */
    OUTPUT_EXCLUSIVE = 1 << 1,
    /* The path "-" means standard output. */
    OUTPUT_DASH = 1 << 2,
};

struct output_file {     /* initialize with {0} */
    const char *path;    /* NULL until output_file_open() */
    int fd;              /* also readable if @temporary is set */
    char *temporary;     /* the name that is renamed to @path; NULL if @fd is written in place */
    const char *partial; /* the name to delete unless the file is committed, or NULL */
};

/**
 * output_file_open() - begin to write @path
 * @f:     release with output_file_fini(), also after a failure
 * @path:  borrowed; "" means standard output
 * @flags: of enum output_flags
 *
 * Return: 0; SW_E_INVALID for a refused terminal; -errno.
 */
[[nodiscard]] int output_file_open(struct output_file *f, const char *path, unsigned flags,
                                   struct sw_err *err);
/** output_file_write() - append @len bytes. Return: 0; -errno. */
[[nodiscard]] int output_file_write(struct output_file *f, const void *data, size_t len,
                                    struct sw_err *err);
/** output_file_sync() - sync the content, without giving the file its name. Return: 0; -errno. */
[[nodiscard]] int output_file_sync(struct output_file *f, struct sw_err *err);
/** output_file_commit() - sync the file, give it its name and sync the directory. Return: 0;
 * -errno. */
[[nodiscard]] int output_file_commit(struct output_file *f, struct sw_err *err);
/** output_file_fini() - close the file, and delete a new one unless it was committed. */
void output_file_fini(struct output_file *f);

/** output_file_save() - open, write and commit a file in one call. */
[[nodiscard]] int output_file_save(const char *path, unsigned flags, const void *data, size_t len,
                                   struct sw_err *err);

/** output_file_check_tar_name() - print a warning if @path, which gets a plain tar archive, has the
 * suffix of a compressed file. */
void output_file_check_tar_name(const char *path);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * source.h - find the package for a machine: in files, or where it is already installed. */
#ifndef SWARM_CLI_PROVISION_SOURCE_H
#define SWARM_CLI_PROVISION_SOURCE_H

#include "cli/provision/machine.h"

/**
 * source_add_named() - append the package files that the user means by @path to @files
 *
 * A directory stands for all packages in it. A file stands for itself and for the files beside it
 * that have the same version and another architecture.
 *
 * Return: 0; SW_E_INVALID if there is no package with a name of the right form; -errno.
 */
[[nodiscard]] int source_add_named(struct strv *files, const char *path, struct sw_err *err);

/** source_choose_named() - the file for @arch among @files. @out: borrowed from @files.
 * Return: 0; SW_E_NOT_FOUND, which says how to build it. */
[[nodiscard]] int source_choose_named(const struct strv *files, const char *arch, const char **out,
                                      struct sw_err *err);

/** source_read() - append the package file @path to @out. Return: 0; -errno. */
[[nodiscard]] int source_read(const char *path, struct sw_buf *out, struct sw_err *err);

struct source_query {
    const struct machine *target; /* for messages */
    const char *arch;
    const char *version; /* of the programs */
    const char *manager; /* the SSH destination of a manager; may be NULL */
    struct login *login;
};

/**
 * source_find() - get a package when the user has named none, and say where it comes from
 * @out: the package is appended
 *
 * It looks in the current directory, in the build directory of this program, and at the package
 * that is installed on this computer and on @q->manager. A file must belong to the user or to root.
 *
 * Return: 0; SW_E_NOT_FOUND, which says what to do; as machine_step().
 */
[[nodiscard]] int source_find(const struct source_query *q, struct sw_buf *out, struct sw_err *err);

#endif

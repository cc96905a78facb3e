/* SPDX-License-Identifier: Apache-2.0
 * listing.h - list the files of a build context that the daemon has asked for. */
#ifndef SWARM_CLI_BUILDKIT_LISTING_H
#define SWARM_CLI_BUILDKIT_LISTING_H

#include "cli/base/mem.h"
#include "common/base/err.h"
#include "common/rules/ignore.h"

/**
 * listing_make() - list the paths under @root depth first, with siblings sorted bytewise
 * @wanted: path patterns; empty means everything. If a pattern names a symbolic link, its target is
 *          listed too, resolved as if @root were "/".
 * @ignore: paths to exclude; may be NULL
 * @out:    must be empty
 *
 * Return: 0; -errno.
 */
int listing_make(const char *root, const struct strv *wanted, const struct sw_ignore *ignore,
                 struct strv *out, struct sw_err *err);

#endif

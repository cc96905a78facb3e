/* SPDX-License-Identifier: Apache-2.0
 * listing.h - what of a folder a build wants to see. */
#ifndef SWARM_CLI_BUILDKIT_LISTING_H
#define SWARM_CLI_BUILDKIT_LISTING_H

#include "cli/base/mem.h"
#include "common/base/err.h"
#include "common/rules/ignore.h"

/**
 * listing_make() - paths below @root: a folder before what it holds, neighbours by bytes
 * @wanted: paths with wildcards; empty: all. What a link among them leads to is wanted, too, with
 *          @root in the place of "/"
 * @ignore: left out; may be NULL
 * @out:    must be empty
 *
 * Return: 0; -errno.
 */
int listing_make(const char *root, const struct strv *wanted, const struct sw_ignore *ignore,
                 struct strv *out, struct sw_err *err);

#endif

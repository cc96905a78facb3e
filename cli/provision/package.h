/* SPDX-License-Identifier: Apache-2.0
 * package.h - choose among package files by their names, swarmd_VERSION_ARCH.deb. Pure.
 *
 * The names are only used for choosing. The machine that installs a file checks its contents. */
#ifndef SWARM_CLI_PROVISION_PACKAGE_H
#define SWARM_CLI_PROVISION_PACKAGE_H

#include "cli/base/mem.h"

struct package_name {
    char version[96];
    char arch[16];
};

/** package_name_parse() - Return: false if the last component of @path has another form. */
bool package_name_parse(const char *path, struct package_name *out);

/** package_has_program() - whether a package of version @package contains programs of version
 * @program. A package from a tree with uncommitted changes has a timestamp appended. */
bool package_has_program(const char *package, const char *program);

/** package_choose() - the newest package for @arch among @paths; the first one of equal versions.
 * @program: the version that its programs must have; NULL for any
 * Return: borrowed from @paths; NULL if there is none. */
const char *package_choose(const struct strv *paths, const char *arch, const char *program);

#endif

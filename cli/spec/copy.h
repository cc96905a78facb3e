/* SPDX-License-Identifier: Apache-2.0
 * copy.h - what "cp" makes of two paths. Pure.
 *
 * An archive's entries begin with the last part of the path that was asked for: "etc", "etc/passwd"
 * for /etc, "." and "./passwd" for "/etc/.". It is unpacked in a folder; what is to have another name
 * there is renamed on the way. Source: the rules of "docker cp", moby/go-archive copy.go. */
#ifndef SWARM_CLI_SPEC_COPY_H
#define SWARM_CLI_SPEC_COPY_H

#include "cli/base/mem.h"
#include "common/base/err.h"

/** copy_split() - "web:/etc" -> "web" and "/etc"; "./a:b" and "/a:b" are files here.
 * @container: returned; "" for a file here. Return: the path, within @s. */
const char *copy_split(const char *s, char **container);
/** copy_cut() - the folder of @path and its last part, "." for "x/." and "/" for "/". Returned. */
void copy_cut(const char *path, char **folder, char **last);
/** copy_clean() - @path without detours, but with the "/" or "/." it ends in, which mean something.
 * @folder: what a relative one is relative to. Returned. */
char *copy_clean(const char *folder, const char *path);

struct copy_end {
    const char *path;
    bool exists, is_folder;
};
struct copy_plan {
    char *folder; /* unpack there */
    char *from;   /* the entries' first part, NULL: names stay */
    char *to;     /* is this instead */
};

/** copy_plan() - @named: how the archive calls @from when not by its last part; NULL. */
int copy_plan(const struct copy_end *from, const char *named, const struct copy_end *to,
              struct copy_plan *out, struct sw_err *err);
void copy_plan_fini(struct copy_plan *p);
/** copy_name() - an entry's name, as planned. Returned. */
char *copy_name(const struct copy_plan *p, const char *name);

#endif

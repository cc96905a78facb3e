/* SPDX-License-Identifier: Apache-2.0
 * address.h - remote sources of ADD and remote build contexts: URLs and git repositories. No
 * I/O. */
#ifndef SWARM_COMMON_DOCKERFILE_ADDRESS_H
#define SWARM_COMMON_DOCKERFILE_ADDRESS_H

#include "common/base/err.h"

enum address_kind {
    ADDRESS_NONE,       /* a local path */
    ADDRESS_FILE,       /* a file on a web server */
    ADDRESS_REPOSITORY, /* a git repository */
};

/** address_kind() - classify a source. "https://host/a.git", "git@host:a", "ssh://..." and
 * "git://..." are repositories; other http(s) URLs are files. */
enum address_kind address_kind(const char *word);

struct address {
    enum address_kind kind;
    char *url;
    char *name;         /* file name, for ADDRESS_FILE */
    char *ref, *folder; /* for a repository, from "#ref:folder"; "" if absent */
};
/** address_parse() - release @out with address_fini(). */
void address_parse(const char *word, struct address *out);
void address_fini(struct address *a);

#endif

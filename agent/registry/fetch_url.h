/* SPDX-License-Identifier: Apache-2.0
 * fetch_url.h - files from a web server or a git repository into a folder, for builds. */
#ifndef SWARM_AGENT_REGISTRY_FETCH_URL_H
#define SWARM_AGENT_REGISTRY_FETCH_URL_H

#include "agent/registry/registry.h"

#define FETCH_URL_MS   1800000 /* at most */
#define FETCH_URL_FILE "file"

struct registry_fetch_url { /* all copied */
    const char *address;    /* "https://host/a.tgz"; of a repository without its "#ref:folder" */
    const char *ref; /* branch, tag or commit; "": its main branch. NULL: it is no repository */
    const char *dir; /* exists, and is empty */
};

/**
 * registry_fetch_url() - in @dir are then: the one file, named FETCH_URL_FILE, with the time that the server
 * gives it; or the repository with its ".git", all nobody's
 *
 * The answer: {"digest": "sha256:..", "type": media type}, or {"commit": ..}. Return: 0; -ENOMEM.
 */
int registry_fetch_url(struct registry_query **out, const struct registry_settings *s,
                       struct uv_loop_s *loop, const struct registry_fetch_url *what,
                       registry_answer *done, void *arg, struct sw_err *err);

#endif

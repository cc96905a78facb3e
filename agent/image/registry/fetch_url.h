/* SPDX-License-Identifier: Apache-2.0
 * fetch_url.h - download a file or clone a git repository into a directory, for builds. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_FETCH_URL_H
#define SWARM_AGENT_IMAGE_REGISTRY_FETCH_URL_H

#include "agent/image/registry/registry.h"

#define FETCH_URL_MS   1800000 /* deadline for the whole download */
#define FETCH_URL_FILE "file"

struct registry_fetch_url { /* all copied */
    const char *address;    /* "https://host/a.tgz"; for a repository, without "#ref:folder" */
    const char *ref; /* branch, tag or commit; "": the default branch; NULL: not a repository */
    const char *dir; /* must exist and be empty */
};

/** registry_fetch_url() - start a download
 *
 * A file is saved in @what->dir as FETCH_URL_FILE, with the server's Last-Modified time, and the
 * answer is {"digest": "sha256:..", "type": media type}. A repository is checked out there with
 * its ".git", owned by the user nobody, and the answer is {"commit": ..}.
 *
 * Return: 0; SW_E_INVALID; a negative errno. */
[[nodiscard]] int registry_fetch_url(struct registry_query **out, const struct registry_settings *s,
                                     struct uv_loop_s *loop, const struct registry_fetch_url *what,
                                     registry_answer *done, void *arg, struct sw_err *err);

/**
 * registry_stream_url() - download a file and write it to a pipe
 * @address: copied
 * @pipe_fd: owned, even on failure, and closed after @done has run; may be non-blocking
 *
 * Return: 0; SW_E_INVALID; a negative errno.
 */
[[nodiscard]] int registry_stream_url(struct registry_query **out,
                                      const struct registry_settings *s, struct uv_loop_s *loop,
                                      const char *address, int pipe_fd, registry_answer *done,
                                      void *arg, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * post.h - one HTTP POST to a web server, made by swarm-registry. It is used for alerts.
 *
 * The URL is a secret, so no error contains a part of it or of the response. Redirects are not
 * followed. The node's proxy settings apply, and so do the certificates in certs.d/HOST:PORT. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_POST_H
#define SWARM_AGENT_IMAGE_REGISTRY_POST_H

#include "agent/image/registry/registry.h"

struct registry_post { /* all copied */
    const char *url;
    char *const *headers; /* "Name: value" */
    size_t n_headers;
    const char *body; /* if it is empty, the method is GET */
};

/** registry_post() - the answer has the response's "status", whatever it is, and "retry_after" in
 * seconds. @out is for registry_ask_cancel(). Return: 0; -errno. */
[[nodiscard]] int registry_post(struct registry_query **out, const struct registry_settings *s,
                                struct uv_loop_s *loop, const struct registry_post *what,
                                registry_answer *done, void *arg, struct sw_err *err);

#endif

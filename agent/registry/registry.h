/* SPDX-License-Identifier: Apache-2.0
 * registry.h - images from and to registries, for the rest of swarmd.
 *
 * swarm-registry speaks to them (protocol.h); it runs only while there is work. */
#ifndef SWARM_AGENT_REGISTRY_REGISTRY_H
#define SWARM_AGENT_REGISTRY_REGISTRY_H

#include <jansson.h>

#include "agent/image/remote.h"

struct uv_loop_s;

/* Of the node; borrowed by all who use it. */
struct registry_settings {
    const char *program;        /* swarm-registry */
    const char *config_dir;     /* Docker's: daemon.json, certs.d/ */
    const char *const *mirrors; /* "https://mirror.example", of docker.io */
    size_t n_mirrors;
    const char *const *insecure; /* "registry.example:5000", "10.0.0.0/8" */
    size_t n_insecure;
};

/**
 * registry_remote() - the registry that an image's name belongs to
 * @auth: X-Registry-Auth as clients send it: base64 of JSON. NULL, "": nobody in particular
 * @out:  for image_pull() and the like, which free it
 *
 * Return: 0; SW_E_INVALID for an @auth that is none; -ENOMEM.
 */
int registry_remote(struct image_remote *out, const struct registry_settings *s,
                    const struct image_ref *ref, const char *auth, struct sw_err *err);

/** registry_auth_of() - the login for an image's registry. @config: X-Registry-Config as clients send
 * it with a build: base64 of JSON, {"host": login}. Return: as X-Registry-Auth, sw_free(); NULL:
 * there is none. */
char *registry_auth_of(const char *config, const char *reference);

struct registry_fetch {
    const char *reference; /* copied */
    const char *auth;      /* X-Registry-Auth, as above; copied */
    /** done() - once, never inside the call; @err has a code of 0 when it is here. */
    void (*done)(void *arg, const struct sw_err *err);
    void (*moves)(void *arg); /* some of it has come, or is unpacked; may be NULL */
    void *arg;
};
/** registry_fetch() - pull for ourselves. Return: 0; < 0: done() is not called. */
int registry_fetch(const struct registry_settings *s, struct image_store *images,
                   const struct registry_fetch *what, struct sw_err *err);

struct registry_query; /* one question, opaque */
/** registry_answer() - once, on the loop, unless canceled. @answer: borrowed, NULL with @err. */
typedef void registry_answer(void *arg, const json_t *answer, const struct sw_err *err);
void registry_ask_cancel(struct registry_query *a);

#define REGISTRY_LOGIN_MS    30000
#define REGISTRY_DESCRIBE_MS 8000 /* somebody waits, and may do without */

/** registry_login() - does a registry take these credentials? @auth: JSON as of POST /auth. The
 * answer's "identity" is a token to use instead, or "". */
int registry_login(struct registry_query **out, const struct registry_settings *s,
                   struct uv_loop_s *loop, const char *auth, registry_answer *done, void *arg,
                   struct sw_err *err);
/** registry_describe() - what an image's name stands for; answered as GET /distribution is. @auth:
 * as above. @out: may be NULL. */
int registry_describe(struct registry_query **out, const struct registry_settings *s,
                      struct uv_loop_s *loop, const struct image_ref *ref, const char *auth,
                      registry_answer *done, void *arg, struct sw_err *err);

/** registry_search() - images of @host ("docker.io") whose name has @term in it. @auth: as above. The
 * answer is an array of at most @limit objects: name, description, star_count, is_official,
 * is_automated; only the name is always there. */
int registry_search(struct registry_query **out, const struct registry_settings *s,
                    struct uv_loop_s *loop, const char *host, const char *term, unsigned limit,
                    const char *auth, registry_answer *done, void *arg, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * registry.h - swarmd's interface to image registries.
 *
 * The HTTP requests are made by swarm-registry (protocol.h), which runs only during an
 * operation. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_REGISTRY_H
#define SWARM_AGENT_IMAGE_REGISTRY_REGISTRY_H

#include <jansson.h>

#include "agent/image/remote.h"

struct uv_loop_s;

/* The node's settings; borrowed by every operation. */
struct registry_settings {
    const char *program;        /* swarm-registry */
    const char *config_dir;     /* Docker's: daemon.json, certs.d/ */
    const char *const *mirrors; /* mirrors of docker.io: "https://mirror.example" */
    size_t n_mirrors;
    const char *const *insecure; /* "registry.example:5000", "10.0.0.0/8" */
    size_t n_insecure;
    int64_t timeout_ms; /* how long a registry may take to respond; 0: REGISTRY_TIMEOUT_MS */
    bool plugins;       /* the repositories hold plugins, which have their own token scope */
    bool no_metadata;   /* the downloads of builds may not use the addresses of metadata.h */
};

/** registry_config_info() - the mirrors and insecure registries of @s and of daemon.json, as the
 * member RegistryConfig of GET /info. Reads one small file.
 * Return: a new object. */
json_t *registry_config_info(const struct registry_settings *s);

/**
 * registry_remote() - set up access to the registry of the image @ref
 * @out:  pass it to image_pull() or image_push(), which free it
 * @auth: the X-Registry-Auth header (base64-encoded JSON); anything else, or NULL, means anonymous
 *        access
 *
 * An operation fails with -EHOSTUNREACH if no connection to the registry can be established.
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int registry_remote(struct image_remote *out, const struct registry_settings *s,
                                  const struct image_ref *ref, const char *auth,
                                  struct sw_err *err);

/** registry_auth_of() - select the credentials for the image @reference from @config, a build's
 * X-Registry-Config header (base64 of {"host": credentials}).
 * Return: an X-Registry-Auth value for sw_free(); NULL if there is none. */
char *registry_auth_of(const char *config, const char *reference);

struct registry_fetch {
    const char *reference; /* copied */
    const char *auth;      /* X-Registry-Auth, as for registry_remote(); copied */
    /** done() - runs once, never from within the call. @err has code 0 on success. */
    void (*done)(void *arg, const struct sw_err *err);
    void (*moves)(void *arg); /* called when the pull makes progress; may be NULL */
    void *arg;
    bool automatic;       /* for a task rather than a user's build; see struct image */
    const char *platform; /* as in struct image_pull; may be NULL */
    char *unnamed_id;     /* likewise */
};
/** registry_fetch() - pull an image for a task or a build.
 * Return: 0; < 0, in which case done() does not run. */
[[nodiscard]] int registry_fetch(const struct registry_settings *s, struct image_store *images,
                                 const struct registry_fetch *what, struct sw_err *err);

struct registry_query; /* opaque */
/** registry_answer() - runs once, on the loop, unless the query is canceled. @answer is borrowed,
 * and valid only if @err is NULL. */
typedef void registry_answer(void *arg, const json_t *answer, const struct sw_err *err);
void registry_ask_cancel(struct registry_query *a);
/** registry_query_is_connected() - whether the registry or a mirror has accepted a connection for
 * the query @a, which must still be in progress. */
bool registry_query_is_connected(const struct registry_query *a);

#define REGISTRY_LOGIN_MS    30000
#define REGISTRY_DESCRIBE_MS 30000

/** registry_login() - check credentials with their registry. @auth is the JSON body of POST /auth.
 * The answer's "identity" is a token to store instead of the password, or "".
 * Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int registry_login(struct registry_query **out, const struct registry_settings *s,
                                 struct uv_loop_s *loop, const char *auth, registry_answer *done,
                                 void *arg, struct sw_err *err);
/** registry_describe() - resolve @ref to its digest and platforms. The answer has the format of GET
 * /distribution. @auth is as for registry_remote(); @out may be NULL.
 * @known: an object whose keys are digests, copied; or NULL. If it lacks the digest of @ref, the answer also has the
 *         image's VOLUMEs in "Volumes", unless they cannot be read. For an index, that takes two more requests.
 * Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int registry_describe(struct registry_query **out, const struct registry_settings *s,
                                    struct uv_loop_s *loop, const struct image_ref *ref,
                                    const char *auth, const json_t *known, registry_answer *done,
                                    void *arg, struct sw_err *err);

/** registry_search() - search the registry @host ("docker.io") for @term. @auth is as for
 * registry_remote(). The answer is an array of at most @limit objects with name, description,
 * star_count, is_official and is_automated, of which only name is always present.
 * Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int registry_search(struct registry_query **out, const struct registry_settings *s,
                                  struct uv_loop_s *loop, const char *host, const char *term,
                                  unsigned limit, const char *auth, registry_answer *done,
                                  void *arg, struct sw_err *err);

#endif

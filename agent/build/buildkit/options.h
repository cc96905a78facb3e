/* SPDX-License-Identifier: Apache-2.0
 * options.h - parse build options from the attributes of BuildKit's "dockerfile.v0" frontend and of
 * its exporters. No I/O.
 *
 * An option that would change the result but is not implemented is rejected by name. It is never
 * accepted and ignored. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_OPTIONS_H
#define SWARM_AGENT_BUILD_BUILDKIT_OPTIONS_H

#include "agent/build/build.h"
#include "swarm/v1/buildkit.pb-c.h"

/* Clients replace "host-gateway" with the address that the worker announces. The real address
 * depends on the container's network, which only agent/net knows, so the worker announces this
 * documentation address (RFC 5737) and options.c maps it back. */
#define OPTIONS_HOST_GATEWAY "192.0.2.254"

enum options_output {
    OPTIONS_IMAGE,   /* a tagged image in this node's store */
    OPTIONS_NOTHING, /* no exporter: the build only fills the cache */
    OPTIONS_FOLDER,  /* the image's files, sent to the client */
    OPTIONS_TAR,
};

struct options { /* strings are borrowed from the request messages */
    struct build_options build;
    const char *filename;   /* "Dockerfile" */
    const char *dockerfile; /* the client's name for the directory with the Dockerfile */
    bool has_dockerfile;    /* that directory exists even if the context is not a directory */
    const char *context;
    const char *archive;     /* session URL of the context tarball; NULL for a directory */
    bool streamed;           /* the context is supplied through solve_context() */
    struct sw_strs folders;  /* "NAME=DIRECTORY": named contexts that are local to the client */
    struct sw_strs sessions; /* "DIRECTORY=ID": directories served by another session */
    struct sw_strs warnings; /* about unknown attributes and cache sources that are not used */
    struct image_ref *tags;  /* build.tags */
    enum options_output output;
};

/** options_read() - parse the frontend attributes. @out must be zeroed, and needs options_fini()
 * even after a failure.
 * Return: 0; SW_E_UNSUPPORTED; SW_E_INVALID. */
[[nodiscard]] int options_read(struct options *out, const char *frontend,
                               Buildkit__Pair *const *attrs, size_t n, struct sw_err *err);
/** options_read_output() - parse the exporter and the cache options, after options_read().
 * Return: as options_read(). */
[[nodiscard]] int options_read_output(struct options *out, const Buildkit__SolveRequest *req,
                                      struct sw_err *err);
void options_fini(struct options *o);

/** options_session() - ID of the session that serves @folder; NULL for the build's own session. */
const char *options_session(const struct options *o, const char *folder);
/** options_folder() - the client's directory for the named @context, or NULL. */
const char *options_folder(const struct options *o, const char *context);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * build.h - what the files of "build" share. */
#ifndef SWARM_CLI_CMD_BUILDER_BUILD_H
#define SWARM_CLI_CMD_BUILDER_BUILD_H

#include "cli/cmd/command.h"

#define BUILD_MORE                                                                                 \
    "The context is sent whole, to the classic builder. With an option that only BuildKit\n"       \
    "has, with DOCKER_BUILDKIT=1 and as \"buildx build\", only the files travel that are\nneeded " \
    "and have changed."
#define BUILD_NO_BAKE "\"compose build\" builds the images of a compose file"

extern const struct option build_options[];
/** build_run() - by one of the two protocols below, as BUILD_MORE says. */
int build_run(struct cli *cli, const struct args *args, struct sw_err *err);
int build_run_classic(struct cli *cli, const struct args *args, struct sw_err *err);
int build_run_session(struct cli *cli, const struct args *args, struct sw_err *err);
/** build_session() - the same with the Dockerfile as a text; NULL: as the options say. */
int build_session(struct cli *cli, const struct args *args, const char *dockerfile,
                  struct sw_err *err);
/** build_refuse() - options that the protocol does not do. Return: 0; SW_E_UNSUPPORTED, by name. */
int build_refuse(const struct args *args, bool session, struct sw_err *err);
/** build_variables() - --build-arg and the proxies of config.json as "NAME=value". @out: appended. */
void build_variables(const struct cli *cli, const struct args *args, struct strv *out);

/** context_is_archive() - by its first 512 bytes. */
bool context_is_archive(const struct sw_buf *b);
/** context_read_some() - from @fd until @out has @max bytes or all. Return: 0; -errno. */
int context_read_some(int fd, size_t max, struct sw_buf *out);

/* What is sent: a folder without what its .dockerignore leaves out, or an archive as it comes. */
struct context; /* opaque */

/**
 * context_open() - @where: a folder, or "-": an archive or a Dockerfile from standard input
 * @file: the Dockerfile: "": that of the folder; one that lies elsewhere, and "-", goes along
 */
int context_open(struct context **out, const char *where, const char *file, struct sw_err *err);
/** context_file() - the Dockerfile's place in it. Borrowed. */
const char *context_file(const struct context *x);
/** context_failed() - why context_read() broke off; NULL: it did not. */
const struct sw_err *context_failed(const struct context *x);
/** context_read() - as client_stream.on_upload. */
ssize_t context_read(struct context *x, char *out, size_t room);
uint64_t context_size(const struct context *x); /* bytes until now */
void context_close(struct context *x);
SW_DEFINE_CLEANUP(context_close, struct context *);

#endif

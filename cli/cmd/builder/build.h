/* SPDX-License-Identifier: Apache-2.0
 * build.h - declarations shared by the files of "build": protocol selection and the build
 * context. */
#ifndef SWARM_CLI_CMD_BUILDER_BUILD_H
#define SWARM_CLI_CMD_BUILDER_BUILD_H

#include "cli/cmd/command.h"

#define BUILD_MORE                                                                                 \
    "By default, the whole context is sent to the classic builder. BuildKit is used with\n"        \
    "DOCKER_BUILDKIT=1, with \"buildx build\" and with any option that requires it. It\n"          \
    "transfers only the files that are needed and have changed."
#define BUILD_NO_BAKE "\"compose build\" builds the images of a compose file"

extern const struct option build_options[];
/** build_run() - build with the classic builder or with BuildKit, as BUILD_MORE describes. */
[[nodiscard]] int build_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int build_run_classic(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int build_run_session(struct cli *cli, const struct args *args, struct sw_err *err);
/** build_session() - build with BuildKit. @dockerfile: the text of an inline Dockerfile, or NULL to
 * read the file that the options name. */
[[nodiscard]] int build_session(struct cli *cli, const struct args *args, const char *dockerfile,
                                struct sw_err *err);
/** build_refuse() - reject options that the protocol (@session: BuildKit) does not support.
 * Return: 0; SW_E_UNSUPPORTED with a message that names the option. */
[[nodiscard]] int build_refuse(const struct args *args, bool session, struct sw_err *err);
/** build_is_classic() - whether DOCKER_BUILDKIT asks for the classic builder's behavior. */
bool build_is_classic(void);
/** build_limits() - put the CPU, cgroup and swap options into the object @out as strings, named as
 * BuildKit's attributes if @session is set and otherwise as the parameters of POST /build.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int build_limits(const struct args *args, bool session, json_t *out,
                               struct sw_err *err);
/** build_ulimits() - append {Name, Soft, Hard} of each --ulimit to the array @out.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int build_ulimits(const struct args *args, json_t *out, struct sw_err *err);
/** build_cache_sources() - append the images of --cache-from to @out, and print a warning for each
 * source of another type. */
void build_cache_sources(const struct args *args, struct strv *out);
/** build_variables() - append the build arguments to @out as "NAME=value": those of --build-arg,
 * then the proxy variables from config.json. */
void build_variables(const struct cli *cli, const struct args *args, struct strv *out);

/** context_read_some() - read from @fd until EOF or until @out has @max bytes. Return: 0;
 * -errno. */
[[nodiscard]] int context_read_some(int fd, size_t max, struct sw_buf *out);

/* A build context as a tar stream for the classic builder: a directory filtered by its
 * .dockerignore, or an archive that is passed through from standard input. */
struct context; /* opaque */

/**
 * context_open() - prepare a build context
 * @out:   returned; release with context_close()
 * @where: a directory, or "-" for an archive or a Dockerfile on standard input
 * @file:  the value of --file; "" for the default. A Dockerfile outside the directory, or on
 *         standard input ("-"), is added to the archive.
 */
[[nodiscard]] int context_open(struct context **out, const char *where, const char *file,
                               struct sw_err *err);
/** context_file() - the path of the Dockerfile inside the archive. Borrowed. */
const char *context_file(const struct context *x);
/** context_failed() - the error that aborted context_read(), or NULL. */
const struct sw_err *context_failed(const struct context *x);
/** context_read() - produce the next bytes of the archive; see client_stream.on_upload. */
[[nodiscard]] ssize_t context_read(struct context *x, char *out, size_t room);
uint64_t context_size(const struct context *x); /* bytes produced so far */
void context_close(struct context *x);
SW_DEFINE_CLEANUP(context_close, struct context *);

#endif

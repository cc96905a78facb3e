/* SPDX-License-Identifier: Apache-2.0
 * build_session.h - the options of "build" as an order for BuildKit, and what must live while it builds. */
#ifndef SWARM_CLI_CMD_BUILDER_BUILD_SESSION_H
#define SWARM_CLI_CMD_BUILDER_BUILD_SESSION_H

#include "cli/buildkit/solve.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/pack.h"

/** build_fields() - "id=a,src=b" as an object. @known: the keys it may have, ends with NULL.
 * @out: added to. Return: 0; SW_E_INVALID. */
int build_fields(const char *text, const char *const *known, json_t *out, struct sw_err *err);
/** build_sources() - context, Dockerfile and --build-context. @dockerfile: as for build_session(). */
int build_sources(struct solve_request *o, const struct args *args, const char *dockerfile,
                  struct sw_err *err);

/* SSH agents that were started for keys in files; {0}: none. */
struct build_agents {
    char *dir; /* of their sockets */
    pid_t pids[8];
    size_t n;
};
/** build_secrets() - --secret and --ssh. @agents: build_agents_fini(), also after a failure. */
int build_secrets(struct solve_request *o, const struct args *args, struct build_agents *agents,
                  struct sw_err *err);
void build_agents_fini(struct build_agents *agents);

/* Where the result goes; {0} at first. Nothing is made there before its first byte has come. */
struct build_output {
    bool push;
    struct copy_plan dest; /* its folder: also a file, or "-" */
    struct unpack *unpack;
    FILE *file;
};
/** build_output_open() - --output, --tag and --push. @out: build_output_fini(), also after a failure. */
int build_output_open(struct build_output *out, struct solve_request *o, const struct args *args,
                      struct sw_err *err);
/** build_output_end() - all has come. Return: 0; -errno; SW_E_PROTOCOL. */
int build_output_end(struct build_output *out, struct sw_err *err);
void build_output_fini(struct build_output *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * build_session.h - convert the options of "build" into a BuildKit request, and hold the resources
 * that the build needs while it runs. */
#ifndef SWARM_CLI_CMD_BUILDER_BUILD_SESSION_H
#define SWARM_CLI_CMD_BUILDER_BUILD_SESSION_H

#include "cli/buildkit/solve.h"
#include "cli/client/process.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/output_file.h"
#include "cli/cmd/pack.h"

/** build_fields() - parse "id=a,src=b" and add the fields to the object @out. @known is the
 * NULL-terminated list of valid keys. Return: 0; SW_E_INVALID. */
[[nodiscard]] int build_fields(const char *text, const char *const *known, json_t *out,
                               struct sw_err *err);
/** build_sources() - set the context, the Dockerfile and the named contexts (--build-context) of
 * @o. @dockerfile is as for build_session(). */
[[nodiscard]] int build_sources(struct solve_request *o, const struct args *args,
                                const char *dockerfile, struct sw_err *err);

/* The ssh-agent processes that were started for key files. Initialize with {0}. */
struct build_agents {
    char *dir; /* temporary directory with their sockets */
    struct process processes[8];
    size_t n;
};
/** build_secrets() - apply --secret and --ssh. Call build_agents_fini() even after a failure. */
[[nodiscard]] int build_secrets(struct solve_request *o, const struct args *args,
                                struct build_agents *agents, struct sw_err *err);
void build_agents_fini(struct build_agents *agents);

/* The destination of the result. Initialize with {0}. No file or directory is created until the
 * first byte arrives, so a failed build leaves nothing behind. */
struct build_output {
    bool push;
    struct copy_plan dest; /* dest.folder may also be a file, or "-" for stdout */
    struct unpack *unpack;
    struct output_file file;
};
/** build_output_open() - apply --output, --tag and --push. Call build_output_fini() even after a
 * failure. */
[[nodiscard]] int build_output_open(struct build_output *out, struct solve_request *o,
                                    const struct args *args, struct sw_err *err);
/** build_output_end() - finish writing the output. Return: 0; -errno; SW_E_PROTOCOL. */
[[nodiscard]] int build_output_end(struct build_output *out, struct sw_err *err);
void build_output_fini(struct build_output *out);

/* A request, and the resources that it uses. Initialize with {0}, and do not move it. */
struct build_job {
    struct solve_request request;
    struct build_agents agents;
    struct build_output output;
};
/** build_job_open() - convert @args. @dockerfile is as for build_session(). Call build_job_fini() even
 * after a failure. */
[[nodiscard]] int build_job_open(struct build_job *job, struct cli *cli, const struct args *args,
                                 const char *dockerfile, struct sw_err *err);
void build_job_fini(struct build_job *job); /* it is {0} afterwards */

#endif

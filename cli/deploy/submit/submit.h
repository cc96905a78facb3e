/* SPDX-License-Identifier: Apache-2.0
 * submit.h - the stages "upload" and "submit", which change the cluster. */
#ifndef SWARM_CLI_DEPLOY_SUBMIT_SUBMIT_H
#define SWARM_CLI_DEPLOY_SUBMIT_SUBMIT_H

#include "cli/deploy/check/preview.h"
#include "cli/deploy/read/origin.h"

struct deploy_submitted { /* {0}: nothing was accepted */
    json_t *response;     /* the leader's plan */
    bool starts_no_task;  /* it only repeats a revision that worked */
};

/* The functions return 0; an exit status after they have printed why; an error of the client. */

/** upload_files() - create the secrets of files->parts, send the chunks that the cluster lacks, and let the nodes replace
 * the data that the user has named. The leader removes what nothing needs.
 * Return: also -EAGAIN if a file changes meanwhile. */
[[nodiscard]] int upload_files(const struct deploy_cluster *cluster,
                               const struct deploy_files *files, struct sw_err *err);
/** submit_to_leader() - call upload_files(), send the request, and print what the leader creates.
 * @out: zero; release with submitted_fini(). */
[[nodiscard]] int submit_to_leader(const struct deploy_request *r,
                                   const struct deploy_preview *preview,
                                   const struct deploy_origin *origin, struct deploy_submitted *out,
                                   struct sw_err *err);
void submitted_fini(struct deploy_submitted *s);
/** submit_each_object() - without the leader: send one request for each object, and wait as the options say. */
[[nodiscard]] int submit_each_object(const struct deploy_plan *p, struct deploy_images *images,
                                     struct sw_err *err);

#endif

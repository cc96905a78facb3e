/* SPDX-License-Identifier: Apache-2.0
 * request.h - a deploy as one request to the leader (manager/api/stack/README.md).
 *
 * It is sent twice: as a dry run before the build, and then with the images that were built. Both have
 * the Base that was read first, so the leader refuses them once another deploy has come in between. */
#ifndef SWARM_CLI_DEPLOY_SUBMIT_REQUEST_H
#define SWARM_CLI_DEPLOY_SUBMIT_REQUEST_H

#include "cli/deploy/build/images.h"
#include "cli/deploy/data/import.h"
#include "cli/deploy/plan/plan.h"

struct deploy_request { /* all borrowed */
    const struct deploy_plan *plan;
    struct deploy_images *images;
    const struct deploy_files *files;
    const struct deploy_imports *imports;
    const json_t *volume_sizes; /* of replicate_measure(); or NULL */
    const char *ties;           /* of survival_note_ties(); or NULL */
};

struct request_body {
    json_t *json;
    json_t *content; /* digest -> the base64 of a secret or config that @json names by it */
};

/** request_make() - @out: zero; release with request_body_fini() also after a failure.
 * Return: 0; SW_E_INVALID if it is too large. */
[[nodiscard]] int request_make(const struct deploy_request *r, bool is_dry,
                               struct request_body *out, struct sw_err *err);
void request_body_fini(struct request_body *b);
/** request_take_refusals() - add those of the leader's @response. */
void request_take_refusals(const struct deploy_cluster *cluster, const json_t *response);

#endif

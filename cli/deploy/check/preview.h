/* SPDX-License-Identifier: Apache-2.0
 * preview.h - the stage "check", by the leader: a dry run of the request. */
#ifndef SWARM_CLI_DEPLOY_CHECK_PREVIEW_H
#define SWARM_CLI_DEPLOY_CHECK_PREVIEW_H

#include "cli/deploy/submit/request.h"

struct deploy_preview { /* {0} is empty, as without a leader */
    json_t *objects;    /* kind -> name -> element of the response's "Objects" */
};

/** preview_read() - have the leader check @r, and add to the refusals. @out: replaced; release with preview_fini().
 * Return: 0; an error of the client. */
[[nodiscard]] int preview_read(const struct deploy_request *r, struct deploy_preview *out,
                               struct sw_err *err);
void preview_fini(struct deploy_preview *p);

/** preview_kind() - name -> the object of @kind. Borrowed; NULL if there is none. */
json_t *preview_kind(const struct deploy_preview *p, const char *kind);
/** preview_object() - one of those. Borrowed; NULL if there is none. */
const json_t *preview_object(const struct deploy_preview *p, const char *kind, const char *name);

#endif

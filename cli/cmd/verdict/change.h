/* SPDX-License-Identifier: Apache-2.0
 * change.h - whether a service still has the change that a command has requested. Pure.
 *
 * The specification in the API lacks the digest of a local image, so it can be equal before and after
 * a rollback or a rebuild. The update status and the history decide where they can. */
#ifndef SWARM_CLI_CMD_VERDICT_CHANGE_H
#define SWARM_CLI_CMD_VERDICT_CHANGE_H

#include "cli/base/js.h"
#include "cli/cmd/verdict/finding.h"

struct change {     /* set the first two members and zero the others; release with change_fini() */
    json_t *before; /* owned; the service before the request, NULL if that has created it */
    bool is_rollback;  /* the request is one */
    json_t *after;     /* owned; the service as it was first seen after the request */
    int64_t version;   /* its number in the history; 0: unknown */
    bool own_rollback; /* the rollback in its status restores what was requested */
};

/**
 * change_judge() - examine @service, as read after the request
 * @last: the last entry of its history, or NULL. For the first call it must be read before @service.
 *
 * Both are borrowed. Return: FINDING_READY if the rest depends on the tasks.
 */
enum finding_state change_judge(struct change *c, json_t *service, const json_t *last,
                                struct finding *out);
/** change_is_empty() - true if the request has left the specification as it was, and begun no update. */
bool change_is_empty(const struct change *c);
void change_fini(struct change *c);

#endif

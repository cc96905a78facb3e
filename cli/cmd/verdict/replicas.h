/* SPDX-License-Identifier: Apache-2.0
 * replicas.h - whether the tasks of a service are as its specification asks. Pure.
 *
 * common/rules/service/verdict.h decides. The leader runs it, and replicas_accept() takes the result. For
 * dockerd, replicas_judge() runs it on the lists of Docker's API. Only failures during the
 * wait end it, because the command may have removed the cause of earlier ones. */
#ifndef SWARM_CLI_CMD_VERDICT_REPLICAS_H
#define SWARM_CLI_CMD_VERDICT_REPLICAS_H

#include "cli/base/js.h"
#include "cli/cmd/verdict/finding.h"
#include "common/rules/service/verdict.h"

struct replicas { /* initialize with zeros, and release with replicas_fini() */
    /* A task that explains why the service is not ready, or NULL; owned. */
    json_t *suspect;
    bool is_waiting;   /* a task should run, and does not yet */
    int64_t settle_ns; /* how long the leader wants a result to be seen */
    /* private */
    json_t *tasks;    /* task ID -> what the last call knew of it */
    json_t *failures; /* replica -> the number of its failures since the first call */
    json_t *earlier;  /* replica -> the number of its failures shortly before that */
    bool suspect_has_failed;
    int64_t failed_ns;
    int64_t version; /* of the service in the leader's last verdict; 0 without one */
};

struct replicas_input { /* all borrowed */
    const json_t *service;
    const char *since;   /* when the wait began, as a time of the API; or NULL */
    bool until_complete; /* a service that runs once must have completed */
    json_t *slots;       /* unless NULL, only these replicas are examined, and no update */
    /* The rest is only for replicas_judge(). */
    const json_t *current;  /* its tasks with the current specification */
    const json_t *outdated; /* its other tasks */
    const json_t *nodes;    /* node ID -> node */
    int64_t now_ns;         /* monotonic */
};

/** replicas_accept() - @verdict is a borrowed response of the leader, on a service or a drain. */
enum finding_state replicas_accept(struct replicas *r, const json_t *verdict, int64_t now_ns,
                                   struct finding *out);
/** replicas_match() - false if the last result is for another version of @service. */
bool replicas_match(const struct replicas *r, const json_t *service);
enum finding_state replicas_judge(struct replicas *r, const struct replicas_input *in,
                                  struct finding *out);
/** replicas_count() - the verdict on @in->current alone, without uptimes and earlier failures. The key of
 * a task is its index plus 1. Return: release with sw_verdict_fini(). */
struct sw_verdict replicas_count(const struct replicas_input *in);
void replicas_fini(struct replicas *r);

#endif

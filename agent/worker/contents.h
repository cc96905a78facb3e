/* SPDX-License-Identifier: Apache-2.0
 * contents.h - what the secrets and configs of one task hold.
 *
 * They are asked for one after the other when the task's container is made or is to get new ones,
 * held in locked memory and released with the files in place: nothing else on a node keeps them.
 * While no manager answers it is tried again; the owner ends that when the task is to stop.
 *
 *   ASKING --answer--> the next one ... --last--> READY
 *     |  ^--- no manager answers: a moment later
 *     \--- refused, removed, a placeholder without value ---> FAILED */
#ifndef SWARM_AGENT_WORKER_CONTENTS_H
#define SWARM_AGENT_WORKER_CONTENTS_H

#include <stdbool.h>

#include "agent/sandbox/container.h"
#include "agent/worker/template.h"
#include "agent/worker/worker.h"

struct contents; /* opaque */

/** contents_wanted() - does the task use a secret or a config? */
bool contents_wanted(const Swarm__V1__AssignedTask *t);

struct contents_options {
    const struct worker_options *worker; /* borrowed: loop, ask_content() */
    const Swarm__V1__AssignedTask *task; /* copied */
    struct template_node node;           /* borrowed */
    /** done() - once, from a later turn, unless contents_free() came before. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

/** contents_new() - start asking. Return: 0; SW_E_INVALID: a target or owner; -ENOMEM. */
int contents_new(struct contents **out, const struct contents_options *o, struct sw_err *err);
/** contents_free() - wipe; also while it is asking. NULL is legal. */
void contents_free(struct contents *c);
/** contents_files() - after done() without an error; borrowed from @c. */
const struct container_file *contents_files(const struct contents *c, size_t *n);

#endif

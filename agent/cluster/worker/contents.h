/* SPDX-License-Identifier: Apache-2.0
 * contents.h - fetches the contents of a task's secrets and configs from the managers.
 *
 * They are requested one at a time when the task's container is created or its files are reloaded.
 * They are held in locked memory and released once the files are in place; swarmd keeps no other
 * copy.
 *
 * While no manager answers, the request is retried until the owner calls contents_free(). Fetching
 * fails if a manager refuses, if the secret or config has been removed, or if a template cannot be
 * expanded. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_CONTENTS_H
#define SWARM_AGENT_CLUSTER_WORKER_CONTENTS_H

#include <stdbool.h>

#include "agent/cluster/worker/template.h"
#include "agent/cluster/worker/worker.h"
#include "agent/sandbox/container.h"

struct contents; /* opaque */

/** contents_wanted() - whether the task uses a secret, a config or a project mount. The parts of a
 * project's archives are left to unit_project.c. */
bool contents_wanted(const Swarm__V1__AssignedTask *t);

struct contents_options {
    const struct worker_options *worker; /* borrowed: loop, ask_content() */
    const Swarm__V1__AssignedTask *task; /* copied */
    struct template_node node;           /* borrowed */
    uint64_t offset;                     /* see ContentRequest.offset */
    /** done() - called once, in a later loop iteration, but not after contents_free(). @err: code 0
     * on success. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

/** contents_new() - begin fetching. @out: returned; release with contents_free(). Return: 0;
 * SW_E_INVALID for a bad file target, UID or GID. */
[[nodiscard]] int contents_new(struct contents **out, const struct contents_options *o,
                               struct sw_err *err);
/** contents_free() - wipe the contents, or cancel fetching them. @c may be NULL. */
void contents_free(struct contents *c);
/** contents_files() - the files, after a successful done(). Borrowed from @c. */
const struct container_file *contents_files(const struct contents *c, size_t *n);

#endif

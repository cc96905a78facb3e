/* SPDX-License-Identifier: Apache-2.0
 * adopt.h - migrate images, volumes, networks, containers and services from dockerd to swarmd.
 *
 * How it works. Both daemons run on this machine; "there" is dockerd and "here" is swarmd. A
 * workload must never run in both, because the two copies would compete for the same ports and
 * write to the same files. Data that is still being written cannot be copied consistently either.
 * An object that is active in dockerd, or that depends on an active one, is therefore created as a
 * draft: a volume with a preliminary copy, a container that is not started, or a service without
 * tasks and ports.
 *
 *     absent --active there--> draft --stopped or removed there--> final (started if it ran)
 *         \---------------------not active there---------------------^
 *
 * Drafts are marked with labels, so the command keeps no state outside the two daemons. Each run
 * recreates the drafts. It never changes an object that is final or that already existed here. */
#ifndef SWARM_CLI_ADOPT_ADOPT_H
#define SWARM_CLI_ADOPT_ADOPT_H

#include "cli/client/client.h"

struct adopt; /* opaque */

struct adopt_options {           /* the pointers are borrowed until adopt_free() */
    struct client *there, *here; /* dockerd and swarmd */
    const struct strv *names;    /* objects, stacks and compose projects to adopt; empty: all */
    bool no_start;               /* leave containers and services that were running as drafts */
};

struct adopt_count {
    size_t final, drafts, failed;
    size_t active; /* containers and services that adopt_stop() would stop */
};

/**
 * adopt_plan() - inspect both daemons and decide what to do with each object; changes nothing
 * @out: returned; release with adopt_free()
 *
 * Return: 0; SW_E_NOT_FOUND if dockerd has nothing by one of the names; SW_E_INVALID if both
 * clients talk to the same daemon; otherwise as client_call().
 */
[[nodiscard]] int adopt_plan(struct adopt **out, const struct adopt_options *o, struct sw_err *err);
void adopt_free(struct adopt *a);
SW_DEFINE_CLEANUP(adopt_free, struct adopt *);

/** adopt_show() - print the plan as a table, followed by the notes for the user. */
void adopt_show(const struct adopt *a);
/** adopt_count() - count the planned steps or, after adopt_apply(), their results. */
struct adopt_count adopt_count(const struct adopt *a);
/** adopt_apply() - carry out the plan and print a line for each step. Call it only once. If a step
 * fails, the objects that depend on it fail too, and all others are still adopted. */
void adopt_apply(struct adopt *a);
/** adopt_stop() - stop the containers and services in dockerd that have a draft here, and wait
 * until they have exited. Nothing is removed.
 * Return: 0; -ETIMEDOUT; otherwise as client_call(). */
[[nodiscard]] int adopt_stop(struct adopt *a, struct sw_err *err);

#endif

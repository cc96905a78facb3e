/* SPDX-License-Identifier: Apache-2.0
 * adopt.h - take over what another daemon on this machine has.
 *
 * How it works. Nothing may run in both daemons: they would take each other's ports and write the
 * same files. And data that is still being written can't be copied for good. So whatever is at
 * work there, or needs something that is, becomes a draft here: a volume with a first copy, a
 * container that is not started, a service without tasks and ports.
 *
 *   absent --at work there--> draft --at rest or gone there--> final, started if it ran
 *      \-------------------at rest there------------------------^
 *
 * Drafts are known by their labels, so there is no state but the two daemons' own. Each run makes
 * drafts anew and never touches what is final, or was here before. */
#ifndef SWARM_CLI_ADOPT_ADOPT_H
#define SWARM_CLI_ADOPT_ADOPT_H

#include "cli/client/client.h"

struct adopt; /* opaque */

struct adopt_options { /* all borrowed, until adopt_free() */
    struct client *there, *here;
    const struct strv *names; /* of things, stacks and compose projects; empty: all */
    bool no_start;            /* containers and services that ran stay drafts */
};

struct adopt_count {
    size_t final, drafts, failed;
    size_t at_work; /* containers and services that adopt_stop() would stop */
};

/** adopt_plan() - look at both daemons; changes nothing. @out: returned, release with adopt_free().
 * Return: 0; SW_E_NOT_FOUND: a name; SW_E_INVALID: they are one daemon; as client_call(). */
int adopt_plan(struct adopt **out, const struct adopt_options *o, struct sw_err *err);
void adopt_free(struct adopt *a);
SW_DEFINE_CLEANUP(adopt_free, struct adopt *);

/** adopt_show() - print the plan as a table, and what people should know of it. */
void adopt_show(const struct adopt *a);
/** adopt_count() - of the plan; after adopt_apply(), of what was done. */
struct adopt_count adopt_count(const struct adopt *a);
/** adopt_apply() - once; prints a line for each step. One that fails takes only those with it that
 * need it. */
void adopt_apply(struct adopt *a);
/** adopt_stop() - stop there what has a draft here, and wait for its end. Nothing is removed.
 * Return: 0; -ETIMEDOUT; as client_call(). */
int adopt_stop(struct adopt *a, struct sw_err *err);

#endif

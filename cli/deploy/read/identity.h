/* SPDX-License-Identifier: Apache-2.0
 * identity.h - whether a deploy comes from the project that a stack knows. Pure.
 *
 * A project is a directory in a Git repository, or without Git a directory of one machine. The stack's "Inputs" have
 *
 *   "Project": {"Roots": [commit], "Remotes": [key], "Paths": [path], "Directories": [digest]}
 *
 * with the forms of cli/project/checkout.h. Each list has what its deploys have shown, newest last. Beside it,
 * "StackFile" is the name of the first file of the last "stack deploy", or "-" for standard input, also of a project. With that the
 * leader tells the stacks of one directory apart. Clusters store this format. */
#ifndef SWARM_CLI_DEPLOY_READ_IDENTITY_H
#define SWARM_CLI_DEPLOY_READ_IDENTITY_H

#include "cli/base/js.h"
#include "cli/project/checkout.h"

struct identity_facts { /* The members are borrowed. */
    const struct project_checkout *checkout;
    const char *directory; /* the digest of this machine and the project's directory */
    struct strv roots;     /* empty if the checkout is shallow, or Git was not asked */
    bool shares_commit; /* it has the commit of the last deploy, or HEAD is an ancestor of that */
    bool was_moved;     /* its directory has replaced the known ones in the repository */
};

enum identity : uint8_t {
    IDENTITY_SAME, /* or nothing says otherwise */
    /* These may be the same project. If the user confirms one, the stack knows both. */
    IDENTITY_OTHER_DIRECTORY, /* one of the two has no Git */
    IDENTITY_OTHER_REMOTE,
    IDENTITY_NESTED_PATH,
    /* These are not. If the user confirms one, it replaces the known project. */
    IDENTITY_OTHER_PATH,
    IDENTITY_OTHER_HISTORY,
};

/** identity_compare() - @known: the stored "Project", or NULL. */
enum identity identity_compare(const json_t *known, const struct identity_facts *f);
/** identity_replaces() - whether a deploy with this result ends what the stack knows of its project. */
bool identity_replaces(enum identity result);
/** identity_remember() - "Project" after a deploy with @f. Release with json_decref(). */
json_t *identity_remember(const json_t *known, const struct identity_facts *f);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * contexts.h - the stage "select", for builds: which files of their contexts leave this machine. */
#ifndef SWARM_CLI_DEPLOY_SELECT_CONTEXTS_H
#define SWARM_CLI_DEPLOY_SELECT_CONTEXTS_H

#include "cli/deploy/read/source.h"
#include "cli/deploy/select/choices.h"
#include "cli/deploy/select/questions.h"
#include "cli/project/build_inputs.h"
#include "cli/project/git.h"

struct deploy_context {
    struct build_context build; /* it borrows @dir */
    char *dir;                  /* as the paths of the project have it */
    const char *given;   /* as the build has it; they differ if a symbolic link leads there */
    size_t node;         /* its index in the graph of the builds */
    struct strv omitted; /* the untracked paths that are left out; absolute, below @dir */
    struct strv
        unasked; /* the undecided ones that the Dockerfile does not read; an ONBUILD might */
};

struct deploy_contexts { /* {0} is empty. It has only those on this machine. */
    struct deploy_context *v;
    size_t n;
    struct project_git git;
    struct questions open;
    struct strv filled; /* the uploads from which a build takes untracked files; absolute */
};

/** contexts_list() - find the contexts, and what Git tracks in them. Nothing is left out.
 * @out: zero; release with contexts_fini() also after a failure. Return: 0; as project_git_list(). */
[[nodiscard]] int contexts_list(const struct deploy_source *s, struct deploy_contexts *out,
                                struct sw_err *err);
/** contexts_select() - the same for a project, where @choices decide about the untracked paths that COPY would take
 * with a directory. A build that needs a missing upload is refused. */
[[nodiscard]] int contexts_select(const struct deploy_source *s,
                                  const struct deploy_choices *choices, struct deploy_contexts *out,
                                  struct sw_err *err);
void contexts_fini(struct deploy_contexts *all);

/** contexts_have() - whether @path is in one of them, or has one. */
bool contexts_have(const struct deploy_contexts *all, const char *path);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * plan.h - turn the relative bind mounts of a stack into project mounts. README.md has the rules. Pure. */
#ifndef SWARM_CLI_PROJECT_PLAN_H
#define SWARM_CLI_PROJECT_PLAN_H

#include "cli/base/js.h"
#include "cli/project/path.h"

#define PROJECT_MOUNTS "TaskTemplate.ContainerSpec.Mounts"

struct project_mount {
    json_t *spec;      /* borrowed: its service */
    json_t *mount;     /* borrowed: an element of PROJECT_MOUNTS in @spec */
    const char *place; /* borrowed: "file:line" */
    char *path;        /* its source on this machine */
};

struct project_plan { /* set the first six members, and zero the rest */
    const char *stack;
    const char *dir;      /* of the project */
    struct strv omitted;  /* owned: the deployed services that are not being deployed again */
    struct strv imported; /* owned: the paths that will have data before the first task */
    struct strv copied;   /* owned: likewise, from the volumes of another stack */
    struct strv
        uploads; /* owned: the untracked paths inside mounts that get their own; see project_read_git() */
    struct project_mount *mounts;
    size_t n_mounts;
    struct strv volumes;    /* the paths that have a named volume */
    struct strv writable;   /* the paths that may have local data */
    struct strv written;    /* the volumes that may have data in the cluster */
    struct strv files_only; /* the names of the volumes without data and without a writer */
    struct strv notes;      /* for the user */
};

/** project_plan_add() - add a bind mount to the plan. @m.path is owned. */
void project_plan_add(struct project_plan *p, struct project_mount m);

/**
 * project_plan_apply() - rewrite the mounts in their specifications
 * @deployed: name -> existing service of the stack
 * @copies:   the volumes of the cluster, as a list of {"Name", "NoData"}; may be NULL
 *
 * Afterwards p->mounts has the project mounts: nested ones are added, and kept bind mounts are removed.
 */
void project_plan_apply(struct project_plan *p, json_t *deployed, const json_t *copies);
void project_plan_fini(struct project_plan *p);

/** project_plan_mounts() - whether a mount is at or above @path. */
bool project_plan_mounts(const struct project_plan *p, const char *path);

/** project_target_below() - project_below() for the targets of two mounts. Release with sw_free(). */
char *project_target_below(const json_t *outer, const json_t *inner);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * check.h - refusals and warnings about data, before a service or a node is changed. README.md lists them. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_CHECK_H
#define SWARM_MANAGER_STORAGE_CHECK_CHECK_H

#include "common/base/map.h"
#include "common/base/strs.h"
#include "manager/storage/check/copy.h"
#include "manager/view/view.h"

/* A volume that the client will fill before it sends the deploy. Set the first member, and zero the rest. */
struct data_import {
    const char *volume; /* borrowed */
    char *refusal;      /* returned, sw_free(); if it is NULL, the members below are valid */
    const struct view_node *node; /* where the volume is to be */
    bool has_import;              /* it has files there, from an import that no task has used */
    bool is_unwritten;            /* it has files there, but only those of a project or an image */
};

/* What is known about a specification. {} is nothing; release it with data_facts_fini(). */
struct data_facts {
    Swarm__V1__ServiceSpec *declared; /* owned: from aliases_apply(), or NULL */
    bool knows_image;
    struct sw_strs image_volumes;
};

/** data_facts_fini() - free the members of @f. */
void data_facts_fini(struct data_facts *f);

/* Whether a removed stack was deployed from the same project as a request. */
enum data_project : uint8_t { DATA_PROJECT_UNKNOWN, DATA_PROJECT_SAME, DATA_PROJECT_OTHER };

/* A directory or file in a project's volume, for which a deploy is refused. Only its node knows whether tasks have written
 * there, or just elsewhere in the volume. Everything is borrowed for the call. */
struct data_subpath {
    const struct view_node *node;
    const char *volume, *subpath;
};

struct scheduler;

/* Specifications that are to be stored. Everything is borrowed. */
struct data_deploy {
    const struct view *view;
    /* Each has a container, but need not be valid. It updates the service that has its name, if any. */
    Swarm__V1__ServiceSpec *const *specs;
    size_t n_specs;
    const char *dropped; /* as in struct rename_file */
    bool prunes;         /* those services will be removed first */
    enum data_deploy_scope {
        DATA_DEPLOY_REQUEST, /* other services of the stack may be changed next */
        DATA_DEPLOY_WHOLE,   /* these are all of its services */
    } scope;
    struct data_import *imports; /* data_refuse() completes them */
    size_t n_imports;
    const struct sw_map
        *without_drbd;      /* the keys of nodes that imported data should avoid; may be NULL */
    struct data_copy *copy; /* likewise; may be NULL */
    struct scheduler *scheduler;    /* for choosing the nodes of both; may be NULL */
    const struct data_facts *facts; /* one for each of @specs; may be NULL */
    bool is_rollback;               /* @specs are from a revision */
    bool is_preview;                /* images that are unknown may be built first */
    /** project_of() - compare the project of the removed @stack with that of the deploy. May be NULL. */
    enum data_project (*project_of)(const void *arg, const char *stack);
    /** is_unwritten() - true if the client has learned from the node that no task has written to @subpath. May be NULL. */
    bool (*is_unwritten)(const void *arg, const char *volume, const char *subpath);
    /** ask_node() - tell the client that is_unwritten() could end a refusal. May be NULL. */
    void (*ask_node)(const void *arg, const struct data_subpath *s);
    const void *arg;
};

/** data_refuse() - append to @out[i] each reason against @d->specs[i]. A reason has the cause in its first line,
 * and the remedies in indented lines. README.md has the cost. */
void data_refuse(const struct data_deploy *d, struct sw_strs *out);

/* A change of either a service or a node. Everything is borrowed. */
struct data_change {
    const struct view *view;
    int64_t now_ns;

    const struct view_service *service; /* NULL if it is being created */
    const Swarm__V1__ServiceSpec *next; /* has a container, but need not be valid */
    bool rollback;
    const char *dropped; /* as in struct rename_file */
    bool prunes;         /* those services will be removed first */
    uint64_t deploy;     /* as in struct rename_file */

    const struct view_node *node;
    const Swarm__V1__NodeSpec *next_node; /* NULL: a removal */
};

struct data_answer {
    struct sw_strs warnings;
    bool evicts; /* the new constraints exclude the node of a task that has not ended */
};

/** data_check() - the warnings for @c, which is carried out. Release @out with data_answer_fini(). */
void data_check(const struct data_change *c, struct data_answer *out);
void data_answer_fini(struct data_answer *a);

#endif

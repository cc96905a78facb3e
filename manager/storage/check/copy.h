/* SPDX-License-Identifier: Apache-2.0
 * copy.h - the plan of "deploy --data-from": which volumes and secrets of one stack go to another. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_COPY_H
#define SWARM_MANAGER_STORAGE_CHECK_COPY_H

#include "common/base/strs.h"
#include "manager/view/view.h"

struct data_copy_volume {
    char *from, *to;
    const struct view_node *from_node, *to_node;
    Swarm__V1__Mount *mount; /* of the target, with the labels for a new volume */
    bool is_new;             /* @to_node lacks it, or has only an import that no task has used */
    bool is_replicated;      /* the target */
    bool replaces;           /* data of the target */
};

enum data_copy_declared { DATA_COPY_UNKNOWN, DATA_COPY_DECLARED, DATA_COPY_UNDECLARED };

struct data_copy {                   /* set the members down to @arg, and zero the rest */
    const char *source, *target;     /* the stacks; borrowed */
    const struct sw_strs *generated; /* the target's generated secrets; borrowed */
    bool is_filled;                  /* the data has been copied, so only the target is checked */
    /** image_has() - whether the image that the target's @service gets has the VOLUME @path. */
    enum data_copy_declared (*image_has)(void *arg, const char *service, const char *path);
    void *arg;

    struct sw_strs refusals;
    struct sw_strs omitted; /* a sentence for each volume, folder or secret that is not copied */
    struct data_copy_volume *volumes;
    size_t n_volumes;
    struct sw_strs from_volumes, to_volumes; /* pairs; also with @is_filled */
    struct sw_strs from_secrets, to_secrets; /* pairs */
    /* Pairs of a service of the target and a VOLUME of its image. The cluster must record these before the first task,
     * or that would not follow the copy. */
    struct sw_strs image_services, image_paths;
};

/** data_copy_fini() - free the results, which data_refuse() has filled in. */
void data_copy_fini(struct data_copy *c);

#endif

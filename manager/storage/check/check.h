/* SPDX-License-Identifier: Apache-2.0
 * check.h - the question before each change of a service or a node: does it delete, leave or share data?
 * README.md lists the answers. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_CHECK_H
#define SWARM_MANAGER_STORAGE_CHECK_CHECK_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/* A change of either a service or a node. Everything is borrowed. */
struct data_change {
    const struct view *view;
    int64_t now_ns;

    const struct view_service *service; /* NULL if it is being created */
    const Swarm__V1__ServiceSpec
        *next; /* has a container, but need not be valid; NULL: a removal */
    bool rollback;
    bool
        ends_tasks; /* a stop or a restart: all tasks end, although @next is the current specification */
    const char *dropped; /* as for rename_begin() */
    bool prunes;         /* those services will be removed first */

    const struct view_node *node;
    const Swarm__V1__NodeSpec *next_node; /* NULL: a removal */
};

struct data_answer {
    struct sw_strs warnings; /* each names the data and the way out */
    /* One of them, if a service that must wait for its data would start on a new, empty volume; or NULL. */
    const char *without_data;
    bool evicts; /* the new constraints exclude the node of a task that has not ended */
};

/** data_check() - answer for @c. Release @out with data_answer_fini(). README.md has the cost. */
void data_check(const struct data_change *c, struct data_answer *out);
void data_answer_fini(struct data_answer *a);

#endif

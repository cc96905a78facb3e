/* SPDX-License-Identifier: Apache-2.0
 * outlets.h - a model of a cluster with two nodes, and everything that presents its problems. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STATUS_PROBLEMS_OUTLETS_H
#define SWARM_TESTS_UNIT_MANAGER_STATUS_PROBLEMS_OUTLETS_H

#include <jansson.h>

#include "manager/status/problems/monitor.h"
#include "manager/status/visualizer/feed.h"
#include "tests/sim/model.h"

enum outlet {
    OUTLET_API = 1 << 0,
    OUTLET_STATUS = 1 << 1,
    OUTLET_DOCTOR = 1 << 2,
    OUTLET_METRIC = 1 << 3,
    OUTLET_VISUALIZER = 1 << 4,
    OUTLET_ALERT = 1 << 5, /* its begin has been posted, but not its end */
    OUTLET_ALL = (1 << 6) - 1,
};
/* Where a pending condition is shown. */
#define OUTLET_PENDING (OUTLET_DOCTOR | OUTLET_VISUALIZER)

struct world {
    struct model m;
    uint64_t nodes[2];
    struct problem_monitor *monitor;
    struct feed *feed;
    bool nodes_obey;   /* tasks start and stop at once; true at first */
    unsigned messages; /* that the webhook has received */
};

extern struct world world;

int outlets_setup(void **state);
int outlets_teardown(void **state);
/** outlets_pass() - let time pass, in steps of a second for the first and last minute. */
void outlets_pass(int64_t seconds);
/** outlets_new_leader() - the monitor and the alerts forget all that is not stored. */
void outlets_new_leader(void);
/** outlets_showing() - the bits of the outlets that show a problem of the kind @name. */
unsigned outlets_showing(const char *name);
/** outlets_detail() - its "Detail" in the API, pending or not; "" if there is none. Static. */
const char *outlets_detail(const char *name);

/** edit_node(), edit_cluster() - a copy to change until commit(). */
Swarm__V1__Node *edit_node(uint64_t key);
Swarm__V1__Cluster *edit_cluster(void);
void commit(void);

#endif

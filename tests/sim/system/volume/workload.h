/* SPDX-License-Identifier: Apache-2.0
 * workload.h - the services of the scenario --volumes, and an operator who changes them. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_WORKLOAD_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_WORKLOAD_H

#include "tests/sim/system/cluster.h"

enum data_service_id {
    DATA_DB,
    DATA_BACKUP,
    DATA_TWO_VOLUMES,
    DATA_APP,
    DATA_SIDECAR,
    DATA_REPLICAS,
    DATA_SHARDS,
    DATA_JOB,
    DATA_EXCLUSIVE,
    DATA_SERVICES
};

struct data_service {
    const char *name;
    const char *volumes[2]; /* the second may be NULL */
    const struct data_service *shares_with;
    bool is_job;
    bool read_only; /* it has no labels or constraints, and must see the data of @shares_with */
    bool scales;    /* it has up to three replicas */
    bool per_slot;  /* the name of its volume ends with the slot */
};

extern const struct data_service data_services[DATA_SERVICES];

/** data_service_object() - @d in the committed state, or NULL. */
const struct view_service *data_service_object(const struct data_service *d);

/** volume_workload_start() - choose the services and actions of this run, and create the services. */
void volume_workload_start(void);
/** volume_workload_deploy() - submit the first specification of each service again. */
void volume_workload_deploy(void);
/** volume_workload_act() - start one random action. Errors are ignored. */
void volume_workload_act(void);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * model_reboot.h - what the client and the dispatcher write during a planned reboot of a node. */
#ifndef SWARM_TESTS_SIM_MODEL_REBOOT_H
#define SWARM_TESTS_SIM_MODEL_REBOOT_H

#include "tests/sim/model.h"

/** model_reboot_plan() - create the record, which expires after @timeout_ns. */
void model_reboot_plan(struct model *m, uint64_t node, int64_t timeout_ns);
/** model_reboot_stop() - enter the stage STOPPING. It asserts that the node is prepared. */
void model_reboot_stop(struct model *m, uint64_t node);
/** model_reboot_return() - the node is ready, with a new boot ID. */
void model_reboot_return(struct model *m, uint64_t node);
/** model_reboot_end() - remove the record. */
void model_reboot_end(struct model *m, uint64_t node);

#endif

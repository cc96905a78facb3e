/* SPDX-License-Identifier: Apache-2.0
 * proposals.h - a fake proposer with injectable failures, in place of manager/leader/proposer.c. */
#ifndef SWARM_TESTS_UNIT_MANAGER_DISPATCHER_PROPOSALS_H
#define SWARM_TESTS_UNIT_MANAGER_DISPATCHER_PROPOSALS_H

#include "manager/leader/proposer.h"
#include "tests/sim/model.h"

struct proposals {
    struct model *m; /* committed changes are applied to this model at once */
    int refuse_now;  /* error that proposer_propose_all() returns */
    int fail_later;  /* error that is passed to done() */
    unsigned attempts;
    proposer_done *done; /* callback of the pending proposal; the test calls it */
    void *arg;
    int result;
};

extern struct proposals proposals;

#endif

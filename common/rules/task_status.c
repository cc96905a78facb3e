/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/task_status.h"

#include <string.h>

#include "common/base/macro.h"

#define ROW(code, ...) [SW_REASON_##code] = { __VA_ARGS__ }

static const struct sw_reason_info reasons[] = {
    ROW(NONE, "", SW_WAIT_UNPLANNED, false),
    ROW(VOLUME_NOT_REPORTED, "volume-not-reported", SW_WAIT_PLANNED, true),
    ROW(VOLUME_HELD, "volume-held", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_SPLIT, "volume-split", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_DOWN, "volume-down", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_MISSING, "volume-missing", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_OCCUPIED, "volume-occupied", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_STOPPING, "volume-stopping", SW_WAIT_PLANNED, true),
    ROW(VOLUME_NODE_REFUSES, "volume-node-refuses", SW_WAIT_UNPLANNED, true),
    ROW(VOLUME_MOVING, "volume-moving", SW_WAIT_PLANNED, true),
    ROW(VOLUME_MOVE_FAILED, "volume-move-failed", SW_WAIT_UNPLANNED, true),
    ROW(WRITER_STOPPING, "writer-stopping", SW_WAIT_PLANNED, true),
    ROW(REPLICA_PLANNED, "replica-planned", SW_WAIT_PLANNED, true),
    ROW(REPLICA_STALLED, "replica-stalled", SW_WAIT_PLANNED, true),
    ROW(REPLICA_UNAVAILABLE, "replica-unavailable", SW_WAIT_SHORT, true),
    ROW(REPLICA_UNSUPPORTED, "replica-unsupported", SW_WAIT_SHORT, true),
    ROW(DEPENDENCY, "dependency", SW_WAIT_PLANNED, false),
    ROW(DEPENDENCY_MISSING, "dependency-missing", SW_WAIT_SHORT, false),
    ROW(DEPENDENCY_ROLLED_BACK, "dependency-rolled-back", SW_WAIT_PLANNED, false),
    ROW(RESOURCE_IN_USE, "resource-in-use", SW_WAIT_PLANNED, false),
    ROW(LEASE, "lease", SW_WAIT_PLANNED, false),
    ROW(RESTORE_HOLD, "restore-hold", SW_WAIT_PLANNED, false),
    ROW(NOT_HEALTHY_YET, "not-healthy-yet", SW_WAIT_UNPLANNED, false),
    ROW(UNHEALTHY, "unhealthy", SW_WAIT_UNPLANNED, false),
    ROW(START_FAILED, "start-failed", SW_WAIT_UNPLANNED, false),
    ROW(NOT_RUNNABLE, "not-runnable", SW_WAIT_UNPLANNED, false),
    ROW(NOT_LISTENING, "not-listening", SW_WAIT_PLANNED, false),
    ROW(FILES_CHANGING, "files-changing", SW_WAIT_PLANNED, false),
    ROW(FILES_IN_USE, "files-in-use", SW_WAIT_PLANNED, false),
    ROW(AWAITS_CLIENT, "awaits-client", SW_WAIT_PLANNED, false),
    ROW(NOT_ANSWERING, "not-answering", SW_WAIT_PLANNED, false),
    ROW(WRONG_ANSWER, "wrong-answer", SW_WAIT_UNPLANNED, false),
};

const struct sw_reason_info *sw_reason_info(uint32_t reason)
{
    return &reasons[reason < SW_ARRAY_LEN(reasons) ? reason : SW_REASON_NONE];
}

enum sw_task_reason sw_reason_parse(const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(reasons); i++) {
        if (strcmp(reasons[i].name, name) == 0)
            return (enum sw_task_reason)i;
    }
    return SW_REASON_NONE;
}

bool sw_reason_is_dependency(uint32_t reason)
{
    return reason >= SW_REASON_DEPENDENCY && reason <= SW_REASON_DEPENDENCY_ROLLED_BACK;
}

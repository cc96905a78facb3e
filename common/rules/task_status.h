/* SPDX-License-Identifier: Apache-2.0
 * task_status.h - what nodes and managers agree on about the status of a task. */
#ifndef SWARM_COMMON_RULES_TASK_STATUS_H
#define SWARM_COMMON_RULES_TASK_STATUS_H

/* The error of a task that was stopped because of its health check. */
#define SW_TASK_UNHEALTHY "task: unhealthy container"
/* The error of a task that is not stopped for it; see rule 7 of agent/cluster/task/README.md. */
#define SW_TASK_NOT_HEALTHY_YET                                                                    \
    "not healthy yet, but left running because it may be importing or recovering data"

/* Parts of the errors by which the managers recognize that a task's wait is planned. They must not
 * change, because they are stored, and nodes of earlier releases send them. */
#define SW_TASK_WAIT_SERVICE      "waiting for service "
#define SW_TASK_WAIT_CREATION     "be created"
#define SW_TASK_WAIT_DEPENDENCIES "waiting for its dependencies"
#define SW_TASK_WAIT_STOPPING     " is still stopping"
#define SW_TASK_WAIT_RESTORE      "the swarm has just been restored"
#define SW_TASK_WAIT_EXCLUSIVE    "exclusive: waiting for "
#define SW_TASK_WAIT_MOVE         "moving volume "
#define SW_TASK_WAIT_HOLD         "held until "
#define SW_TASK_WAIT_REPLICA      "waiting for replicated volume "
#define SW_TASK_REPLICA_PLANNED   "it is being "
#define SW_TASK_REPLICA_CREATING  SW_TASK_REPLICA_PLANNED "created"

/* Likewise for a wait that only the administrator can end. */
#define SW_TASK_REPLICA_UNSUPPORTED "no node can hold a copy: "

/* Likewise for a task that was rejected because its node lacks a volume. They follow the volume's name. */
#define SW_TASK_VOLUME_MISSING " is missing on this node"
#define SW_TASK_VOLUME_MOVED   " was moved to "

/* TaskStatus.reason. The numbers are stored, so they never change. */
enum sw_task_reason {
    SW_REASON_NONE = 0,
    /* The task waits for a local volume; tests/sim/homes/model.py defines these. */
    SW_REASON_VOLUME_NOT_REPORTED = 1,
    SW_REASON_VOLUME_HELD = 2,
    SW_REASON_VOLUME_SPLIT = 3,
    SW_REASON_VOLUME_DOWN = 4,
    SW_REASON_VOLUME_MISSING = 5,
    SW_REASON_VOLUME_OCCUPIED = 6,
    SW_REASON_VOLUME_STOPPING = 7,
    SW_REASON_VOLUME_NODE_REFUSES = 8, /* the home is drained, excluded, paused or full */
    SW_REASON_VOLUME_MOVING = 9,
    SW_REASON_VOLUME_MOVE_FAILED = 10, /* a node of the move has not released it, or is down */
};

#define SW_TASK_PROBE_OUTPUT_MAX 512 /* bytes of TaskProbe.output */

#endif

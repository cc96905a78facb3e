/* SPDX-License-Identifier: Apache-2.0
 * task_status.h - what nodes and managers agree on about the status of a task. */
#ifndef SWARM_COMMON_RULES_TASK_STATUS_H
#define SWARM_COMMON_RULES_TASK_STATUS_H

#include <stdbool.h>
#include <stdint.h>

/* The error of a task that was stopped because of its health check. */
#define SW_TASK_UNHEALTHY "task: unhealthy container"
/* The error of a task that is not stopped for it; see rule 7 of agent/cluster/task/README.md. */
#define SW_TASK_NOT_HEALTHY_YET                                                                    \
    "not healthy yet, but left running because it may be importing or recovering data"

/* Parts of errors that several modules write. Programs decide by TaskStatus.reason, never by these. */
#define SW_TASK_WAIT_STOPPING       " is still stopping"
#define SW_TASK_WAIT_MOVE           "moving volume "
#define SW_TASK_LAST_RESORT         "as a last resort"
#define SW_TASK_WAIT_REPLICA        "waiting for replicated volume "
#define SW_TASK_REPLICA_PLANNED     "it is being "
#define SW_TASK_REPLICA_CREATING    SW_TASK_REPLICA_PLANNED "created"
#define SW_TASK_REPLICA_UNSUPPORTED "no node can hold a copy: "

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
    SW_REASON_WRITER_STOPPING =
        11, /* an earlier task that writes to its volume is still stopping */
    /* It waits for a replicated volume. These are also the values of ReplicatedVolume.unavailable_reason. */
    SW_REASON_REPLICA_PLANNED = 12, /* the volume is being created, moved or converted */
    SW_REASON_REPLICA_STALLED = 13, /* likewise, but one of its nodes has a fault */
    SW_REASON_REPLICA_UNAVAILABLE = 14,
    SW_REASON_REPLICA_UNSUPPORTED = 15, /* no node can hold a copy */
    /* It waits for another service. */
    SW_REASON_DEPENDENCY = 16,
    SW_REASON_DEPENDENCY_MISSING = 17,
    SW_REASON_DEPENDENCY_ROLLED_BACK = 18,

    SW_REASON_RESOURCE_IN_USE = 19, /* a task that is stopping has its generic resource */
    SW_REASON_LEASE = 20, /* it is exclusive, and the leader has not granted its lease yet */
    SW_REASON_RESTORE_HOLD = 21,
    SW_REASON_NOT_HEALTHY_YET = 22,
    SW_REASON_UNHEALTHY = 23,
    /* It has ended before its process could start. */
    SW_REASON_START_FAILED = 24,
    SW_REASON_NOT_RUNNABLE = 25, /* because of its image, command or user, so on any node */

    SW_REASON_NOT_LISTENING = 26, /* it has started, but lacks a port of Task.awaited_ports */
    /* It waits because a step changes the files of its project volume. */
    SW_REASON_FILES_CHANGING = 27, /* for tasks with earlier files, which are stopped for it */
    SW_REASON_FILES_IN_USE = 28,

    SW_REASON_AWAITS_CLIENT = 29, /* a one-off task is prepared, and its client may connect */

    /* It listens, but does not answer as its predecessor did (Task.expectation), and stays STARTING. */
    SW_REASON_NOT_ANSWERING = 40, /* as in a slow start */
    SW_REASON_WRONG_ANSWER =
        41, /* it has answered 500 for SW_ANSWER_LASTS_NS, so its release is broken */
};

/* The bits of UpdateStatus.reason, which are stored too. */
enum sw_update_reason {
    /* These two are replaced together with the message. */
    SW_UPDATE_IN_PLACE = 1,      /* it says that start-first was not possible */
    SW_UPDATE_BY_DEPENDENCY = 2, /* it says that a dependency has failed */
    /* This one is replaced together with UpdateStatus.failure. */
    SW_UPDATE_DEPENDENCY_ROLLED_BACK = 4,
};

enum sw_wait {
    SW_WAIT_UNPLANNED, /* somebody must act */
    SW_WAIT_SHORT,     /* it ends soon, or else somebody must act */
    SW_WAIT_PLANNED,   /* it normally ends by itself */
};

struct sw_reason_info {
    const char *name; /* in the API */
    enum sw_wait wait;
    bool is_for_volume;
};

/** sw_reason_info() - static. An unknown @reason is treated as SW_REASON_NONE, whose name is "". */
const struct sw_reason_info *sw_reason_info(uint32_t reason);
/** sw_reason_parse() - the reason with that name; SW_REASON_NONE if there is none. */
enum sw_task_reason sw_reason_parse(const char *name);
bool sw_reason_is_dependency(uint32_t reason);

/* Limits of TaskData.image_volumes. */
#define SW_TASK_IMAGE_VOLUMES_MAX      32
#define SW_TASK_IMAGE_VOLUME_BYTES_MAX 255

#define SW_TASK_PROBE_OUTPUT_MAX 512 /* bytes of TaskProbe.output */
#define SW_TASK_LISTENING_MAX    32  /* ports in TaskStatus.listening */
#define SW_TASK_ANSWERS_MAX      16  /* entries in TaskStatus.answers */

#endif

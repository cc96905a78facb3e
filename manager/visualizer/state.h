/* SPDX-License-Identifier: Apache-2.0
 * state.h - the objects of the cluster as the page wants them. Pure.
 *
 * Objects refer to each other by key. A field that is absent is empty or zero. Times are
 * milliseconds since 1970, CPUs are billionths, memory is bytes.
 *
 *   node     key id name role("manager"|"worker") raft availability("active"|"pause"|"drain")
 *            state("unknown"|"down"|"ready"|"disconnected") message addr since cpus memory
 *            usedCpus usedMemory
 *   service  key id name mode("replicated"|"global"|"replicated-job"|"global-job") replicas image
 *            ports["80→8080/tcp"] update("updating"|"paused"|...) updateMessage
 *            specs (during an update: the spec versions that are up to date)
 *   task     key id service slot node state desired image since created error message exit
 *            cpus memory (reserved) spec (version) output halted (1: its node lost power or restarted)
 *            restarts (added by feed.c) */
#ifndef SWARM_MANAGER_VISUALIZER_STATE_H
#define SWARM_MANAGER_VISUALIZER_STATE_H

#include <jansson.h>

#include "manager/view/view.h"

#define STATE_NAME_MAX   128 /* bytes of names and addresses */
#define STATE_IMAGE_MAX  256
#define STATE_ERROR_MAX  512
#define STATE_OUTPUT_MAX 1024

/* What a node reported last; zeros: nothing known. */
struct state_usage {
    int64_t nano_cpus;
    int64_t memory_bytes;
};

/* All return: json_decref(); NULL when memory is gone. */
json_t *state_node(const Swarm__V1__Node *n, const struct state_usage *used);
json_t *state_service(const Swarm__V1__Service *s);
/* @t may already have been deleted from @v. With @output, its last lines of output are included. */
json_t *state_task(const struct view *v, const Swarm__V1__Task *t, bool output);
/** state_put_int() - set @key of @o to @n, unless @n is 0. */
void state_put_int(json_t *o, const char *key, int64_t n);

const char *state_task_word(int state); /* "running", ... */
const char *state_node_word(int state);
const char *state_availability_word(int availability);
const char *state_update_word(int state); /* "" when there was no update */

#define STATE_RAFT_MAX 24
/** state_raft() - a Raft id as text: it has 64 bits, a browser's numbers have 53. 0 is "". */
void state_raft(uint64_t raft_id, char out[STATE_RAFT_MAX]);
/** state_task_ms() - when the task got its state: the leader's clock if it is known. */
int64_t state_task_ms(const Swarm__V1__Task *t);
int64_t state_ms(uint64_t ns);
/** state_task_error(), state_task_exit() - the task's error (borrowed) and exit code; "" and 0 if
 * there is none. A task that was interrupted by a restart of its node has no exit code, and its
 * error says what happened. */
const char *state_task_error(const Swarm__V1__Task *t);
int state_task_exit(const Swarm__V1__Task *t);
const char *state_service_name(const Swarm__V1__Service *s); /* borrowed */
/** state_is_current() - true if a task with this spec version is up to date with the service. */
bool state_is_current(const Swarm__V1__Service *s, uint64_t version);

#endif

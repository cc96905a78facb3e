/* SPDX-License-Identifier: Apache-2.0
 * state.h - the objects of the cluster as the page wants them. Pure.
 *
 * Objects refer to each other by key. A field that is absent is empty or zero. Times are
 * milliseconds since 1970, CPUs are billionths, memory is bytes.
 *
 *   node     key id name role("manager"|"worker") raft availability("active"|"pause"|"drain")
 *            state("unknown"|"down"|"ready"|"disconnected") message addr since cpus memory
 *            usedCpus usedMemory disks
 *   disk     path size (0: it cannot be measured) free inodes freeInodes
 *   service  key id name mode("replicated"|"global"|"replicated-job"|"global-job") replicas image
 *            ports["80→8080/tcp"] update("updating"|"paused"|...) updateMessage
 *            stack digest specs (the spec versions that are up to date)
 *            health running wanted (added by feed.c; see verdicts.h)
 *            stopped (when "service stop" stopped it) volumes (added by feed.c; see volumes.h)
 *            canary (1: the update awaits promotion) iteration (of a job's current run)
 *            schedule succeeded (when a run of a job with a schedule last completed)
 *   stack    key name state (as in GET /stacks, but never "paused") since (of that state)
 *            revision (that the services have or are getting) time (of that) restores (a revision)
 *            requested (the revision of the last request), worked (that too, if only another service has failed)
 *   task     key id service slot node state desired image digest since created error message exit
 *            cpus memory (reserved) spec (version) output halted (1: its node lost power or restarted)
 *            iteration (of a job's run) restarts (added by feed.c) */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_STATE_H
#define SWARM_MANAGER_STATUS_VISUALIZER_STATE_H

#include <jansson.h>

#include "manager/status/problems/object_state.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define STATE_IMAGE_MAX  256
#define STATE_OUTPUT_MAX 1024

/* All return: json_decref(); NULL when memory is gone. */
json_t *state_node(const Swarm__V1__Node *n,
                   const Swarm__V1__NodeUsage *used); /* @used may be NULL */
/** state_put_unconfirmed() - replace the stored state in @node, a result of state_node(), by "unknown". */
void state_put_unconfirmed(json_t *node);
json_t *state_stack(const struct view *v, const Swarm__V1__Resource *r); /* NULL if malformed */
json_t *state_service(const struct view *v, const Swarm__V1__Service *s);
/* @t may already have been deleted from @v. With @output, its last lines of output are included. */
json_t *state_task(const struct view *v, const Swarm__V1__Task *t, bool output);

const char *state_update_word(int state); /* "" when there was no update */

#define STATE_RAFT_MAX 24
/** state_raft() - a Raft id as text: it has 64 bits, a browser's numbers have 53. 0 is "". */
void state_raft(uint64_t raft_id, char out[STATE_RAFT_MAX]);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * diagnose.h - collects the facts about this node that "swarm doctor" evaluates.
 *
 * A diagnosis changes nothing and draws no conclusions. It always produces a result: a part that
 * cannot be collected in time has the member "Error". Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_DIAGNOSE_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_DIAGNOSE_H

#include <jansson.h>

#include "common/base/err.h"
#include "swarm/v1/diagnose.pb-c.h"

#define DIAGNOSIS_DEADLINE_MS 12000
#define CONNECTIONS_MAX       32u /* further targets are ignored */

struct diagnosis; /* opaque */
struct net;
struct uv_loop_s;

/** @facts is borrowed for the call. The diagnosis is released afterwards. */
typedef void diagnosis_done(void *arg, json_t *facts);

struct diagnosis_options {
    struct uv_loop_s *loop;                    /* borrowed */
    struct net *net;                           /* borrowed */
    const Swarm__V1__DiagnoseRequest *request; /* copied */
    json_t *facts; /* the object to which the results are added; a reference is taken */
    diagnosis_done *done;
    void *arg;
    const char *policy; /* copied; the path of the node's policy if it applies, or NULL */
};

/**
 * diagnosis_start() - run the startup checks, read the firewall, and probe other nodes
 * @out: valid until done() or diagnosis_cancel()
 *
 * done() runs once, in a later turn of the loop, within DIAGNOSIS_DEADLINE_MS.
 *
 * Return: 0; SW_E_UNAVAILABLE if too many diagnoses are running.
 */
[[nodiscard]] int diagnosis_start(struct diagnosis **out, const struct diagnosis_options *o,
                                  struct sw_err *err);
/** diagnosis_cancel() - give up; done() is not called. */
void diagnosis_cancel(struct diagnosis *d);

/** diagnosis_text() - @text as a new JSON string, with invalid UTF-8 replaced. */
json_t *diagnosis_text(const char *text);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * vxlan.h - runs the probes of the unencrypted networks' port (agent/net/kernel/vxlan_probe.h). */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_VXLAN_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_VXLAN_H

#include <jansson.h>

#include "common/io/work.h"

struct vxlan_probe;

/** vxlan_start() - run @probe on a thread. @probe is owned, also after a failure. @out, @done and the
 * result are those of sw_work_start(). */
int vxlan_start(struct sw_work **out, struct uv_loop_s *loop, struct vxlan_probe *probe,
                void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                struct sw_err *err);
/** vxlan_json() - the part "VXLAN", from the @data of a job that succeeded. Release with
 * json_decref(). */
json_t *vxlan_json(const void *data);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * job.h - the parts of a diagnosis that are collected on a thread. Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_JOB_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_JOB_H

#include "agent/cluster/diagnose/diagnose.h"

struct part_job { /* see struct sw_work_ops */
    int (*work)(void *data, struct sw_err *err);
    json_t *(*json)(void *data); /* the part, after work() has succeeded; a new reference */
    void (*free)(void *data);
    void *data;
    const char *what;
};

/** machine_job() - "Machine": repeat the startup checks of swarmd (agent/daemon/preflight), by running
 * this program with its own arguments and --check. syscalls: those of sw_run() */
struct part_job machine_job(void);
/** connections_job() - "Connections": test concurrently whether the TCP ports in @request (copied)
 * accept connections. No data is sent. */
struct part_job connections_job(const Swarm__V1__DiagnoseRequest *request);
/**
 * details_job() - "Details": the daemons' log and the state of the kernel and the network
 * @policy: copied; if this file exists, only the kernel's version is collected. May be NULL
 *
 * The log is returned as it is, and the client redacts it. Only those who have root on the node
 * anyway may therefore ask for it.
 */
struct part_job details_job(const char *policy);

#endif

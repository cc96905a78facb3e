/* SPDX-License-Identifier: Apache-2.0
 * acme.h - run the steps of obtaining a certificate for the leader, which may not start a process. */
#ifndef SWARM_AGENT_HTTPS_ACME_ACME_H
#define SWARM_AGENT_HTTPS_ACME_ACME_H

#include "common/rpc/rpc.h"

struct acme_runner { /* all borrowed */
    struct uv_loop_s *loop;
    const char *libexec_dir;
    const char *hook_dir;
};

/** acme_method() - the row of METHOD_ACME, for this node's manager and for the leader. @r is borrowed.
 * A step is killed when its stream closes. */
struct sw_rpc_method acme_method(struct acme_runner *r);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * setup_advice.h - firewall commands for a node that is being set up. Pure. */
#ifndef SWARM_CLI_DOCTOR_SETUP_ADVICE_H
#define SWARM_CLI_DOCTOR_SETUP_ADVICE_H

#include "cli/base/js.h"

/** doctor_print_manager_ports() - append to @out the commands that open a manager's ports, or
 * nothing if it does not filter its input. Whether they are closed is not known without a peer.
 * @node: borrowed; an element of the facts' "Nodes", or NULL */
void doctor_print_manager_ports(struct sw_buf *out, const json_t *node);

/** doctor_print_blocked_ports() - append to @out the findings about ports and firewalls in @facts
 * (borrowed), or nothing if there are none. */
void doctor_print_blocked_ports(struct sw_buf *out, const json_t *facts);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * open_ports.h - ports that are published on all addresses because swarm.host-ip has a mistake. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_OPEN_PORTS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_OPEN_PORTS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** open_ports_find() - true if @spec has a port without an address, and a label that was meant to give
 * one but is misspelt, is on the container or names no published port. The port and the label are
 * described in @out, which may be NULL. */
bool open_ports_find(const Swarm__V1__ServiceSpec *spec, struct sw_buf *out);

#endif

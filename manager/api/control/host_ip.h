/* SPDX-License-Identifier: Apache-2.0
 * host_ip.h - decides on which address each port of a service is published.
 *
 * The first of these applies:
 *
 * 1. The label swarm.host-ip.PORT, where PORT is the published port.
 * 2. The label swarm.host-ip.
 * 3. The port's field HostIP.
 * 4. In an update, the address that the port has now. Docker's client drops the field from what it
 *    sends back, and that must not open the port on all addresses.
 *
 * A label with an unusable address is skipped, but the port then gets 127.0.0.1 if 3 and 4 give none.
 *
 * Labels come first because a client that knows the field sends back the result of an old label.
 * The stored specification has the outcome in PortConfig.host_ip. */
#ifndef SWARM_MANAGER_API_CONTROL_HOST_IP_H
#define SWARM_MANAGER_API_CONTROL_HOST_IP_H

#include "common/base/err.h"
#include "common/base/strs.h"
#include "manager/view/level.h"

extern const struct level_feature host_ip_feature;

/**
 * host_ip_resolve() - set the address of each port of @spec, in canonical form
 * @current: the specification that @spec replaces; NULL for a new service
 *
 * Return: 0; SW_E_INVALID for a bad address in the field HostIP. @spec may then be
 * partly changed.
 */
int host_ip_resolve(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current,
                    struct sw_err *err);

/** host_ip_is_used() - whether a port of @spec has an address. */
bool host_ip_is_used(const Swarm__V1__ServiceSpec *spec);

/** host_ip_warn() - append to @out a text for each label of the resolved @spec that applies to no
 * port, and for each address that no node is known to have. @current: as above. */
void host_ip_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *current, struct sw_strs *out);

#endif

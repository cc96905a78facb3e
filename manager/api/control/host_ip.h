/* SPDX-License-Identifier: Apache-2.0
 * host_ip.h - decides on which address each port of a service is published.
 *
 * The first of these applies:
 *
 * 1. The label swarm.host-ip.PORT, where PORT is the published port.
 * 2. The label swarm.host-ip.
 * 3. The port's field HostIP.
 * 4. In an update, the address that the port has now. Docker's client drops the field from what it
 *    sends back, and that must not open the port on all addresses. A client that knows the field
 *    skips this step with DefaultHostIP, which is read into PortConfig.source.
 * 5. The default: loopback if any port of the service is that of a database, so also for 15672 beside
 *    5672. Otherwise the port gets all addresses, but a node with a firewall closes it to other machines.
 *
 * A label with an unusable address is skipped, but the port then gets 127.0.0.1 if 3 and 4 give none.
 *
 * Labels come first because a client that knows the field sends back the result of an old label.
 * The stored specification has the outcome in PortConfig.host_ip and PortConfig.source.
 *
 * An *undecided* port is one that an earlier version stored without an address. It is open on every
 * node, and gets the default only when that does not close it. Likewise, a port that has got all addresses
 * by default keeps them beside the port of a database, whether 2.0 stored it so or an update adds that port.
 * If either kind is public and the default would close it, the update is refused. */
#ifndef SWARM_MANAGER_API_CONTROL_HOST_IP_H
#define SWARM_MANAGER_API_CONTROL_HOST_IP_H

#include "common/base/err.h"
#include "common/base/strs.h"
#include "manager/view/view.h"

/**
 * host_ip_resolve() - set the address of each port of @spec, in canonical form
 * @current: the specification that @spec replaces; NULL for a new service
 *
 * Return: 0; SW_E_INVALID for a bad address in the field HostIP. @spec may then be
 * partly changed.
 */
[[nodiscard]] int host_ip_resolve(Swarm__V1__ServiceSpec *spec,
                                  const Swarm__V1__ServiceSpec *current, struct sw_err *err);

/** host_ip_is_deploy() - whether the unresolved @spec of a request has DefaultHostIP, and so was not
 * merely read and sent back. */
bool host_ip_is_deploy(const Swarm__V1__ServiceSpec *spec);

/**
 * host_ip_decide() - give the default to the undecided ports of the resolved @spec
 * @current:   as above
 * @is_deploy: the result of host_ip_is_deploy(). Without it, scaling leaves the ports as they are.
 *
 * Return: 0; SW_E_INVALID, with the remedies, if that would close a port, or if a port without an
 * address bypasses auth or allow of a route.
 */
[[nodiscard]] int host_ip_decide(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                 const Swarm__V1__ServiceSpec *current, bool is_deploy,
                                 struct sw_err *err);

/** host_ip_warn() - append to @out a text for each address in the resolved @spec that no node is
 * known to have, and for the ports that the default closes. @current: as above. */
void host_ip_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *current, struct sw_strs *out);
/** host_ip_warn_of_defaults() - only the last of these. */
void host_ip_warn_of_defaults(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__ServiceSpec *current, struct sw_strs *out);

#endif

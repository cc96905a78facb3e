/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - the interface between swarmd and swarm-socket; README.md describes the handover.
 *
 * A swarmd takes over from the swarm-socket of another version, so the control socket's name and
 * its message must not change. */
#ifndef SWARM_AGENT_API_SOCKET_PROTOCOL_H
#define SWARM_AGENT_API_SOCKET_PROTOCOL_H

#define SOCKET_CONTROL_NAME "socket-control.sock" /* in the run directory */
#define SOCKET_CONTROL_FD   3                     /* of swarm-socket: listens on that name */
#define SOCKET_FIRST_FD     4                     /* of swarm-socket: the API sockets follow */
#define SOCKET_HELD_MAX     16

#endif

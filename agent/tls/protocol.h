/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - what swarmd and swarm-tls say to each other.
 *
 * Messages on a socket (SOCK_SEQPACKET) that is the program's standard input; the first byte says
 * which. The listening sockets are descriptors TLS_FIRST_FD and following. The program ends when
 * swarmd closes its end. */
#ifndef SWARM_AGENT_TLS_PROTOCOL_H
#define SWARM_AGENT_TLS_PROTOCOL_H

#define TLS_FIRST_FD    3
#define TLS_SOCKETS_MAX 16
#define TLS_TEXT_MAX    1024 /* bytes of a message */

/* From the program. */
#define TLS_READY  'r' /* the files are read, connections are taken */
#define TLS_FAILED 'f' /* with words; it ends */
#define TLS_CLIENT 'c' /* with a descriptor: a client's bytes */
/* To the program. */
#define TLS_RETIRE 'q' /* take no more connections, end with the last of those there are */

#endif

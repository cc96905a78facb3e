/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - the control protocol between swarmd and swarm-tls.
 *
 * Messages travel on a SOCK_SEQPACKET socket that is the standard input of swarm-tls. The first
 * byte is the message type. The listening sockets are inherited as descriptors TLS_FIRST_FD and up.
 * swarm-tls exits when swarmd closes its end. */
#ifndef SWARM_AGENT_API_TLS_PROTOCOL_H
#define SWARM_AGENT_API_TLS_PROTOCOL_H

#include <stdint.h>

#define TLS_FIRST_FD    3
#define TLS_SOCKETS_MAX 16
#define TLS_TEXT_MAX    1024 /* maximum size of a message */

enum tls_cert_file { TLS_FILE_CERT, TLS_FILE_CA, TLS_FILE_READ_ONLY_CA, TLS_CERT_FILES };

/* Of the certificate in a file that expires first, in seconds since 1970. Zeros mean unknown. */
struct tls_validity {
    int64_t not_before_s;
    int64_t not_after_s;
};

/* From swarm-tls to swarmd: */
/* The files are loaded, and connections are accepted. The text is the struct tls_validity of each enum
 * tls_cert_file, as decimal numbers that are separated by spaces. */
#define TLS_READY  'r'
#define TLS_FAILED 'f' /* followed by an error message; the process exits */
/* Carries a socket with the plaintext of an authenticated client. The text is the client's IP
 * address, a space, and the common name of its certificate. */
#define TLS_CLIENT 'c'
/* The same for a read-only client. */
#define TLS_READ_ONLY_CLIENT 'o'
/* From swarmd to swarm-tls: */
#define TLS_RETIRE 'q' /* stop accepting, and exit when the last connection has closed */

#endif

/* SPDX-License-Identifier: Apache-2.0
 * request.h - "swarm-tls --request": one exchange as a TLS client. */
#ifndef SWARM_AGENT_API_TLS_REQUEST_H
#define SWARM_AGENT_API_TLS_REQUEST_H

/**
 * tls_request() - drop privileges, send @text on the connected socket that is standard input, and copy
 * the beginning of the response to standard output
 *
 * It sends @server_name unless that is NULL, and does not verify the certificate. The caller limits its time.
 * Return: the exit status: 0; SW_HEALTH_TLS_REFUSED; 1 for an error of its own.
 */
[[nodiscard]] int tls_request(const char *text, const char *server_name);

#endif

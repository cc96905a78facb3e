/* SPDX-License-Identifier: Apache-2.0
 * status_line.h - the status of a response from a server that is not ours. Pure; implemented in parse.c. */
#ifndef SWARM_COMMON_HTTP_STATUS_LINE_H
#define SWARM_COMMON_HTTP_STATUS_LINE_H

/**
 * http_final_status() - find the status in the beginning of a response, after any interim responses
 * @text: what has arrived so far
 *
 * Header fields are not examined, and a line may end with a bare LF, as in the output of many CGI scripts
 * (RFC 9112, section 2.2).
 *
 * Return: the status; 0 if more text is needed; SW_E_PROTOCOL.
 */
[[nodiscard]] int http_final_status(const char *text);

#endif

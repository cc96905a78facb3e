/* SPDX-License-Identifier: Apache-2.0
 * peer.h - who is at the other end of a request's connection.
 *
 * The peer comes from the kernel or from the process that verified a client certificate, never
 * from the request, so a client cannot choose it. */
#ifndef SWARM_COMMON_HTTP_PEER_H
#define SWARM_COMMON_HTTP_PEER_H

#include <stdint.h>
#include <sys/types.h>

#define HTTP_PEER_ADDRESS_MAX 48
#define HTTP_PEER_NAME_MAX    260 /* a common name has at most 64 characters (RFC 5280, A.1) */

struct http_request;

enum http_peer_kind {
    HTTP_PEER_NONE, /* the request did not arrive on a socket, or the connection is closed */
    HTTP_PEER_UNIX, /* a local process */
    HTTP_PEER_TCP,  /* a client that has not authenticated */
    HTTP_PEER_TLS,  /* a client with a verified certificate */
};

struct http_peer {
    enum http_peer_kind kind;
    pid_t pid; /* UNIX: the process that connected; 0 if it is outside our PID namespace */
    uid_t uid; /* UNIX: its effective user at that time */
    int fd;    /* TCP: the socket; borrowed until the loop runs again */
    char address[HTTP_PEER_ADDRESS_MAX]; /* TCP and TLS: the IP address */
    char name[HTTP_PEER_NAME_MAX];       /* TLS: the certificate's common name; any bytes but NUL */
};

/** http_peer() - fill @out for @req, which must not be finished. Loop thread; does not block. */
void http_peer(const struct http_request *req, struct http_peer *out);

/** http_connection_note() - a number that lasts as long as the connection of @req, for a handler that relates its requests. It
 * begins as 0. Return: borrowed until the loop runs again; NULL if @req did not arrive on a socket, or that is closed. */
uint64_t *http_connection_note(const struct http_request *req);

#define HTTP_AUTHOR_MAX 256 /* bytes */

/** http_author() - the author that swarmd has stated in DOCKER_AUTHOR_HEADER. Only for requests that
 * cannot come directly from a client. Return: borrowed from @req; NULL if it is absent, longer than
 * HTTP_AUTHOR_MAX or not valid UTF-8. */
const char *http_author(const struct http_request *req);

#endif

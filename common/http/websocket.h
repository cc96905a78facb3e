/* SPDX-License-Identifier: Apache-2.0
 * websocket.h - the server side of WebSocket (RFC 6455): the handshake and frames. Pure.
 *
 * Messages are treated as a byte stream. Text and binary frames are not distinguished, and message
 * boundaries are not reported. */
#ifndef SWARM_COMMON_HTTP_WEBSOCKET_H
#define SWARM_COMMON_HTTP_WEBSOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WEBSOCKET_ACCEPT_MAX 32
#define WEBSOCKET_HEAD_MAX   10

enum websocket_kind { WEBSOCKET_DATA = 2, WEBSOCKET_CLOSE = 8, WEBSOCKET_PING, WEBSOCKET_PONG };

/** websocket_accept() - compute Sec-WebSocket-Accept from the client's Sec-WebSocket-Key.
 * Return: false if @key is missing or has the wrong length. */
bool websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_MAX]);

/** websocket_head() - write the header of a frame with @len payload bytes. Return: its length. */
size_t websocket_head(uint8_t out[WEBSOCKET_HEAD_MAX], enum websocket_kind kind, size_t len);

struct websocket_reader { /* initialize with zeros */
    uint8_t head[14];
    size_t have;   /* bytes of @head received so far */
    uint64_t left; /* payload bytes still to come */
    uint64_t at;   /* offset in the payload, for unmasking */
};

struct websocket_piece {
    enum websocket_kind kind;
    uint8_t *data; /* points into the caller's buffer, which is unmasked in place */
    size_t len;
    bool ends; /* this is the last piece of its frame */
};

/** websocket_read() - take the next piece of a frame from *@p, and advance *@p and *@len.
 * Return: 1; 0 if more input is needed; negative on a protocol error. */
[[nodiscard]] int websocket_read(struct websocket_reader *r, uint8_t **p, size_t *len,
                                 struct websocket_piece *out);

#endif

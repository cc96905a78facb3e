/* SPDX-License-Identifier: Apache-2.0
 * Source: RFC 6455 sections 4.2.2 and 5.2. SHA-1 has no security role here; it only
 * shows that the server speaks WebSocket. */
#include "common/http/websocket.h"

#include <stdio.h>
#include <string.h>

#include <nettle/sha1.h>

#include "common/base/base64.h"
#include "common/base/macro.h"

/* ---- the handshake --------------------------------------------------------------------------- */

bool websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_MAX])
{
    uint8_t digest[SHA1_DIGEST_SIZE];
    struct sha1_ctx hash;
    char text[64];

    if (key == NULL || strlen(key) != 24) /* base64 of 16 bytes */
        return false;
    (void)snprintf(text, sizeof(text), "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    sha1_init(&hash);
    sha1_update(&hash, strlen(text), (const uint8_t *)text);
    sha1_digest(&hash, sizeof(digest), digest);
    sw_base64_format(digest, sizeof(digest), out);
    return true;
}

/* ---- frames ---------------------------------------------------------------------------------- */

size_t websocket_head(uint8_t out[WEBSOCKET_HEAD_MAX], enum websocket_kind kind, size_t len)
{
    unsigned more = len < 126 ? 0 : len <= UINT16_MAX ? 2 : 8;

    out[0] = (uint8_t)(0x80 | kind);
    out[1] = (uint8_t)(more == 0 ? len : more == 2 ? 126 : 127);
    for (unsigned i = 0; i < more; i++)
        out[2 + i] = (uint8_t)((uint64_t)len >> (8 * (more - 1 - i)));
    return 2 + more;
}

/* Return: the length of the frame header, as far as the bytes received so far determine it. */
static size_t head_len(const struct websocket_reader *r)
{
    unsigned len = r->have < 2 ? 0 : r->head[1] & 127;

    return r->have < 2 ? 2 : 2 + (len == 126 ? 2u : len == 127 ? 8u : 0u) + 4;
}

static int begin(struct websocket_reader *r)
{
    size_t end = head_len(r) - 4;
    unsigned kind = r->head[0] & 15;

    /* No extension was negotiated, client frames must be masked, and control frames are limited to
     * 125 bytes. */
    if ((r->head[0] & 0x70) != 0 || (r->head[1] & 0x80) == 0 ||
        (kind > WEBSOCKET_DATA && kind < WEBSOCKET_CLOSE) || kind > WEBSOCKET_PONG ||
        (kind >= WEBSOCKET_CLOSE && (r->head[1] & 127) > 125))
        return -1;
    r->left = end == 2 ? r->head[1] & 127 : 0;
    for (size_t i = 2; i < end; i++)
        r->left = r->left << 8 | r->head[i];
    r->at = 0;
    return 0;
}

int websocket_read(struct websocket_reader *r, uint8_t **p, size_t *len,
                   struct websocket_piece *out)
{
    bool fresh = r->have < head_len(r);
    const uint8_t *mask;
    unsigned kind;

    while (r->have < head_len(r)) {
        if (*len == 0)
            return 0;
        r->head[r->have++] = *(*p)++;
        --*len;
    }
    if (fresh && begin(r) < 0)
        return -1;
    if (*len == 0 && r->left > 0)
        return 0;
    kind = r->head[0] & 15;
    mask = r->head + head_len(r) - 4;
    *out = (struct websocket_piece){ kind < WEBSOCKET_CLOSE ? WEBSOCKET_DATA
                                                            : (enum websocket_kind)kind,
                                     *p, (size_t)SW_MIN((uint64_t)*len, r->left), false };
    for (size_t i = 0; i < out->len; i++)
        out->data[i] ^= mask[r->at++ % 4];
    *p += out->len;
    *len -= out->len;
    r->left -= out->len;
    out->ends = r->left == 0;
    if (out->ends)
        r->have = 0;
    return 1;
}

/* SPDX-License-Identifier: Apache-2.0
 * response_headers.h - the header fields of the final HTTP response of a request (RFC 9112, 5).
 *
 * curl_easy_header() does the same, but needs libcurl 7.83. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_RESPONSE_HEADERS_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_RESPONSE_HEADERS_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/buf.h"

#define RESPONSE_HEADERS_MAX_BYTES ((size_t)300 << 10) /* as in libcurl 8.3 and later */

struct response_headers { /* empty if zeroed */
    struct sw_buf fields; /* "name:value\0" for each */
    size_t received_bytes;
    bool complete; /* further fields are trailers */
};

/** response_headers_fini() - free the stored fields; the caller still owns @h. */
void response_headers_fini(struct response_headers *h);
/**
 * response_headers_add() - record a line from libcurl's header callback
 * @line: copied; @len bytes including the line ending, not terminated
 *
 * A status line discards the fields of an interim response. Trailers are ignored.
 * Return: false if the lines exceed RESPONSE_HEADERS_MAX_BYTES or memory runs out.
 */
bool response_headers_add(struct response_headers *h, const char *line, size_t len);
/**
 * response_headers_get() - find a field by its case-insensitive name
 * @after: NULL for the first such field, or the previous result for the next one
 *
 * Return: the value without surrounding whitespace, borrowed until @h changes; NULL if absent.
 */
const char *response_headers_get(const struct response_headers *h, const char *name,
                                 const char *after);

#endif

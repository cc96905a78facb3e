/* SPDX-License-Identifier: Apache-2.0
 * base64.h - base64 (RFC 4648), which Go's JSON encoding uses for bytes. Pure. */
#ifndef SWARM_COMMON_BASE_BASE64_H
#define SWARM_COMMON_BASE_BASE64_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define SW_BASE64_SIZE(n) (((n) + 2) / 3 * 4 + 1) /* encoding of @n bytes, with its NUL */

/** sw_base64_format() - encode with padding into @out, which has SW_BASE64_SIZE(@n) bytes. */
void sw_base64_format(const uint8_t *p, size_t n, char *out);
/** sw_base64_encode() - encode with padding. Return: a string to release with sw_free(). */
char *sw_base64_encode(const uint8_t *p, size_t n);

/** sw_base64_scan() - decode the standard or the URL alphabet up to the first character that is
 * not in the same one, and append the bytes to @out. CR and LF are skipped, as in Go.
 * Return: the number of characters consumed. */
size_t sw_base64_scan(const char *s, struct sw_buf *out);
/** sw_base64_decode() - decode all of @s like sw_base64_scan(); padding is optional. Release @out
 * with sw_free(); it is NULL for empty input.
 * Return: 0; SW_E_INVALID "illegal base64 data at input byte 3"; -ENOMEM. */
[[nodiscard]] int sw_base64_decode(const char *s, uint8_t **out, size_t *len, struct sw_err *err);

#endif

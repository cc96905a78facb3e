/* SPDX-License-Identifier: Apache-2.0
 * base64.h - base64 (RFC 4648 section 4), which Go's JSON encoding uses for bytes. */
#ifndef SWARM_COMMON_JSON_BASE64_H
#define SWARM_COMMON_JSON_BASE64_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

/** sw_base64_encode() - encode with padding. Return: a string to release with sw_free(); NULL if
 * out of memory. */
char *sw_base64_encode(const uint8_t *p, size_t n);
/** sw_base64_decode() - decode the standard or the URL alphabet; padding is optional. Release @out
 * with sw_free(); it is NULL for empty input.
 * Return: 0; SW_E_INVALID "illegal base64 data at input byte 3"; -ENOMEM. */
int sw_base64_decode(const char *s, uint8_t **out, size_t *len, struct sw_err *err);

#endif

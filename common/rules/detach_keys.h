/* SPDX-License-Identifier: Apache-2.0
 * detach_keys.h - the key sequence, such as "ctrl-p,ctrl-q", that detaches a client from a
 * container's terminal and leaves the container running. Pure.
 *
 * Source: moby/term, ascii.go. */
#ifndef SWARM_COMMON_RULES_DETACH_KEYS_H
#define SWARM_COMMON_RULES_DETACH_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define SW_DETACH_KEYS_MAX 16

struct sw_detach_keys {
    uint8_t keys[SW_DETACH_KEYS_MAX];
    size_t len;  /* 0 if detaching is disabled */
    size_t held; /* length of the prefix that has been typed and not yet passed on */
};

/**
 * sw_detach_keys_parse() - parse a comma-separated list of keys
 * @text: each key is one character, "DEL" or "ctrl-X", where X is a letter or one of @[\]^_.
 *        NULL and "" mean "ctrl-p,ctrl-q".
 *
 * Return: 0; SW_E_INVALID with the message of Docker's client.
 */
[[nodiscard]] int sw_detach_keys_parse(struct sw_detach_keys *k, const char *text,
                                       struct sw_err *err);
/**
 * sw_detach_keys_filter() - append the @len typed bytes at @p to @out, except for the sequence
 *
 * A partial match is held back until a later key decides it.
 *
 * Return: true once the sequence is complete; the bytes after it are dropped.
 */
bool sw_detach_keys_filter(struct sw_detach_keys *k, const uint8_t *p, size_t len,
                           struct sw_buf *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * detach_keys.h - the keys by which a client leaves a terminal without ending what runs there. */
#ifndef SWARM_AGENT_API_CONTAINER_DETACH_KEYS_H
#define SWARM_AGENT_API_CONTAINER_DETACH_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define DETACH_KEYS_MAX 16

struct detach_keys {
    uint8_t keys[DETACH_KEYS_MAX];
    size_t len;  /* 0: there are none */
    size_t held; /* of them, typed last and not passed on yet */
};

/**
 * detach_keys_parse() - "ctrl-p,ctrl-q", "a,ctrl-]", "DEL"
 * @text: NULL or "": ctrl-p,ctrl-q
 * Return: 0; SW_E_INVALID with docker's text.
 */
int detach_keys_parse(struct detach_keys *k, const char *text, struct sw_err *err);
/**
 * detach_keys_filter() - what of @p is for the process goes to @out, later when it may be the
 * beginning of the keys
 * Return: true: all keys were typed; what comes behind them is dropped.
 */
bool detach_keys_filter(struct detach_keys *k, const uint8_t *p, size_t len, struct sw_buf *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * keys.h - detach keys: the sequence, such as "ctrl-p,ctrl-q", that detaches from a container and
 * leaves it running. Pure. */
#ifndef SWARM_CLI_SPEC_KEYS_H
#define SWARM_CLI_SPEC_KEYS_H

#include "cli/base/mem.h"
#include "common/base/err.h"

#define KEYS_MAX 16

struct keys {
    char sequence[KEYS_MAX];
    size_t n;
    size_t seen; /* length of the prefix that has been typed so far */
};

/** keys_parse() - parse a comma-separated list of single characters and ctrl-X, where X is a
 * lowercase letter or one of @[\]^_. "" means ctrl-p,ctrl-q. Return: 0; SW_E_INVALID. */
int keys_parse(const char *s, struct keys *out, struct sw_err *err);
/** keys_filter() - append the typed bytes to @out, except for the detach sequence. A partial match
 * is held back until the next key decides it. Return: true once the sequence is complete. */
bool keys_filter(struct keys *k, const char *typed, size_t n, struct sw_buf *out);

#endif

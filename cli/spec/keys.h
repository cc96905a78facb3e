/* SPDX-License-Identifier: Apache-2.0
 * keys.h - the keys that leave a container running: "ctrl-p,ctrl-q". Pure. */
#ifndef SWARM_CLI_SPEC_KEYS_H
#define SWARM_CLI_SPEC_KEYS_H

#include "cli/base/mem.h"
#include "common/base/err.h"

#define KEYS_MAX 16

struct keys {
    char sequence[KEYS_MAX];
    size_t n;
    size_t seen; /* of them, at the end of what was typed */
};

/** keys_parse() - single characters and ctrl-<a letter or one of @[\]^_>, separated by commas.
 * @s: "" is ctrl-p,ctrl-q */
int keys_parse(const char *s, struct keys *out, struct sw_err *err);
/** keys_filter() - append to @out what of the typed bytes goes on to the container: all but the
 * sequence, whose begin is held back until the next key. Return: true when it is complete. */
bool keys_filter(struct keys *k, const char *typed, size_t n, struct sw_buf *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * relay.h - an archive from one daemon into another, as it comes.
 *
 * A download that fails breaks the upload off, so that half an archive never passes for a whole. */
#ifndef SWARM_CLI_ADOPT_RELAY_H
#define SWARM_CLI_ADOPT_RELAY_H

#include "cli/client/client.h"

struct relay { /* all borrowed */
    struct client *from;
    const char *get;
    struct client *to;
    const char *method, *path;
    const json_t *only;    /* its keys are the entries to pass on, as "/etc/motd"; NULL: all */
    bool may_tear;         /* files change meanwhile, and a later copy is the one that counts */
    struct sw_buf *answer; /* appended; may be NULL */
};

/** relay_run() - blocks; a thread of its own uses @r->from meanwhile.
 * Return: 0; -errno; SW_E_PROTOCOL; as client_call(). */
int relay_run(const struct relay *r, struct sw_err *err);

#endif

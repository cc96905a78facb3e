/* SPDX-License-Identifier: Apache-2.0
 * proxy_state.h - what all proxies should have, and what each node still lacks of it. Pure.
 *
 * A reader records only the names of changed entries, so a slow node skips intermediate values. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_PROXY_STATE_H
#define SWARM_MANAGER_HTTPS_POLICY_PROXY_STATE_H

#include <stdbool.h>

#include "common/base/list.h"
#include "common/base/map.h"
#include "swarm/v1/https.pb-c.h"

enum proxy_entry_kind {
    PROXY_OPTIONS, /* HttpsProxyOptions, with the name "" */
    PROXY_CERTIFICATE,
    PROXY_CHALLENGE,
    PROXY_ROUTE,
    PROXY_ENTRY_KINDS
};

struct proxy_state { /* the members are private */
    struct sw_map entries[PROXY_ENTRY_KINDS];
    struct sw_list readers;
};

struct proxy_reader {  /* {0} is a closed reader */
    uint64_t sequence; /* of the last update; the other members are private */
    struct sw_list link;
    const struct proxy_state *state;
    struct sw_map pending[PROXY_ENTRY_KINDS]; /* sets of owned names */
};

/** proxy_state_init() - make @s empty. It must not move afterwards. */
void proxy_state_init(struct proxy_state *s);
/** proxy_state_fini() - free the entries. All readers must be closed. */
void proxy_state_fini(struct proxy_state *s);
/** proxy_state_set() - replace an entry with @msg, which is owned; NULL removes it. An equal message
 * is not sent again. */
void proxy_state_set(struct proxy_state *s, enum proxy_entry_kind kind, const char *name,
                     void *msg);

/** proxy_reader_open() - begin with a complete copy of @s, which is borrowed until the reader closes. */
void proxy_reader_open(struct proxy_reader *r, struct proxy_state *s);
/** proxy_reader_close() - legal on a closed reader. */
void proxy_reader_close(struct proxy_reader *r);
/** proxy_reader_next() - the next update, which ends with the entry that passes @limit_bytes.
 * Return: release it with pb_free(); NULL if the reader is up to date. */
Swarm__V1__HttpsUpdate *proxy_reader_next(struct proxy_reader *r, size_t limit_bytes);

#endif

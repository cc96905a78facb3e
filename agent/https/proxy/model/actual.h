/* SPDX-License-Identifier: Apache-2.0
 * actual.h - what one HAProxy contains, and the parsers of its listings. Pure.
 *
 * HAProxy handles input from the Internet, so its replies are untrusted. A key that is stored here can
 * be put into a command. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_ACTUAL_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_ACTUAL_H

#include "agent/https/proxy/model/batch.h"

struct proxy_entry {
    char *value;      /* of a map entry; the SNI names of a certificate; or "" */
    unsigned backend; /* of a target or a server */
    size_t servers;   /* of a target */
    bool enabled;     /* a server gets requests; a certificate is in the crt-list */
    bool uploading;   /* a certificate has an open transaction */
    int64_t drain_until_ns, delete_at_ns; /* of a server; monotonic */
    char key[];
};

struct proxy_actual {
    struct sw_map entries[PROXY_KINDS]; /* struct proxy_entry, by the key of its item */
    struct proxy_entry **targets;       /* of each backend; NULL: it is spare */
    unsigned backends;
    struct sw_map draining; /* the disabled servers that may still have requests */
    struct sw_map rejected; /* the certificates that HAProxy has refused */
};

/** proxy_actual_init() - an empty state for that number of backends. Release it with proxy_actual_fini(). */
void proxy_actual_init(struct proxy_actual *a, unsigned backends);
void proxy_actual_fini(struct proxy_actual *a);

/** proxy_map_name() - HAProxy's name of the map of @kind, which is PROXY_BACKEND or a later one. */
const char *proxy_map_name(enum proxy_kind kind);
/** proxy_actual_get() - Return: the entry, borrowed until it is removed; NULL if there is none. */
struct proxy_entry *proxy_actual_get(const struct proxy_actual *a, enum proxy_kind kind,
                                     const char *key);
/** proxy_actual_set() - add an entry or change its value. Both texts are copied. */
struct proxy_entry *proxy_actual_set(struct proxy_actual *a, enum proxy_kind kind, const char *key,
                                     const char *value);
/** proxy_actual_remove() - free @e, an entry of @kind. It does not update @a->targets. */
void proxy_actual_remove(struct proxy_actual *a, enum proxy_kind kind, struct proxy_entry *e);

/** proxy_actual_list() - add the commands whose replies fill an empty struct proxy_actual. */
void proxy_actual_list(struct proxy_batch *out);
/** proxy_actual_read() - take the reply to @c, and overwrite it. Return: false if it is malformed. */
bool proxy_actual_read(struct proxy_actual *a, struct proxy_command *c);

#endif

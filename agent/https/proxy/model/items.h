/* SPDX-License-Identifier: Apache-2.0
 * items.h - what every HAProxy of this node should contain, as keys and values. Pure.
 *
 * An item exists while at least one group holds it. A group is what one route, certificate or service
 * contributes, and it is replaced as a whole. Keys and values have been validated, so they can be put
 * into commands as they are. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_ITEMS_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_ITEMS_H

#include <stdbool.h>

#include "common/base/map.h"

/* A target is a service's port with a protocol, named "SERVICE-PORT-PROTOCOL" in numbers. The ID of a
 * route is a digest of its name. */
enum proxy_kind {
    PROXY_DESTINATION, /* "ADDRESS . PORT", an element of the nftables filter */
    /* A digest of the value: the SNI names on one line, then the PEM text. Or PROXY_DEFAULT_CERTIFICATE,
     * whose first line is a digest. */
    PROXY_CERTIFICATE,
    PROXY_SERVER, /* "TARGET/TASK-HASH": an enum proxy_server_state, then "ADDRESS:PORT" */
    /* The others are the entries of HAProxy's maps. */
    PROXY_BACKEND, /* TARGET; the value in HAProxy is the spare backend that serves it */
    /* "ready", "log", "check-all-paths", PROXY_HAS_HASHES, or a challenge's path with its response. For the
     * options of a route: "ID:DIGEST" for a user with a plain password; "ID:hash:USER" with the hash of a
     * user, whose name is in hexadecimal; "ID:request" and "ID:response" with the Base64 form of the text
     * for actions.lua; "STATUS:ID" for its expected status. A TARGET, with the Unix time until which its
     * requests wait. */
    PROXY_VALUE,
    PROXY_TRUSTED, /* the CIDR of a trusted proxy */
    PROXY_ALLOWED, /* "ID:8:" or "ID:32:", and the first hexadecimal digits of an address */
    /* "HOST/PATH/" in lower case: RANK, which is higher for a more specific route. If PATH is not empty,
     * also "HOST:" with the highest rank that the host can have. */
    PROXY_PROTECTED,
    PROXY_ROUTE,   /* "HOST/PATH/": "ID:FLAGS:TARGET:RANK:PATH:SALT:REDIRECT:SERVICE" */
    PROXY_CLUSTER, /* a CIDR from which containers can connect: "ingress" or "node" */
    PROXY_SENDER, /* a CIDR that sends the PROXY protocol: "address" if it has only one, or "subnet" */
    PROXY_KINDS
};

#define PROXY_ROUTE_ID_CHARS      16
#define PROXY_DEFAULT_CERTIFICATE "default"    /* a file at the start, and in no crt-list */
#define PROXY_HAS_HASHES          "has-hashes" /* only ../problems.c reads it */

enum proxy_server_state {
    PROXY_SERVING = '+',
    PROXY_NOT_SERVING = '-', /* the task is starting or stopping */
    PROXY_SILENT = '?',      /* its node does not answer */
    PROXY_LOST = '!',        /* and the managers have declared that node down */
};

struct proxy_item {
    enum proxy_kind kind;
    unsigned refs;
    char *value;
    char key[];
};

struct proxy_items {                   /* starts zeroed, except for the callback */
    struct sw_map by_key[PROXY_KINDS]; /* struct proxy_item */
    /** on_change() - an item was added, changed or removed. It must not change any items. */
    void (*on_change)(void *arg, enum proxy_kind kind, const char *key);
    void *arg;
};

struct proxy_group { /* {0} is empty */
    struct proxy_item **items;
    size_t n;
};

/** proxy_items_get() - the value, borrowed until the next change; NULL if there is no such item. */
const char *proxy_items_get(const struct proxy_items *all, enum proxy_kind kind, const char *key);
/** proxy_items_put() - let @group hold an item, and set its value. Both texts are copied. */
void proxy_items_put(struct proxy_items *all, struct proxy_group *group, enum proxy_kind kind,
                     const char *key, const char *value);
/** proxy_items_release() - empty @group. To replace a group, fill the new one first, so that the items
 * that both have do not change. Values are wiped when they are freed. */
void proxy_items_release(struct proxy_items *all, struct proxy_group *group);
/** proxy_items_fini() - all groups must have been released. */
void proxy_items_fini(struct proxy_items *all);

struct proxy_target {
    uint64_t service;
    uint16_t port;
    unsigned protocol; /* enum sw_route_protocol */
};

/** proxy_target_parse() - read the name of a target, which may be followed by "/". */
bool proxy_target_parse(const char *name, struct proxy_target *out);
/** proxy_is_word() - whether @text consists of 1 to @max letters, digits and characters of @others. */
bool proxy_is_word(const char *text, size_t max, const char *others);
/** proxy_secret_free() - wipe and free a string. NULL is allowed. */
void proxy_secret_free(char *text);

#endif

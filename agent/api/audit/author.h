/* SPDX-License-Identifier: Apache-2.0
 * author.h - who sent a request: a user, a container, a certificate or a manager. Loop thread. */
#ifndef SWARM_AGENT_API_AUDIT_AUTHOR_H
#define SWARM_AGENT_API_AUDIT_AUTHOR_H

#include <stdint.h>

#include <jansson.h>

#include "agent/api/audit/record.h"
#include "common/http/peer.h"

#define AUTHOR_USERS 8 /* names that are cached */

struct ctr_table;

struct authors { /* zero it, and then set the first two members; both are borrowed */
    const char *hostname;
    const struct ctr_table *containers; /* NULL: no client is taken for a container */
    struct author_user {
        uid_t uid;
        int64_t expires_ns; /* by sw_mono_ns() */
        char name[64];      /* "" if /etc/passwd does not have it */
    } users[AUTHOR_USERS];
};

struct author {
    char text[HTTP_AUTHOR_MAX + 1]; /* one line of printable UTF-8: "alice (as root) on node1" */
    json_t *client;                 /* the details; returned, json_decref() */
};

/** author_of_peer() - describe the client @peer. Call it when the request arrives, because it reads
 * /proc. For a user other than root it also reads /etc/passwd, once a minute. */
void author_of_peer(struct authors *all, const struct http_peer *peer, struct author *out);
/** author_of_manager() - describe a request that a manager has passed on. @reported is the author
 * according to that manager, or NULL. */
void author_of_manager(const char *reported, struct author *out);

#endif

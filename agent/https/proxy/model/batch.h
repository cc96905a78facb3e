/* SPDX-License-Identifier: Apache-2.0
 * batch.h - commands for HAProxy's runtime socket, and their replies. Pure. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_BATCH_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_BATCH_H

#include "agent/https/proxy/model/items.h"
#include "common/base/strs.h"

/* What the reply to a command means. */
enum proxy_reply {
    PROXY_REPLY_IGNORED,
    PROXY_REPLY_EMPTY,       /* any text is an error */
    PROXY_REPLY_REGISTERED,  /* add server */
    PROXY_REPLY_DELETED,     /* del server, del ssl crt-list */
    PROXY_REPLY_CERTIFICATE, /* add ssl crt-list, which fails if the upload was rejected */
    PROXY_REPLY_MAP,         /* show map */
    PROXY_REPLY_SERVERS,     /* show servers state */
    PROXY_REPLY_UPLOADS,     /* show ssl cert */
    PROXY_REPLY_CRT_LIST,    /* show ssl crt-list */
    PROXY_REPLY_SESSIONS,    /* show stat */
};

struct proxy_command {
    char *text; /* with its final line break */
    enum proxy_reply expected;
    char *reply; /* set when it has been executed; untrusted */
};

/* {0} is empty. The members are executed in this order, up to the first failure. */
struct proxy_batch {
    bool replace_filter;    /* @allowed is the complete list */
    struct sw_strs allowed; /* destinations */
    struct proxy_command *commands;
    size_t n, cap;
    struct sw_strs forbidden;
};

void proxy_batch_add(struct proxy_batch *b, enum proxy_reply expected, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool proxy_batch_is_empty(const struct proxy_batch *b);
/** proxy_batch_fini() - wipe and free the contents, and leave it empty. */
void proxy_batch_fini(struct proxy_batch *b);
/** proxy_command_failed() - whether the reply to @c forbids executing the next command. */
bool proxy_command_failed(const struct proxy_command *c);

#endif

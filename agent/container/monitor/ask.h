/* SPDX-License-Identifier: Apache-2.0
 * ask.h - one request to a port of a running container, or one connection without a request.
 *
 * A port of the routing mesh or of a route is asked from the node through the ingress network, which is the path of its
 * visitors. Any other port is asked from within the container, at the addresses of its other interfaces. */
#ifndef SWARM_AGENT_CONTAINER_MONITOR_ASK_H
#define SWARM_AGENT_CONTAINER_MONITOR_ASK_H

#include <stdint.h>

struct ctr;
struct ctr_ask; /* opaque */

struct ctr_question { /* the texts are copied */
    uint16_t port;
    bool via_ingress;
    /* The request line and header fields, without the empty line. The fields with the client's address are added.
     * nullptr: nothing is sent, and the program only has to accept(2) the connection. */
    const char *request;
    const char *tls_program; /* the path of swarm-tls if the port needs TLS; or nullptr */
    const char *server_name; /* for TLS */
};

/**
 * ctr_ask() - ask on another thread, for at most a minute
 * @done: called once, later, on the loop, with a status of HTTP or an enum sw_answer
 *
 * Return: valid until @done or ctr_ask_cancel(); nullptr if the container has no such address or no thread could be
 * started, and @done is not called then.
 */
struct ctr_ask *ctr_ask(const struct ctr *ctr, const struct ctr_question *q,
                        void (*done)(void *arg, uint32_t status), void *arg);
/** ctr_ask_cancel() - done() is not called. A connection without TLS is closed within 100 ms. @a may be nullptr. */
void ctr_ask_cancel(struct ctr_ask *a);

#endif

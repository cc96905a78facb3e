/* SPDX-License-Identifier: Apache-2.0
 * ca.h - admission of nodes and renewal of their certificates.
 *
 * The handlers run on every manager; one that does not lead hands a join to @forward. One thread.
 */
#ifndef SWARM_MANAGER_TRUST_CA_CA_H
#define SWARM_MANAGER_TRUST_CA_CA_H

#include <stdbool.h>

#include "common/rpc/rpc.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct ca; /* opaque */

struct ca_options {
    struct view *view;         /* borrowed */
    struct proposer *proposer; /* borrowed */
    bool (*is_leader)(void *arg);
    /** managers() - append the managers as known to a list. */
    void (*managers)(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);
    /** observe() - what the leader sees of @node now: a mask of enum machine_signs. */
    unsigned (*observe)(void *arg, const struct view_node *node);
    /** forward() - call a method of the leader. @done as of sw_rpc_call(). Return: 0;
     * SW_E_NO_LEADER. */
    int (*forward)(void *arg, uint32_t method, const ProtobufCMessage *msg,
                   void (*done)(const uint8_t *bytes, size_t len, const struct sw_err *err,
                                void *done_arg),
                   void *done_arg, struct sw_err *err);
    void *arg;
};

struct ca *ca_new(const struct ca_options *o);
void ca_free(struct ca *ca);

/* Handlers for the table of methods; @arg is the ca. */
void ca_on_join(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
void ca_on_join_forward(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
void ca_on_renew(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);
/** ca_on_leave() - on_call of METHOD_LEAVE: a node that was admitted and could not begin takes its
 * record back. The record of one that ever had a session stays, and says that it has left. A manager is
 * also demoted; the last one is refused with SW_E_PRECONDITION. */
void ca_on_leave(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/**
 * ca_verify() - is this peer, whose certificate is good, still who it says?
 * @view: its nodes decide; an empty one (a manager that is joining) accepts managers whose
 *        certificate is valid now
 *
 * Return: 0; SW_E_PERMISSION with the reason.
 */
[[nodiscard]] int ca_verify(const struct view *view, struct sw_rpc_peer *peer, struct sw_err *err);

/** ca_token() - the join token for a role. Return: 0; SW_E_UNAVAILABLE before the cluster exists.
 */
[[nodiscard]] int ca_token(const struct view *view, enum sw_role role, char out[SW_TOKEN_CHARS + 1],
                           struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * locate.h - images that other nodes of the swarm have, by name.
 *
 *   LOCATE at the leader --digest, addresses--> ask or fetch from the peers in turn --> done
 *
 * The leader says which digest a name means, and peers are asked for that. Only when it names none,
 * as one of an earlier build does, are they asked for the name: they are managers then. */
#ifndef SWARM_AGENT_IMAGE_PEER_LOCATE_H
#define SWARM_AGENT_IMAGE_PEER_LOCATE_H

#include "agent/image/peer/locate_names.h"
#include "agent/image/peer/peer.h"
#include "common/rpc/rpc.h"

struct uv_loop_s;

/* The way to the others. Borrowed, with all in it, until the last answer. */
struct image_swarm {
    struct uv_loop_s *loop;
    /** ask_leader() - one call of the leader. Return: as sw_rpc_call(); < 0: none can be asked. */
    int (*ask_leader)(void *arg, const struct sw_rpc_call *call, struct sw_err *err);
    /** is_telling() - a question would overtake what this node has said of its names. */
    bool (*is_telling)(void *arg);
    /** fetcher() - as of now; NULL: this node takes no part in a swarm. */
    struct image_fetcher *(*fetcher)(void *arg);
    void *arg;
    struct image_store *images;
    struct image_names *names;
};

/** image_locate_key() - @reference as nodes report what they have: a full name, or a digest. Return:
 * 0; SW_E_INVALID. */
int image_locate_key(const char *reference, char out[IMAGE_REF_MAX + 32], struct sw_err *err);

/**
 * image_locate_and_fetch() - get an image from a node that has it
 * @done: once, never inside the call; @err has a code of 0 when it is here. -EAGAIN: no manager
 *        could be asked, which says nothing of the image; SW_E_NOT_FOUND names it, and a node that
 *        has it and is down
 * @on_workers: may be NULL; set before @done when only workers have that name: they are not believed
 */
void image_locate_and_fetch(const struct image_swarm *s, const char *reference, bool *on_workers,
                            void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);

/**
 * image_locate() - what does a name stand for on the other nodes?
 * @done: once, never inside the call; @facts NULL: @why
 *
 * Return: 0; < 0: @done is not called: SW_E_INVALID for a bad name; as ask_leader(); -ENOMEM.
 */
int image_locate(const struct image_swarm *s, const char *name,
                 void (*done)(void *done_arg, const struct image_facts *facts, const char *why),
                 void *done_arg, struct sw_err *err);

/** image_locate_digest() - the same for who wants only facts->manifest, and knows this node's own
 * image of that name: NULL facts leave it to that. No peer is asked if it can be helped. It waits
 * five seconds for a leader. */
int image_locate_digest(const struct image_swarm *s, const char *name,
                        void (*done)(void *done_arg, const struct image_facts *facts,
                                     const char *why),
                        void *done_arg, struct sw_err *err);

#endif

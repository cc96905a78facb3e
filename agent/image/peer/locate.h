/* SPDX-License-Identifier: Apache-2.0
 * locate.h - find an image on the other nodes of the swarm by its tag.
 *
 *   LOCATE call to the leader --digest, addresses--> query or fetch from each peer in turn --> done
 *
 * The leader maps the tag to a digest, and peers are asked for that digest. If no manager claims the
 * tag, the leader returns no digest. Only then are the peers asked for the tag, and in that case they
 * are managers. */
#ifndef SWARM_AGENT_IMAGE_PEER_LOCATE_H
#define SWARM_AGENT_IMAGE_PEER_LOCATE_H

#include "agent/image/peer/locate_names.h"
#include "agent/image/peer/peer.h"
#include "common/rpc/rpc.h"

struct uv_loop_s;

/* Access to the rest of the swarm. The struct and its members are borrowed until the last
 * callback. */
struct image_swarm {
    struct uv_loop_s *loop;
    /** ask_leader() - make one call to the leader.
     * Return: as sw_rpc_call(); < 0 if no leader is reachable. */
    int (*ask_leader)(void *arg, const struct sw_rpc_call *call, struct sw_err *err);
    /** is_telling() - whether a report of this node's tags is in flight, which a query could
     * overtake. */
    bool (*is_telling)(void *arg);
    /** fetcher() - the current fetcher; NULL if this node is not in a swarm. */
    struct image_fetcher *(*fetcher)(void *arg);
    void *arg;
    struct image_store *images;
    struct image_names *names;
};

/** image_locate_key() - normalize @reference to the form in which nodes report their images: a
 * fully qualified tag, or a digest.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int image_locate_key(const char *reference, char out[IMAGE_REF_MAX + 32],
                                   struct sw_err *err);

/* Why no node has supplied an image. */
enum image_miss {
    IMAGE_MISS_OTHER,
    IMAGE_MISS_WORKER_TAG,  /* only workers have the tag; they may not map a tag to a digest */
    IMAGE_MISS_HOLDER_DOWN, /* a node that has the image is down */
};

/**
 * image_locate_and_fetch() - fetch an image from a node that has it
 * @miss: may be NULL; set before @done
 * @done: runs once, never from within this call. Its @err has code 0 on success; -EAGAIN if
 *        no manager was reachable, which says nothing about the image; or SW_E_NOT_FOUND,
 *        with a message that names any node that has the image but is down.
 */
void image_locate_and_fetch(const struct image_swarm *s, const char *reference,
                            enum image_miss *miss,
                            void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);

/**
 * image_locate() - look up which image a tag refers to on the other nodes
 * @done: runs once, never from within this call. If @facts is NULL, @why gives the reason.
 *
 * Return: 0; otherwise @done does not run: SW_E_INVALID for a bad name; as ask_leader(); -ENOMEM.
 */
[[nodiscard]] int image_locate(const struct image_swarm *s, const char *name,
                               void (*done)(void *done_arg, const struct image_facts *facts,
                                            const char *why),
                               void *done_arg, struct sw_err *err);

/** image_locate_digest() - like image_locate(), for a caller that needs only facts->manifest and
 * falls back to the local image if @facts is NULL. Peers are asked only when necessary. It waits
 * up to five seconds for a leader. */
[[nodiscard]] int image_locate_digest(const struct image_swarm *s, const char *name,
                                      void (*done)(void *done_arg, const struct image_facts *facts,
                                                   const char *why),
                                      void *done_arg, struct sw_err *err);

#endif

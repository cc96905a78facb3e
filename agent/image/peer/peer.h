/* SPDX-License-Identifier: Apache-2.0
 * peer.h - images from and for the other nodes of the cluster.
 *
 * A node that has an image serves its blobs by digest to any member; a node that lacks one asks
 * nodes that are said to have it, in turn, and verifies everything it gets. Fetches of the same
 * image join. */
#ifndef SWARM_AGENT_IMAGE_PEER_PEER_H
#define SWARM_AGENT_IMAGE_PEER_PEER_H

#include "agent/image/image.h"
#include "common/rpc/rpc.h"

/* ---- serving --------------------------------------------------------------------------------- */

#define IMAGE_PEER_METHODS 2
/** image_peer_methods() - rows for sw_rpc_listen.methods. @s: borrowed, must outlive the server. */
void image_peer_methods(struct image_store *s, struct sw_rpc_method out[IMAGE_PEER_METHODS]);

/* ---- fetching -------------------------------------------------------------------------------- */

struct image_fetcher; /* opaque, peer_fetch.c */

/**
 * image_fetcher_new() - @s and @loop are borrowed
 * @identity: a reference is taken. Tests pass NULL, which allows only "unix:" addresses.
 */
struct image_fetcher *image_fetcher_new(struct uv_loop_s *loop, struct image_store *s,
                                        struct sw_identity *identity);
void image_fetcher_set_identity(struct image_fetcher *f, struct sw_identity *identity);
/** image_fetcher_set_leader() - allow requests through the leader. @leader returns its address,
 * borrowed for one turn of the loop, or NULL if there is none. */
void image_fetcher_set_leader(struct image_fetcher *f, const char *(*leader)(void *arg), void *arg);
/** image_fetcher_free() - everyone who waits is told SW_E_CANCELED, inside this call. Before the
 * store is closed. */
void image_fetcher_free(struct image_fetcher *f);

struct image_fetch_options {
    const char *reference;
    const char *const *addresses; /* "10.0.0.2:7946"; copied; tried in this order */
    size_t n_addresses;
    const uint64_t *nodes; /* keys for trying them through the leader, or 0; copied; may be NULL */
    uint64_t stall_ms;     /* without a byte from a peer, 0: 10 000 */
    image_done *done;      /* once; SW_E_NOT_FOUND when no peer has it */
    void *arg;
};
/**
 * image_fetch() - get the image from the first peer that has it
 *
 * An image that is there already is done at once (in a later turn of the loop).
 * Return: 0; SW_E_INVALID for a bad reference; SW_E_NOT_FOUND without addresses; -ENOMEM.
 */
[[nodiscard]] int image_fetch(struct image_fetcher *f, const struct image_fetch_options *opt,
                              struct sw_err *err);
/* What a peer says of an image that it has; borrowed for the call. */
struct image_facts {
    const char *manifest; /* digest */
    const char *manifest_type;
    uint64_t manifest_size;
    const char *os;
    const char *architecture;
    uint64_t blob_bytes; /* of all layers */
    bool in_registry;
};

/**
 * image_ask() - what is @opt's reference, according to the first peer that has it?
 * @opt:  done is not called, nothing is fetched; stall_ms: for one peer, 0: 5 000
 * @done: once, in a later turn of the loop; @facts NULL with @err: SW_E_NOT_FOUND when every peer
 *        that answered has no such image
 *
 * Return: 0; SW_E_NOT_FOUND without addresses; -ENOMEM.
 */
[[nodiscard]] int image_ask(struct image_fetcher *f, const struct image_fetch_options *opt,
                            void (*done)(const struct image_facts *facts, const struct sw_err *err,
                                         void *arg),
                            void *arg, struct sw_err *err);

#endif

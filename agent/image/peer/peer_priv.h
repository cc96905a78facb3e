/* SPDX-License-Identifier: Apache-2.0
 * peer_priv.h - what peer_fetch.c and peer_list.c share. */
#ifndef SWARM_AGENT_IMAGE_PEER_PEER_PRIV_H
#define SWARM_AGENT_IMAGE_PEER_PEER_PRIV_H

#include "agent/image/peer/peer.h"
#include "common/base/list.h"

struct image_fetcher {
    struct uv_loop_s *loop;
    struct image_store *store;
    struct sw_identity *identity;
    const char *(*leader)(void *arg); /* may be NULL */
    void *leader_arg;
    struct sw_list transfers;
};

#endif

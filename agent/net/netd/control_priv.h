/* SPDX-License-Identifier: Apache-2.0
 * control_priv.h - what control.c (sockets) and request.c (meaning) share. */
#ifndef SWARM_AGENT_NET_NETD_CONTROL_PRIV_H
#define SWARM_AGENT_NET_NETD_CONTROL_PRIV_H

#include <stdbool.h>

#include <uv.h>

#include "agent/net/netd/control.h"
#include "agent/net/netd/dns_server.h"
#include "agent/net/netd/keyring.h"
#include "agent/net/netd/netd_pipe.h"
#include "agent/net/netd/network.h"
#include "agent/net/netd/prober.h"
#include "agent/net/netd/worker.h"
#include "common/io/timer.h"
#include "swarm/v1/netd.pb-c.h"

#define NETD_ADDR_MAX 64u /* an IPv6 address as text, and more */

struct conn;

struct netd_control {
    struct uv_loop_s *loop;
    uv_poll_t listen;
    uv_poll_t inbox; /* path messages from the workers */
    unsigned open_handles;
    int listen_fd;
    struct conn *conn; /* NULL: swarmd is away */
    unsigned n_workers;
    char udp_addr[NETD_ADDR_MAX]; /* what the sockets of the data path were made for */
    uint32_t udp_port;
    uint8_t instance[16];
    bool dirty; /* the workers' table is behind */
    struct netd_workers *workers;
    struct netd_keyring *keys;
    struct netd_prober *prober;
    struct netd_path_summary paths; /* as last sent on this connection */
    struct netd_networks *networks;
    struct dns_server *dns;
    struct sw_timer tick, reclaim, flush, probe;
    unsigned events_waiting;
    uint64_t last_drops[8];
};

/* An answer under construction; what hangs on it comes from malloc(), as protobuf-c frees it. */
struct netd_answer {
    Swarm__V1__NetdReply m;
    Swarm__V1__NetdHelloReply hello;
    Swarm__V1__NetdEpochReply epoch;
    Swarm__V1__NetdStats stats;
    Swarm__V1__NetdDrops drops;
    struct netd_epoch_key keys[NETD_EPOCHS_MAX];
    Swarm__V1__NetdEpochReply key_msgs[NETD_EPOCHS_MAX];
    Swarm__V1__NetdEpochReply *key_ptrs[NETD_EPOCHS_MAX];
    struct netd_epoch_key key;
    Swarm__V1__PathsReport *paths; /* owned, pb_free() */
};

void netd_answer_init(struct netd_answer *a);
void netd_answer_fini(struct netd_answer *a);
void netd_request_free(Swarm__V1__NetdRequest *m); /* wipes secrets first */

/** netd_control_do() - carry out one request. @fds: owned in any case. Return: code of the answer;
 * negative with @err filled. */
[[nodiscard]] int netd_control_do(struct netd_control *c, const Swarm__V1__NetdRequest *m,
                                  const int *fds, size_t n_fds, struct netd_answer *a,
                                  struct sw_err *err);
/** netd_control_event() - log, and tell swarmd when it is there. */
void netd_control_event(struct netd_control *c, Swarm__V1__NetdEvent__Kind kind, uint64_t node,
                        uint64_t value, const char *text);

#endif

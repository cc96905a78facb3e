/* SPDX-License-Identifier: Apache-2.0
 * shimlink.h - the agent's control connection to one shim. Private to agent/sandbox. */
#ifndef SWARM_AGENT_SANDBOX_SHIMLINK_H
#define SWARM_AGENT_SANDBOX_SHIMLINK_H

#include <sys/types.h>

#include <swarm/v1/shim.pb-c.h>

#include "common/base/err.h"

struct uv_loop_s;
struct shimlink;

struct shimlink_events {
    void (*event)(const Swarm__V1__ShimEvent *event, void *arg); /* may call shimlink_free() */
    void (*end)(void *arg); /* once, the shim is gone or talks nonsense; may call shimlink_free() */
    void *arg;
};

/** shimlink_new() - @fd: owned, also on failure */
[[nodiscard]] int shimlink_new(struct shimlink **out, struct uv_loop_s *loop, int fd,
                               const struct shimlink_events *events, struct sw_err *err);
void shimlink_free(struct shimlink *l); /* NULL is fine */
/** shimlink_send() - @req: as for wire_add_request(). @fds: owned, at most FDIO_FDS */
[[nodiscard]] int shimlink_send(struct shimlink *l, ProtobufCMessage *req, const int *fds,
                                size_t n_fds, struct sw_err *err);
/** shimlink_peer() - the process at the other end of a link from shimlink_connect(); 0 on error. */
pid_t shimlink_peer(const struct shimlink *l);
/** shimlink_connect() - connect to the socket in the bundle @dir.
 * Return: descriptor; -ENOENT, -ECONNREFUSED when no shim listens; -errno. */
[[nodiscard]] int shimlink_connect(int dir);

#endif

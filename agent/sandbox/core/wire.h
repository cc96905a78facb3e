/* SPDX-License-Identifier: Apache-2.0
 * wire.h - framing on the shim's socket, and the small files of a bundle.
 *
 * A frame is a 4-byte little-endian length, 1 .. WIRE_FRAME_MAX, and that many bytes. */
#ifndef SWARM_AGENT_SANDBOX_CORE_WIRE_H
#define SWARM_AGENT_SANDBOX_CORE_WIRE_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define WIRE_HEAD        4
#define WIRE_FRAME_MAX   (4u << 20) /* an exec may carry a long environment */
#define WIRE_SPEC_MAX    (16u << 20)
#define WIRE_SOCKET      "shim.sock"
#define WIRE_SPEC        "spec.pb"
#define WIRE_EXIT        "exit"
#define WIRE_INTERRUPTED "halted"
#define WIRE_THAW        "thaw"   /* the container is to be paused only while swarmd is connected */
#define WIRE_CGROUP      "cgroup" /* symlink to the cgroup parent, if it is not the default */
#define WIRE_LOG_TO      "log.to" /* a LogTarget message from swarmd for swarm-logger */

/* The exit status of swarm-logger when its stdin was closed. 0 means that the whole log was
 * sent. */
#define WIRE_LOGGER_STOPPED 3

/** wire_add() - append a message as a frame. Return: 0 or -ENOMEM. */
[[nodiscard]] int wire_add(struct sw_buf *b, const ProtobufCMessage *msg);
/** wire_add_request(), wire_add_event() - the same for the ShimRequest or ShimEvent that has @body,
 * such as a ShimStop, as its member. */
[[nodiscard]] int wire_add_request(struct sw_buf *b, ProtobufCMessage *body);
[[nodiscard]] int wire_add_event(struct sw_buf *b, ProtobufCMessage *body);
/**
 * wire_take() - is a whole frame at the start of @p?
 * Return: length of its payload, behind WIRE_HEAD bytes; 0: more is needed; -1: no frame.
 */
[[nodiscard]] long wire_take(const uint8_t *p, size_t len);

/** wire_address() - "/proc/self/fd/<dir>/shim.sock": bundle paths are longer than sun_path. */
void wire_address(int dir, char out[64]);

/* How a container ended, as the shim leaves it in the file "exit". */
struct wire_exit {
    int code, signal;
    bool oom_killed, started;
    int64_t started_ns, finished_ns;
    bool lease_expired;
};
/** wire_exit_write() - atomic; no fsync. Return: 0 or -errno. */
[[nodiscard]] int wire_exit_write(int dir, const struct wire_exit *x);
/** wire_exit_read() - Return: 0, -ENOENT, SW_E_CORRUPT, -errno. */
[[nodiscard]] int wire_exit_read(int dir, struct wire_exit *x);

/** wire_interrupted_write() - mark the container as stopped by a shutdown of the node, which makes
 * its exit status meaningless. Creating the container again removes the mark. Return: 0 or
 * -errno. */
[[nodiscard]] int wire_interrupted_write(int dir);

#endif

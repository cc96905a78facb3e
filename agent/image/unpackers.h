/* SPDX-License-Identifier: Apache-2.0
 * unpackers.h - a pool of idle swarm-unpack processes.
 *
 * Starting the program takes longer than a small job, and a build runs several jobs per step. Idle
 * processes end a few seconds after the last job. Use the pool on the loop thread only. */
#ifndef SWARM_AGENT_IMAGE_UNPACKERS_H
#define SWARM_AGENT_IMAGE_UNPACKERS_H

#include "agent/image/child.h"

struct unpackers; /* opaque */
struct uv_loop_s;

/** unpackers_new() - @program is copied. */
struct unpackers *unpackers_new(struct uv_loop_s *loop, const char *program);
/** unpackers_free() - end the idle processes. The pool itself is freed once all others have been
 * returned. Accepts NULL. */
void unpackers_free(struct unpackers *u);
/** unpackers_take() - take or start a process for a thread, until unpackers_back().
 * Return: 0; -errno. */
[[nodiscard]] int unpackers_take(struct unpackers *u, struct child *out, struct sw_err *err);
/** unpackers_back() - return @c after a successful job, or as CHILD_INIT if the thread has closed
 * it. */
void unpackers_back(struct unpackers *u, struct child *c);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * pause_hold.h - pause a container for the duration of an operation of swarmd.
 *
 * Unlike "docker pause", such a pause must not outlive swarmd. While it lasts, the bundle has the file
 * WIRE_THAW. The shim thaws the container if it finds that file when swarmd has disconnected. The next
 * swarmd does the same, in case it is faster. Holds are counted, so operations may overlap.
 * Loop thread only. */
#ifndef SWARM_AGENT_SANDBOX_PAUSE_HOLD_H
#define SWARM_AGENT_SANDBOX_PAUSE_HOLD_H

#include "agent/sandbox/container.h"

enum pause_hold_state {
    PAUSE_HOLD_FREEZING,
    PAUSE_HOLD_FROZEN,
    PAUSE_HOLD_LOST, /* the container was unpaused or stopped, or could not be frozen */
};

/** pause_hold_take() - begin to freeze @c, unless it is paused already. @token identifies this pause,
 * also among the sandboxes of one container. Return: 0; as container_pause(); -errno. */
[[nodiscard]] int pause_hold_take(struct container *c, uint64_t *token, struct sw_err *err);

/** pause_hold_state() - the state of the pause @token, by the container's cgroup. */
enum pause_hold_state pause_hold_state(const struct container *c, uint64_t token);

/** pause_hold_release() - give up one hold, which may be lost. The last one thaws the container,
 * unless a user had paused it. Return: true if it was thawed. */
bool pause_hold_release(struct container *c, uint64_t token);

/** container_paused_ns() - for how long @c has been paused in all, for whatever reason. */
int64_t container_paused_ns(const struct container *c);

#endif

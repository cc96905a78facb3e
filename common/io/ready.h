/* SPDX-License-Identifier: Apache-2.0
 * ready.h - tell whoever started this daemon that it answers requests. */
#ifndef SWARM_COMMON_IO_READY_H
#define SWARM_COMMON_IO_READY_H

#include "common/base/err.h"

/**
 * sw_ready() - send "READY=1" to the socket that NOTIFY_SOCKET names, as systemd wants it of a
 *              service with Type=notify
 *
 * Return: 0, also when nobody wants to know; -errno.
 * Source: sd_notify(3), "Notes": the protocol.
 */
[[nodiscard]] int sw_ready(struct sw_err *err);

#endif

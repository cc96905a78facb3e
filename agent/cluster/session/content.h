/* SPDX-License-Identifier: Apache-2.0
 * content.h - fetch the data of a task's secret or config from the leader. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_CONTENT_H
#define SWARM_AGENT_CLUSTER_SESSION_CONTENT_H

#include "agent/cluster/session/session.h"

/**
 * session_ask_content() - request the data of one secret or config
 * @done: called once, never from within this call. @err->code is 0 on success. @reply is borrowed
 *        and is wiped when @done returns.
 *
 * Return: 0; < 0 if the request could not be sent, in which case @done is not called.
 */
[[nodiscard]] int session_ask_content(struct session *s, const Swarm__V1__ContentRequest *req,
                                      void (*done)(void *done_arg,
                                                   const Swarm__V1__ContentReply *reply,
                                                   const struct sw_err *err),
                                      void *done_arg, struct sw_err *err);

#endif

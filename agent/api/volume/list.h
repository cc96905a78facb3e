/* SPDX-License-Identifier: Apache-2.0
 * list.h - the volumes of this node, named and anonymous, in the format of GET /volumes. */
#ifndef SWARM_AGENT_API_VOLUME_LIST_H
#define SWARM_AGENT_API_VOLUME_LIST_H

#include "agent/api/api_priv.h"

/** api_volume_list() - list the volumes that match @filters, which is Docker's JSON or NULL. @out: a
 * new array. Return: 0; SW_E_INVALID for an invalid filter. */
[[nodiscard]] int api_volume_list(const struct agent_api *a, const char *filters, json_t **out,
                                  struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * release.h - the number of a release, and which releases work together. Pure.
 *
 * Nodes report their number, and the cluster stores the one that all of its nodes have. A node or a
 * client works with its own release and the previous one. No feature has a number of its own: what
 * the previous release would misread waits for SW_RELEASE (manager/view/node/release.h). */
#ifndef SWARM_COMMON_RULES_NODE_RELEASE_H
#define SWARM_COMMON_RULES_NODE_RELEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/strs.h"

#define SW_RELEASE               17u
#define SW_RELEASE_NAME          "3.0"
#define SW_RELEASE_PREVIOUS      16u
#define SW_RELEASE_PREVIOUS_NAME "2.0"

/* In the requests of the program "swarm" and the answers of the API, from 2.0 on. */
#define SW_RELEASE_HEADER "Swarm-Release"

/** sw_release_of_version() - the number of a version of swarm, such as "2.0.0+git20270110". It is 0
 * for any version before the previous release, and SW_RELEASE + 1 for any after this one. */
uint32_t sw_release_of_version(const char *version);

/** sw_release_admit() - check that @who, which runs @release, can be a node of a cluster that has
 * the number @cluster. Return: 0; SW_E_PRECONDITION, with what to do. */
[[nodiscard]] int sw_release_admit(const char *who, uint32_t release, uint32_t cluster,
                                   struct sw_err *err);

/** sw_release_check_client() - check that a client with the number @client is at most one release away
 * from a daemon with the number @daemon. Return: 0; SW_E_PRECONDITION, with what to do. */
[[nodiscard]] int sw_release_check_client(uint32_t client, uint32_t daemon, struct sw_err *err);

/** sw_release_refuse() - say that @what, such as "a deploy", must wait until the nodes named in
 * @missing are upgraded. Return: SW_E_PRECONDITION. */
[[nodiscard]] int sw_release_refuse(const char *what, const struct sw_strs *missing,
                                    struct sw_err *err);

#endif

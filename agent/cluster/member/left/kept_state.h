/* SPDX-License-Identifier: Apache-2.0
 * kept_state.h - the cluster's state that a manager keeps when it leaves with what may be the last copy.
 *
 * A directory STATE-DIR/left/TIME gets identity.pb, node.pb and manager/ unchanged, so whatever autolock
 * has encrypted stays encrypted. Moving the three back makes the node that manager again. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_LEFT_KEPT_STATE_H
#define SWARM_AGENT_CLUSTER_MEMBER_LEFT_KEPT_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define KEPT_STATES_MAX                                                                            \
    3 /* more than one, since a mistaken leave is often followed by init and leave */

/**
 * kept_state_begin() - create the directory, with hard links to identity.pb and node.pb
 * @now_ns: the wall clock, for its name
 * @out:    returned, the path; release with sw_free()
 *
 * Return: 0; -errno, and nothing is left behind.
 */
[[nodiscard]] int kept_state_begin(const char *state_dir, int64_t now_ns, char **out,
                                   struct sw_err *err);

/** kept_state_finish() - move the directory of the manager, which must have exited, to @kept, and
 * delete the oldest of the other kept states. 
 * Return: 0; -ENOENT if there is no such directory, and @kept is deleted; another -errno, for example for
 * a mount point, and both stay. */
[[nodiscard]] int kept_state_finish(const char *state_dir, const char *kept, struct sw_err *err);

/** kept_state_keep_in_place() - instead of kept_state_begin(), rename identity.pb and node.pb to
 * identity.left and node.left. That needs no new inode. Return: false if they have kept their names. */
bool kept_state_keep_in_place(const char *state_dir);
/** kept_state_delete_in_place() - delete those two files, if they exist. */
void kept_state_delete_in_place(const char *state_dir);

#endif

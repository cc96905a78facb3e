/* SPDX-License-Identifier: Apache-2.0
 * upgrade.h - what swarmd does about earlier releases, before it creates its modules.
 *
 * Both functions block, and the caller must hold the lock of the state directory. */
#ifndef SWARM_AGENT_DAEMON_UPGRADE_UPGRADE_H
#define SWARM_AGENT_DAEMON_UPGRADE_UPGRADE_H

#include "common/base/err.h"

struct upgrade_node { /* all borrowed for the call */
    const char *hostname;
    const char *state_dir;
    const char *run_dir;     /* only for upgrade_check() */
    const char *libexec_dir; /* the same; contains the programs of this release */
};

/** upgrade_check() - check that this release can adopt the running containers. It changes nothing.
 * Return: 0; SW_E_PRECONDITION, with what to do; -errno. */
[[nodiscard]] int upgrade_check(const struct upgrade_node *node, struct sw_err *err);

/** upgrade_migrate() - convert what earlier releases have stored. After a failure, swarmd must not
 * start; the next call continues. Return: 0; SW_E_CORRUPT for an error of the database; -errno. */
[[nodiscard]] int upgrade_migrate(const struct upgrade_node *node, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * journal.h - the command line that prints the log of a node's daemons for a fault report. */
#ifndef SWARM_COMMON_RULES_JOURNAL_H
#define SWARM_COMMON_RULES_JOURNAL_H

/* "--unit swarmd" would also select the output of containers with the journald log driver. The
 * second match selects systemd's messages about the unit, such as the signal that ended it. */
#define SW_JOURNAL_COMMAND                                                                         \
    "journalctl", "--quiet", "--no-pager", "--no-hostname", "--utc", "--lines=1000",               \
        "--output=short-iso-precise", "_SYSTEMD_UNIT=swarmd.service",                              \
        "_SYSTEMD_UNIT=swarm-node.service", "_TRANSPORT=stdout", "+", "_PID=1",                    \
        "UNIT=swarmd.service"

#endif

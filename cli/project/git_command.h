/* SPDX-License-Identifier: Apache-2.0
 * git_command.h - how this folder runs Git. Private to it. */
#ifndef SWARM_CLI_PROJECT_GIT_COMMAND_H
#define SWARM_CLI_PROJECT_GIT_COMMAND_H

constexpr unsigned GIT_TIMEOUT_S = 60;

/* The first words of a command that runs in @dir. A Git hook that deploys has these variables, and with them "-C" would
 * select the wrong work tree. */
#define GIT_IN(dir)                                                                                \
    "env", "-u", "GIT_DIR", "-u", "GIT_WORK_TREE", "-u", "GIT_INDEX_FILE", "LC_ALL=C", "git",      \
        "--literal-pathspecs", "-C", (dir)

#endif

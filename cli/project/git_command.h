/* SPDX-License-Identifier: Apache-2.0
 * git_command.h - how this folder runs Git. Private to it. */
#ifndef SWARM_CLI_PROJECT_GIT_COMMAND_H
#define SWARM_CLI_PROJECT_GIT_COMMAND_H

constexpr unsigned GIT_TIMEOUT_S = 60;

/* The first words of a command that runs in @dir. */
#define GIT_IN(dir) "git", "--literal-pathspecs", "-C", (dir)

/* For process_options. A Git hook that deploys has the first three, and with them "-C" would select the wrong work tree. */
static const char *const git_variables[] = { "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE",
                                             "LC_ALL=C", nullptr };

#endif

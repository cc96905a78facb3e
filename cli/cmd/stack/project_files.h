/* SPDX-License-Identifier: Apache-2.0
 * project_files.h - the relative mounts of "swarm deploy". See cli/project/README.md. */
#ifndef SWARM_CLI_CMD_STACK_PROJECT_FILES_H
#define SWARM_CLI_CMD_STACK_PROJECT_FILES_H

#include "cli/cmd/stack/stack_deploy.h"

/** project_files_prefetch() - announce the first request of project_files_prepare(). */
void project_files_prefetch(struct deploy *d);
/** project_files_prepare() - rewrite the relative mounts of d->wanted, fill d->parts, and print what is
 * sent and what is left out. It changes nothing in the cluster.
 * Return: 0; SW_E_UNSUPPORTED if the daemon is not swarmd; as project_archive_make(); the API's error. */
[[nodiscard]] int project_files_prepare(struct deploy *d, struct sw_err *err);

/** project_files_take_changes() - remove the references to parts from @changes, a result of spec_diff(),
 * and add the targets of their mounts to @targets. */
void project_files_take_changes(json_t *changes, struct strv *targets);

#endif

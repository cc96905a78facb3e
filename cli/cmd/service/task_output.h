/* SPDX-License-Identifier: Apache-2.0
 * task_output.h - print the output of a growing set of tasks, each line once, across lost
 * connections and changes of the leader. */
#ifndef SWARM_CLI_CMD_SERVICE_TASK_OUTPUT_H
#define SWARM_CLI_CMD_SERVICE_TASK_OUTPUT_H

#include "cli/cmd/command.h"

struct task_output; /* opaque */

/** task_output_new() - @cli and @client are borrowed. @prefix: begin each line with its task and
 * node. Return: release with task_output_free(). */
struct task_output *task_output_new(struct cli *cli, struct client *client, bool prefix);
void task_output_free(struct task_output *o);

/** task_output_note() - take the latest state of @task (borrowed), an object of the API. Its log is
 * followed once it has started. */
void task_output_note(struct task_output *o, const json_t *task);

/** task_output_poll() - wait up to @ms milliseconds for output or a signal, and print the output to
 * stdout and stderr. A log that cannot be read causes a warning. Return: true if there was output. */
bool task_output_poll(struct task_output *o, int ms);

/** task_output_is_complete() - true if the started tasks have ended and nothing is left to print. */
bool task_output_is_complete(const struct task_output *o);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * file_update.h - new content for a secret or a config. @kind is "secret" or "config". */
#ifndef SWARM_CLI_CMD_RESOURCE_FILE_UPDATE_H
#define SWARM_CLI_CMD_RESOURCE_FILE_UPDATE_H

#include "cli/cmd/common.h"

/** file_read() - what @path holds ("-": standard input) becomes the "Data" of @spec.
 * Return: 0; SW_E_INVALID: empty or too large; -errno. */
int file_read(const char *kind, const char *path, json_t *spec, struct sw_err *err);

struct file_post { /* all borrowed */
    const char *kind;
    const json_t *old; /* the object as it was read */
    json_t *spec;
    bool all_users;     /* false: the services of its stack are posted next */
    const char *signal; /* NULL: tasks are replaced */
};

#define FILE_NEW_CONTENT 1

/** file_post() - Return: 0; FILE_NEW_CONTENT: it had another one; errors of the requests. */
int file_post(struct cli *cli, const struct file_post *p, struct sw_err *err);

/** file_update() - the command. Return: 0; 1: a service did not converge, as was printed; < 0. */
int file_update(struct cli *cli, const struct args *args, const char *kind, struct sw_err *err);
extern const struct option file_update_options[];

#endif

/* SPDX-License-Identifier: Apache-2.0
 * file_update.h - replace the content of a secret or a config. @kind is "secret" or "config". */
#ifndef SWARM_CLI_CMD_RESOURCE_FILE_UPDATE_H
#define SWARM_CLI_CMD_RESOURCE_FILE_UPDATE_H

#include "cli/cmd/common.h"

/** file_read() - set the "Data" of @spec to the content of @path ("-" for standard input).
 * Return: 0; SW_E_INVALID if it is empty or too large; -errno. */
[[nodiscard]] int file_read(const char *kind, const char *path, json_t *spec, struct sw_err *err);

struct file_post { /* all borrowed */
    const char *kind;
    const json_t *old; /* the object before the update */
    json_t *spec;
    bool all_users;     /* false: skip the services of its stack, which the caller updates next */
    const char *signal; /* signal the tasks; NULL: replace them */
};

#define FILE_NEW_CONTENT 1

/** file_post() - send the update. Return: 0; FILE_NEW_CONTENT if the content changed; otherwise as
 * client_call(). */
[[nodiscard]] int file_post(struct cli *cli, const struct file_post *p, struct sw_err *err);

/** file_update() - run "secret update" or "config update". Return: 0; 1 if a service did not
 * converge, which has been reported; < 0 on errors. */
[[nodiscard]] int file_update(struct cli *cli, const struct args *args, const char *kind,
                              struct sw_err *err);
extern const struct option file_update_options[];

#endif

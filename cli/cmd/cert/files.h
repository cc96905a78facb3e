/* SPDX-License-Identifier: Apache-2.0
 * files.h - read PEM files and credentials for external account binding as users save them. */
#ifndef SWARM_CLI_CMD_CERT_FILES_H
#define SWARM_CLI_CMD_CERT_FILES_H

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/err.h"

/** cert_file_read_pem() - append the blocks of the file @path ("-" for standard input) to @out.
 * Return: 0; SW_E_INVALID, naming the file and line; -errno. */
[[nodiscard]] int cert_file_read_pem(const char *path, struct sw_buf *out, struct sw_err *err);

/**
 * cert_file_parse_eab() - set EABKeyID and EABKey in the object @settings
 * @text: the file, which is modified. It has the two values on two lines, or with names such as eab_kid
 *        and eab_hmac_key as JSON, YAML or assignments.
 *
 * Return: 0; SW_E_INVALID, with a message that quotes nothing.
 */
[[nodiscard]] int cert_file_parse_eab(struct sw_buf *text, json_t *settings, struct sw_err *err);

#endif

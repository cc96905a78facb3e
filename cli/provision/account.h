/* SPDX-License-Identifier: Apache-2.0
 * account.h - the name and the SSH keys of an account for "node grant". Pure. */
#ifndef SWARM_CLI_PROVISION_ACCOUNT_H
#define SWARM_CLI_PROVISION_ACCOUNT_H

#include "cli/base/mem.h"
#include "common/base/err.h"

/** account_check_name() - accept only names that mean one user in sudoers(5). Return: 0; SW_E_INVALID. */
[[nodiscard]] int account_check_name(const char *name, struct sw_err *err);

/** account_parse_keys() - read a file of public keys in OpenSSH's format. Anything else is refused, so that a
 * private key never leaves this computer.
 * @file: converted to UTF-8 in place
 * @out:  returned, release with sw_free(); the lines for authorized_keys
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int account_parse_keys(struct sw_buf *file, char **out, struct sw_err *err);

#endif

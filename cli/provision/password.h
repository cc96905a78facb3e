/* SPDX-License-Identifier: Apache-2.0
 * password.h - read a password from the terminal or from a file.
 *
 * The password replaces the contents of @out, without a line ending. The caller releases @out with
 * sw_secret_buf_fini(). */
#ifndef SWARM_CLI_PROVISION_PASSWORD_H
#define SWARM_CLI_PROVISION_PASSWORD_H

#include "common/base/buf.h"
#include "common/base/err.h"

#define PASSWORD_NO_TERMINAL 1

/** password_prompt() - show @prompt on the controlling terminal and read a line without echo.
 * Return: 0; PASSWORD_NO_TERMINAL; SW_E_CANCELED after Ctrl-C or Ctrl-D; SW_E_DEADLINE after five
 * minutes. */
[[nodiscard]] int password_prompt(const char *prompt, struct sw_buf *out, struct sw_err *err);

/** password_read() - read the first line of the file @path, or of standard input if it is "-".
 * Return: 0; SW_E_INVALID if it is empty or too long; SW_E_DEADLINE; -errno. */
[[nodiscard]] int password_read(const char *path, struct sw_buf *out, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * command_line.h - split a command of a compose file that is written as one string.
 *
 * No shell runs the command. Quotes and backslashes work as in one, "\n" and "\t" stand for those
 * characters, and "#" is an ordinary character. `...` and $(...) stay in one word, unevaluated.
 *
 * The command ends at the first unquoted ; & | < or > that is not inside a word, and at a
 * redirection such as "2>file". Docker Compose also ends it inside a word, which would truncate
 * "db://h/x?a=1&b=2". Stack files have other rules: see text_words().
 * Source: github.com/mattn/go-shellwords, which Docker Compose uses. */
#ifndef SWARM_CLI_SCHEMA_COMMAND_LINE_H
#define SWARM_CLI_SCHEMA_COMMAND_LINE_H

#include "cli/base/mem.h"
#include "common/base/err.h"

struct command_line_operators {
    char kept;        /* the first operator that was kept inside a word, or 0 */
    const char *rest; /* the text from the operator that ended the command, or "" */
};

/** command_line_split() - append the words of @text to @out, and fill @found.
 * Return: 0; SW_E_INVALID if a quote or a substitution is not closed. */
[[nodiscard]] int command_line_split(const char *text, struct strv *out,
                                     struct command_line_operators *found, struct sw_err *err);

#endif

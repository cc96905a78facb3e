/* SPDX-License-Identifier: Apache-2.0
 * redact.h - removes what may be confidential from log lines and error messages. Pure.
 *
 * A message can quote a command, a mount option or a URL, so words are kept only if they are known
 * to be harmless: the words of our own messages, allowed names, IP addresses, times, small numbers,
 * and the numbers and IDs after the keys of our log lines. In quotation marks, only allowed names
 * are kept. The output of a health check, hook or plugin is dropped as a whole. */
#ifndef SWARM_CLI_DOCTOR_REDACT_H
#define SWARM_CLI_DOCTOR_REDACT_H

#include "cli/base/js.h"

struct redactor; /* opaque */

/** redactor_new() - Return: release with redactor_free(). */
struct redactor *redactor_new(void);
void redactor_free(struct redactor *r);
SW_DEFINE_CLEANUP(redactor_free, struct redactor *);

/** redactor_allow() - always keep the word @name (copied), because the report has it anyway. */
void redactor_allow(struct redactor *r, const char *name);
/** redactor_deny() - remove the words of @value (copied) that have four bytes or more, even if they
 * look harmless. This is for a password that is a number or an ordinary word. */
void redactor_deny(struct redactor *r, const char *value);

/** redact() - Return: @text with "***" for each run of removed words; release with sw_free(). */
char *redact(const struct redactor *r, const char *text);

#endif

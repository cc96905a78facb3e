/* SPDX-License-Identifier: Apache-2.0
 * private.h - helpers shared by the files of this module. */
#ifndef SWARM_COMMON_DOCKERFILE_PRIVATE_H
#define SWARM_COMMON_DOCKERFILE_PRIVATE_H

#include "common/dockerfile/dockerfile.h"

/** space_at() - length in bytes of the whitespace character at @s, or 0 if there is none. */
size_t space_at(const char *s);
/** is_gap() - whether @c separates the words of an instruction. */
bool is_gap(char c);

/** instruction_split() - parse @line, one instruction with its continuation lines already joined.
 * @out must be zeroed.
 * Return: 0; SW_E_INVALID. */
int instruction_split(const char *line, char escape, struct instruction *out, struct sw_err *err);

/** split_words() - split @s at unquoted whitespace. Quotes and escapes are kept for expand.h. */
void split_words(const char *s, char escape, struct sw_strs *out);

/** here_documents() - add an entry, still without its text, for each here-document marker in @in,
 * which must not be in JSON form.
 * Return: 0; -ENOMEM. */
int here_documents(struct instruction *in, struct sw_err *err);

#endif

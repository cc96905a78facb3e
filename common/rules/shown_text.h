/* SPDX-License-Identifier: Apache-2.0
 * shown_text.h - make text from a remote server safe to print on a terminal and to log. */
#ifndef SWARM_COMMON_RULES_SHOWN_TEXT_H
#define SWARM_COMMON_RULES_SHOWN_TEXT_H

#include <stddef.h>

/** sw_shown_text() - in the string @s, replace each byte of a control character (C0, DEL, C1) or of
 * invalid UTF-8 with an escape such as "\x1b". @size is that of the buffer; the result is truncated
 * to fit. A second call changes nothing. */
void sw_shown_text(char *s, size_t size);

/** sw_shown_copy() - the same for a copy of @s, which is not truncated. Release with sw_free(). */
char *sw_shown_copy(const char *s);

#endif

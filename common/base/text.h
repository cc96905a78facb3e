/* SPDX-License-Identifier: Apache-2.0
 * text.h - normalize the encoding and line endings of text files that users edit. Pure.
 *
 * Editors and shells add byte order marks, write UTF-16 (PowerShell's ">", Notepad's "Unicode") and
 * end lines with CR LF. Every text file that a user may have saved goes through sw_text_clean()
 * before it is parsed. Data that must be preserved byte for byte (secrets, configs) does not. */
#ifndef SWARM_COMMON_BASE_TEXT_H
#define SWARM_COMMON_BASE_TEXT_H

#include <stddef.h>

#include "common/base/buf.h"
#include "common/base/err.h"

/**
 * sw_text_clean() - convert a whole file, in place, to UTF-8 with LF line endings
 *
 * UTF-8 and UTF-16 in either byte order are recognized by their byte order mark, UTF-16 also
 * without one. Invalid UTF-8 is passed through; see sw_text_is_utf8(). A lone CR ends a line only
 * if the file contains no LF. Afterwards @text->data is a NUL-terminated string, even if empty.
 *
 * Return: 0; SW_E_INVALID for UTF-32, an unpaired surrogate or a NUL byte (the message starts with
 * "line 3: " and does not name the file); -ENOMEM.
 */
int sw_text_clean(struct sw_buf *text, struct sw_err *err);

/** sw_text_char_len() - length in bytes of the UTF-8 character at the start of the string @s, or 0 if
 * it is invalid. */
size_t sw_text_char_len(const char *s);
/** sw_text_is_utf8() - true if all of @s is valid UTF-8. */
bool sw_text_is_utf8(const char *s);
/** sw_text_repair() - replace each invalid UTF-8 sequence with '?', in place. JSON and protobuf
 * accept only valid UTF-8, so use this on text that was truncated or comes from outside. */
void sw_text_repair(char *s);

/** sw_text_blank() - length in bytes of the blank at @s, or 0 if there is none. Blanks are space,
 * tab, and the no-break and zero-width spaces found in text copied from web pages. */
size_t sw_text_blank(const char *s);
/** sw_text_trim() - strip blanks from both ends, in place. Return: the start of the text. */
char *sw_text_trim(char *s);
/** sw_text_hides() - true if @s contains a no-break or zero-width space. */
bool sw_text_hides(const char *s);

#define SW_TEXT_NOT_UTF8 "not UTF-8 (an older code page?): save the file as UTF-8"

#endif

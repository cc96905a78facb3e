/* SPDX-License-Identifier: Apache-2.0
 * text.h - text files that users edit. Pure.
 *
 * Such a file is UTF-8, and may have a byte order mark and CR LF line endings. It goes through
 * sw_text_clean() before it is parsed. Data that must be preserved byte for byte (secrets, configs)
 * does not. An invisible space is U+00A0, U+200B, U+202F or U+FEFF. It never separates words, so a
 * parser refuses it where a reader would take it for a separator. */
#ifndef SWARM_COMMON_BASE_TEXT_H
#define SWARM_COMMON_BASE_TEXT_H

#include <stddef.h>

#include "common/base/buf.h"
#include "common/base/err.h"

/**
 * sw_text_clean() - remove the byte order mark of a whole file and end its lines with LF, in place
 *
 * Invalid UTF-8 is passed through; see sw_text_is_utf8(). A lone CR ends a line only if the file
 * contains no LF. Afterwards @text->data is a NUL-terminated string, even if empty.
 *
 * Return: 0; SW_E_INVALID for a NUL byte, as in UTF-16 (the message starts with "line 3: " and does
 * not name the file); -ENOMEM.
 */
[[nodiscard]] int sw_text_clean(struct sw_buf *text, struct sw_err *err);
/** sw_text_clean_strict() - the same, but also refuse an invisible space outside comment lines. */
[[nodiscard]] int sw_text_clean_strict(struct sw_buf *text, struct sw_err *err);

/** sw_text_char_len() - length in bytes of the UTF-8 character at the start of the string @s, or 0 if
 * it is invalid. */
size_t sw_text_char_len(const char *s);
/** sw_text_is_utf8() - true if all of @s is valid UTF-8. */
bool sw_text_is_utf8(const char *s);
/** sw_text_repair() - replace each invalid UTF-8 sequence with '?', in place. JSON and protobuf
 * accept only valid UTF-8, so use this on text that was truncated or comes from outside. */
void sw_text_repair(char *s);

/** sw_text_starts(), sw_text_ends() - whether @s begins or ends with @part. */
bool sw_text_starts(const char *s, const char *part);
bool sw_text_ends(const char *s, const char *part);

/** sw_text_percent_encode() - append the @n bytes at @s, as "%2F" unless they are letters, digits or
 * in @keep (RFC 3986, section 2.1). If @keep has a space, that becomes "+", as in forms. */
void sw_text_percent_encode(struct sw_buf *out, const char *s, size_t n, const char *keep);

/** sw_text_trim() - strip spaces and tabs from both ends, in place. Return: the start of the text. */
char *sw_text_trim(char *s);
/** sw_text_hides() - true if @s contains an invisible space. */
bool sw_text_hides(const char *s);
/** sw_text_hides_unquoted() - the same, outside the quotes of a shell. */
bool sw_text_hides_unquoted(const char *s);
/** sw_text_is_padded() - true if @s begins or ends with an invisible space. */
bool sw_text_is_padded(const char *s);

/* Labels and secrets are stored as they were given, and parsed at each use. Release 1.9 accepted
 * more in them, and a running route must not fail after an upgrade. Do not use these for files. */

/** sw_text_trim_stored() - sw_text_trim() that also strips invisible spaces. */
char *sw_text_trim_stored(char *s);
/** sw_text_clean_stored() - sw_text_clean() that also reads ASCII which Windows saved as UTF-16. */
[[nodiscard]] int sw_text_clean_stored(struct sw_buf *text, struct sw_err *err);

#define SW_TEXT_NOT_UTF8  "not UTF-8 (an older code page?): save the file as UTF-8"
#define SW_TEXT_ZERO_BYTE "unexpected zero byte (UTF-16?): save the file as UTF-8"
#define SW_TEXT_INVISIBLE "found a no-break or zero-width space: remove it, or type a normal space"

#endif

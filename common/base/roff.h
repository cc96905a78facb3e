/* SPDX-License-Identifier: Apache-2.0
 * roff.h - write manual pages in the man(7) format. */
#ifndef SWARM_COMMON_BASE_ROFF_H
#define SWARM_COMMON_BASE_ROFF_H

#include "common/base/buf.h"

/** sw_roff_text() - append @text, escaped so that roff reads none of it as a request, whether it
 * starts a line or not. Newlines are kept. */
void sw_roff_text(struct sw_buf *out, const char *text);
/**
 * sw_roff_head() - append the title line and the NAME section
 * @section: for example "8"
 * @brief:   one-line description, cut at the first ':', '.' or ';'
 * @version: the program's version
 */
void sw_roff_head(struct sw_buf *out, const char *name, const char *section, const char *brief,
                  const char *version);
/**
 * sw_roff_option() - append the heading of an option's paragraph: "-n, --name VALUE"
 * @letter: the short option, or 0 if there is none
 * @value:  the name of the argument; NULL or "" if the option takes none
 */
void sw_roff_option(struct sw_buf *out, char letter, const char *name, const char *value);

#endif

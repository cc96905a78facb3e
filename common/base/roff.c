/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/roff.h"

#include <ctype.h>
#include <string.h>

void sw_roff_text(struct sw_buf *out, const char *text)
{
    bool at_begin = true;

    for (const char *p = text; *p != '\0'; p++) {
        if (at_begin && (*p == '.' || *p == '\''))
            sw_buf_puts(out, "\\&");
        at_begin = *p == '\n';
        if (*p == '\\')
            sw_buf_puts(out, "\\e");
        else if (*p == '-')
            sw_buf_puts(out, "\\-"); /* an ASCII minus that can be copied, not a hyphen */
        else if (*p == '\'')
            sw_buf_puts(out, "\\(aq");
        else
            sw_buf_putc(out, *p);
    }
}

void sw_roff_head(struct sw_buf *out, const char *name, const char *section, const char *brief,
                  const char *version)
{
    size_t n = strcspn(brief, ":.;");

    sw_buf_puts(out, ".TH \"");
    for (const char *p = name; *p != '\0'; p++)
        sw_buf_putc(out, (char)toupper((unsigned char)*p));
    sw_buf_printf(out, "\" %s \"\" \"swarm %s\" \"swarm\"\n.SH NAME\n", section, version);
    sw_roff_text(out, name);
    sw_buf_printf(out, " \\- %.*s\n", (int)n, brief);
}

void sw_roff_option(struct sw_buf *out, char letter, const char *name, const char *value)
{
    sw_buf_puts(out, ".TP\n");
    if (letter != 0)
        sw_buf_printf(out, "\\fB\\-%c\\fR, ", letter);
    sw_buf_puts(out, "\\fB\\-\\-");
    sw_roff_text(out, name);
    sw_buf_puts(out, "\\fR");
    if (value != NULL && value[0] != '\0') {
        sw_buf_puts(out, " \\fI");
        sw_roff_text(out, value);
        sw_buf_puts(out, "\\fR");
    }
    sw_buf_putc(out, '\n');
}

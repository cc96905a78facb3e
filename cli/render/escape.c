/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/render/escape.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/shown_text.h"

/* Return: the position after the character. */
static const char *escape_char(struct sw_buf *out, const char *s)
{
    const size_t len = SW_MAX(sw_text_char_len(s), (size_t)1);
    char shown[sizeof("\\xc2\\x9b")] = "";

    memcpy(shown, s, len);
    sw_shown_text(shown, sizeof(shown));
    sw_buf_puts(out, shown);
    return s + len;
}

void escape_value(struct sw_buf *out, const char *text)
{
    while (*text != '\0') {
        size_t ascii = 0;

        while (text[ascii] >= ' ' && text[ascii] <= '~')
            ascii++;
        sw_buf_add(out, text, ascii);
        text = ascii > 0 ? text + ascii : escape_char(out, text);
    }
}

void escape_lines(struct sw_buf *out, const char *text)
{
    while (*text != '\0') {
        if (*text == '\t' || *text == '\n' || (*text == '\r' && text[1] == '\n'))
            sw_buf_putc(out, *text++);
        else
            text = escape_char(out, text);
    }
}

json_t *escape_json(json_t *value)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *copy, *member;
    const char *key;

    if (json_is_string(value)) {
        escape_value(&text, json_string_value(value));
        return json_string(sw_buf_str(&text));
    }
    if (json_is_array(value)) {
        copy = json_array();
        for (size_t i = 0; i < json_array_size(value); i++)
            json_array_append_new(copy, escape_json(json_array_get(value, i)));
        return copy;
    }
    if (!json_is_object(value))
        return json_incref(value);
    copy = json_object();
    json_object_foreach(value, key, member)
    {
        sw_buf_clear(&text);
        escape_value(&text, key);
        json_object_set_new(copy, sw_buf_str(&text), escape_json(member));
    }
    return copy;
}

void escape_print_line(FILE *to, const char *fmt, ...)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf shown = SW_BUF_INIT;
    va_list ap;
    char *raw;

    va_start(ap, fmt);
    if (vasprintf(&raw, fmt, ap) < 0)
        sw_out_of_memory();
    va_end(ap);
    escape_value(&shown, raw);
    free(raw);
    fprintf(to, "%s\n", sw_buf_str(&shown));
}

void escape_printf(FILE *to, const char *fmt, ...)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf shown = SW_BUF_INIT;
    va_list ap;
    char *raw;

    va_start(ap, fmt);
    if (vasprintf(&raw, fmt, ap) < 0)
        sw_out_of_memory();
    va_end(ap);
    escape_lines(&shown, raw);
    free(raw);
    fputs(sw_buf_str(&shown), to);
}

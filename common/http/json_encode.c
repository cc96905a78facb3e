/* SPDX-License-Identifier: Apache-2.0
 * json_encode.c - turn a JSON value into the text of a reply. */
#include <string.h>

#include "common/base/buf.h"
#include "common/http/docker.h"

static int append(const char *text, size_t len, void *arg)
{
    sw_buf_add(arg, text, len);
    return sw_buf_failed(arg) ? -1 : 0;
}

static bool needs_escape(unsigned char c)
{
    return c < ' ' || c == '"' || c == '\\';
}

/* RFC 8259 section 7. jansson has checked that @s is UTF-8. */
static void put_escaped(struct sw_buf *out, const char *s, size_t len)
{
    static const char special[] = "\"\\\b\f\n\r\t";
    static const char letters[] = "\"\\bfnrt";
    size_t from = 0;

    sw_buf_putc(out, '"');
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)s[i];
        const char *at;

        if (!needs_escape(c))
            continue;
        sw_buf_add(out, s + from, i - from);
        from = i + 1;
        at = memchr(special, c, sizeof(special) - 1);
        if (at != NULL)
            sw_buf_printf(out, "\\%c", letters[at - special]);
        else
            sw_buf_printf(out, "\\u%04X", c);
    }
    sw_buf_add(out, s + from, len - from);
    sw_buf_putc(out, '"');
}

/* Few strings need an escape sequence, so the copy is made on the assumption that there is none. */
static void put_string(struct sw_buf *out, const char *s, size_t len)
{
    uint8_t *at = sw_buf_reserve(out, len + 2);

    if (at == NULL)
        return;
    for (size_t i = 0; i < len; i++) {
        if (needs_escape((unsigned char)s[i])) {
            put_escaped(out, s, len);
            return;
        }
        at[i + 1] = (uint8_t)s[i];
    }
    at[0] = at[len + 1] = '"';
    sw_buf_commit(out, len + 2);
}

/* The output is that of JSON_COMPACT. jansson's own encoder takes several times as long for a list,
 * because it decodes every character and looks for cycles at every object. */
static void put_value(struct sw_buf *out, json_t *value)
{
    if (json_is_string(value)) {
        put_string(out, json_string_value(value), json_string_length(value));
    } else if (json_is_object(value)) {
        sw_buf_putc(out, '{');
        for (void *at = json_object_iter(value); at != NULL;) {
            put_string(out, json_object_iter_key(at), json_object_iter_key_len(at));
            sw_buf_putc(out, ':');
            put_value(out, json_object_iter_value(at));
            at = json_object_iter_next(value, at);
            if (at != NULL)
                sw_buf_putc(out, ',');
        }
        sw_buf_putc(out, '}');
    } else if (json_is_array(value)) {
        sw_buf_putc(out, '[');
        for (size_t i = 0; i < json_array_size(value); i++) {
            if (i > 0)
                sw_buf_putc(out, ',');
            put_value(out, json_array_get(value, i));
        }
        sw_buf_putc(out, ']');
    } else if (json_is_null(value)) {
        sw_buf_puts(out, "null");
    } else if (json_is_integer(value)) {
        sw_buf_printf(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    } else if (json_is_boolean(value)) {
        sw_buf_puts(out, json_is_true(value) ? "true" : "false");
    } else if (json_dump_callback(value, append, out, JSON_ENCODE_ANY) < 0) {
        out->failed = true;
    }
}

void http_json_append(struct sw_buf *out, json_t *value)
{
    if (value != NULL)
        put_value(out, value);
    else
        out->failed = true;
    json_decref(value);
}

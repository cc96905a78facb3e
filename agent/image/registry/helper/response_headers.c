/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/response_headers.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

void response_headers_fini(struct response_headers *h)
{
    sw_buf_fini(&h->fields);
}

static void add_field(struct sw_buf *fields, const char *line, size_t len)
{
    size_t indent = 0;

    while (indent < len && isblank((unsigned char)line[indent]))
        indent++;
    while (len > indent && isspace((unsigned char)line[len - 1]))
        len--;
    if (len == indent || (indent > 0 && fields->len == 0))
        return;
    if (indent > 0) /* obsolete line folding continues the previous field */
        fields->data[fields->len - 1] = ' ';
    sw_buf_add(fields, line + indent, len - indent);
    sw_buf_putc(fields, '\0');
}

bool response_headers_add(struct response_headers *h, const char *line, size_t len)
{
    h->received_bytes += len;
    if (h->received_bytes > RESPONSE_HEADERS_MAX_BYTES)
        return false;
    if (len >= 5 && strncasecmp(line, "HTTP/", 5) == 0) {
        sw_buf_clear(&h->fields);
        h->complete = false;
    } else if (len == 0 || *line == '\r' || *line == '\n') {
        h->complete = true;
    } else if (!h->complete) {
        add_field(&h->fields, line, strnlen(line, len));
    }
    return !sw_buf_failed(&h->fields);
}

const char *response_headers_get(const struct response_headers *h, const char *name,
                                 const char *after)
{
    const char *all = sw_buf_str(&h->fields);
    const char *field = after != NULL ? after + strlen(after) + 1 : all;
    size_t n = strlen(name);

    if (sw_buf_failed(&h->fields))
        return NULL;
    for (; field < all + h->fields.len; field += strlen(field) + 1)
        if (strncasecmp(field, name, n) == 0 && field[n] == ':')
            return field + n + 1 + strspn(field + n + 1, " \t");
    return NULL;
}

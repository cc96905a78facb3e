/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/batch.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

void proxy_batch_add(struct proxy_batch *b, enum proxy_reply expected, const char *format, ...)
{
    va_list args;
    size_t len;
    char *text;

    va_start(args, format);
    len = (size_t)vsnprintf(NULL, 0, format, args);
    va_end(args);
    text = sw_calloc(len + 2, 1);
    va_start(args, format);
    (void)vsnprintf(text, len + 1, format, args);
    va_end(args);
    text[len] = '\n';
    sw_array_reserve(b->commands, b->n, b->cap);
    b->commands[b->n++] = (struct proxy_command){ .text = text, .expected = expected };
}

bool proxy_batch_is_empty(const struct proxy_batch *b)
{
    return !b->replace_filter && b->allowed.n == 0 && b->n == 0 && b->forbidden.n == 0;
}

void proxy_batch_fini(struct proxy_batch *b)
{
    for (size_t i = 0; i < b->n; i++) {
        proxy_secret_free(b->commands[i].text);
        sw_free(b->commands[i].reply);
    }
    sw_free(b->commands);
    sw_strs_fini(&b->allowed);
    sw_strs_fini(&b->forbidden);
    *b = (struct proxy_batch){ 0 };
}

bool proxy_command_failed(const struct proxy_command *c)
{
    if (c->reply[0] == '\0') /* HAProxy ends every reply with a line break */
        return true;
    if (c->expected == PROXY_REPLY_EMPTY)
        return c->reply[strspn(c->reply, "\n")] != '\0';
    if (c->expected == PROXY_REPLY_REGISTERED)
        return strstr(c->reply, "New server registered") == NULL;
    return c->expected == PROXY_REPLY_DELETED && strstr(c->reply, "Server deleted") == NULL &&
           strstr(c->reply, "deleted in crtlist") == NULL;
}

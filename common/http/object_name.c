/* SPDX-License-Identifier: Apache-2.0 */
#include "common/http/object_name.h"

#include <string.h>
#include <strings.h>

#include "common/http/exchange.h"

#define REFUSED_HEADER "X-Swarm-Refused"
#define NAME_CHARSET   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

void http_set_object_name(struct http_request *req, const char *name)
{
    const size_t len = name != NULL ? strspn(name, NAME_CHARSET) : 0;

    if (len > 0 && len <= HTTP_OBJECT_NAME_MAX && name[len] == '\0')
        http_set_header(req, HTTP_OBJECT_NAME_HEADER, name);
}

static const char *find(const struct http_answer_head *head, const char *name)
{
    for (size_t i = 0; i < head->n_headers; i++) {
        if (strcasecmp(head->headers[i].name, name) == 0)
            return head->headers[i].value;
    }
    return NULL;
}

const char *http_object_name(const struct http_answer_head *head)
{
    return find(head, HTTP_OBJECT_NAME_HEADER);
}

void http_set_refused(struct http_request *req)
{
    http_set_header(req, REFUSED_HEADER, "1");
}

bool http_is_refused(const struct http_answer_head *head)
{
    return head->status >= 400 || find(head, REFUSED_HEADER) != NULL;
}

/* SPDX-License-Identifier: Apache-2.0
 * object_name.h - response headers with the name of the object that a request creates or changes, and whether it has.
 *
 * Clients usually send an ID, or the name in the body, and only the daemon that has the object can
 * resolve it. The header passes through proxies and tunnels to the audit log of the first node. */
#ifndef SWARM_COMMON_HTTP_OBJECT_NAME_H
#define SWARM_COMMON_HTTP_OBJECT_NAME_H

#include <stdbool.h>

#define HTTP_OBJECT_NAME_HEADER "X-Swarm-Object-Name"
#define HTTP_OBJECT_NAME_MAX    255 /* bytes */

struct http_answer_head;
struct http_request;

/** http_set_object_name() - set the header, before the response begins. @name is copied, and may be
 * NULL or unvalidated: it is ignored unless it consists of at most HTTP_OBJECT_NAME_MAX letters,
 * digits, '_', '.' and '-'. A URL, which may contain a token, is therefore never sent. */
void http_set_object_name(struct http_request *req, const char *name);
/** http_object_name() - Return: the header's value, borrowed from @head; NULL if it is absent. */
const char *http_object_name(const struct http_answer_head *head);

/** http_set_refused() - say that the request has changed nothing, although its status is below 400. */
void http_set_refused(struct http_request *req);
/** http_is_refused() - true for a status of 400 or above, and after http_set_refused(). */
bool http_is_refused(const struct http_answer_head *head);

#endif

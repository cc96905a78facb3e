/* SPDX-License-Identifier: Apache-2.0
 * record.h - which requests the audit log has, and which parts of them. No I/O. */
#ifndef SWARM_AGENT_API_AUDIT_RECORD_H
#define SWARM_AGENT_API_AUDIT_RECORD_H

#include <jansson.h>

#include "common/http/exchange.h"

#define AUDIT_TEXT_MAX 256 /* bytes of a logged path, value or name */

/** audit_is_logged() - true for a request that may change something, or that reads the data of a
 * container or the keys of the cluster. @path is as from http_path(). */
bool audit_is_logged(const char *method, const char *path);

/** audit_is_dry_run() - true if @req changes nothing because of its query. It is then not logged. */
bool audit_is_dry_run(const struct http_request *req);

/** audit_only_reads() - true if a logged request reads data and changes nothing. */
bool audit_only_reads(const char *method, const char *path);

/** audit_record_new() - Return: a new object with Method, Path and, if there are values that may be
 * logged, Query. */
json_t *audit_record_new(const struct http_request *req);
/** audit_record_add_response() - add Status to @record, the ID of the object that the response
 * reports as created, and the Name in its HTTP_OBJECT_NAME_HEADER. */
void audit_record_add_response(json_t *record, const struct http_answer_head *head);
/** audit_record_set() - add @text as the member @key of @object, unless it is NULL or empty. Control
 * characters and invalid UTF-8 are escaped, and it is cut at AUDIT_TEXT_MAX. */
void audit_record_set(json_t *object, const char *key, const char *text);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * text.h - bytes from the cluster as JSON strings. Pure.
 *
 * Names, images and errors come from users, nodes and programs: any bytes, any length. One that is
 * no UTF-8 would make the whole event fail, so what is wrong is replaced and what is long is cut.
 */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_TEXT_H
#define SWARM_MANAGER_STATUS_PROBLEMS_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

/** text_json() - @s with U+FFFD for each byte that is no UTF-8; an ellipsis behind @max bytes.
 * Return: json_decref(). */
json_t *text_json(const char *s, size_t max);
/** text_put() - set @key of @o to @s; not at all when it is NULL or empty. */
void text_put(json_t *o, const char *key, const char *s, size_t max);

/** text_time_json() - sw_rfc3339() as a JSON string. Return: json_decref(). */
json_t *text_time_json(int64_t ns);

#endif

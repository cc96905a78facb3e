/* SPDX-License-Identifier: Apache-2.0
 * member.h - read members of a JSON object.
 *
 * The docker_json_*() functions are for requests, and are as lenient as Docker's clients expect. The
 * sw_json_*() functions match the name exactly. The object may be NULL or of another type. */
#ifndef SWARM_COMMON_JSON_MEMBER_H
#define SWARM_COMMON_JSON_MEMBER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

/** sw_json_text() - string member, "" when absent or of another type. Borrowed. */
const char *sw_json_text(const json_t *object, const char *key);
/** sw_json_int() - integer member, 0 when absent or of another type. */
int64_t sw_json_int(const json_t *object, const char *key);

/** docker_json_get() - member by name: exact, else in any case; null counts as absent. */
json_t *docker_json_get(const json_t *object, const char *key);
/** docker_json_str() - string member, NULL when absent or of another type. Borrowed. */
const char *docker_json_str(const json_t *object, const char *key);
/** docker_json_text() - the same, but "" in place of NULL. */
const char *docker_json_text(const json_t *object, const char *key);
int64_t docker_json_int(const json_t *object, const char *key, int64_t absent);
bool docker_json_bool(const json_t *object, const char *key, bool absent);
/**
 * docker_json_check() - @key, when given, must be of @type
 * Return: 0; SW_E_INVALID "json: cannot unmarshal string into Go struct field <where> of type int".
 */
[[nodiscard]] int docker_json_check(const json_t *object, const char *key, json_type type,
                                    const char *where, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * member.h - read members of a JSON object as leniently as Docker's clients expect. */
#ifndef SWARM_COMMON_JSON_MEMBER_H
#define SWARM_COMMON_JSON_MEMBER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

/** docker_json_get() - member by name: exact, else in any case; null counts as absent. */
json_t *docker_json_get(const json_t *object, const char *key);
/** docker_json_str() - string member, NULL when absent or of another type. Borrowed. */
const char *docker_json_str(const json_t *object, const char *key);
int64_t docker_json_int(const json_t *object, const char *key, int64_t absent);
bool docker_json_bool(const json_t *object, const char *key, bool absent);
/**
 * docker_json_check() - @key, when given, must be of @type
 * Return: 0; SW_E_INVALID "json: cannot unmarshal string into Go struct field <where> of type int".
 */
int docker_json_check(const json_t *object, const char *key, json_type type, const char *where,
                      struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * route_header.h - which header fields a route may set or remove. Pure. */
#ifndef SWARM_COMMON_RULES_HTTPS_ROUTE_HEADER_H
#define SWARM_COMMON_RULES_HTTPS_ROUTE_HEADER_H

#include <stdbool.h>

#include "common/base/err.h"

#define SW_ROUTE_HEADER_NAME_MAX 64
#define SW_ROUTE_HEADERS_MAX     32   /* of one route, in both directions together */
#define SW_ROUTE_HEADERS_BYTES   3072 /* names and values in one direction; see tune.maxrewrite */

enum sw_route_direction { SW_ROUTE_REQUEST, SW_ROUTE_RESPONSE };

/**
 * sw_route_header_check() - check one field
 * @name:  in lower case
 * @value: "" removes the field
 *
 * Return: 0; SW_E_INVALID. The message never repeats @value, which may be a token.
 */
[[nodiscard]] int sw_route_header_check(enum sw_route_direction direction, const char *name,
                                        const char *value, struct sw_err *err);
/** sw_route_header_is_same() - compare two names as CGI does, for which "_" equals "-". */
bool sw_route_header_is_same(const char *a, const char *b);

#endif

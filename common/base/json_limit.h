/* SPDX-License-Identifier: Apache-2.0
 * json_limit.h - bounds the memory that decoding a JSON text takes. Any thread.
 *
 * A decoded text can be a hundred times its own size, and a failed allocation in jansson ends the
 * process. Check a text from a request or a peer before it is decoded. */
#ifndef SWARM_COMMON_BASE_JSON_LIMIT_H
#define SWARM_COMMON_BASE_JSON_LIMIT_H

#include <stddef.h>

#include "common/base/err.h"

/* A container that publishes all 65,535 ports has six values for each. */
#define SW_JSON_VALUES_MAX 400000

/**
 * sw_json_check_size() - check that @text is within the limit and that there is memory to decode it
 * @what: names the text in the message, for example "the request"
 *
 * The syntax is not checked. The memory is not reserved, so decode the text at once.
 * Return: 0; SW_E_INVALID for more than SW_JSON_VALUES_MAX values; -ENOMEM.
 */
[[nodiscard]] int sw_json_check_size(const char *text, size_t len, const char *what,
                                     struct sw_err *err);

#endif

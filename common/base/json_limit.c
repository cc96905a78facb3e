/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/json_limit.h"

#include <errno.h>
#include <stdbool.h>

#include "common/base/alloc.h"

#define VALUE_BYTES 320 /* the largest value in jansson: an object that is a member of another */
#define TEXT_COPIES 4   /* of a key: the lexer's buffer, which doubles, the token and the member */
#define SMALL_BYTES ((size_t)256 << 10) /* up to here, the policy for small allocations applies */

/* Counts the commas and opening brackets outside of strings, which bounds the number of values. */
static size_t count_values(const char *text, size_t len)
{
    bool in_string = false;
    size_t n = 0;

    for (size_t i = 0; i < len; i++) {
        if (text[i] == '"')
            in_string = !in_string;
        else if (in_string)
            i += text[i] == '\\';
        else
            n += text[i] == ',' || text[i] == '{' || text[i] == '[';
    }
    return n;
}

/* jansson has one allocator for all threads, so it cannot be replaced for a single call. */
static bool can_allocate(size_t bytes)
{
    SW_CLEANUP(sw_free_ptr) void *untouched = sw_try_malloc(bytes);

    return untouched != NULL;
}

int sw_json_check_size(const char *text, size_t len, const char *what, struct sw_err *err)
{
    const size_t values = count_values(text, len);
    const size_t bytes = values * VALUE_BYTES + len * TEXT_COPIES;

    if (values > SW_JSON_VALUES_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s has more than %d JSON values", what,
                          SW_JSON_VALUES_MAX);
    if (bytes > SMALL_BYTES && !can_allocate(bytes))
        return sw_err_set(err, -ENOMEM, "out of memory: decoding %s takes up to %zu KiB", what,
                          bytes >> 10);
    return 0;
}

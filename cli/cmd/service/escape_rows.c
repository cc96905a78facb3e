/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/escape_rows.h"

#include <string.h>

#include "common/rules/shown_text.h"

static void escape_row(json_t *row)
{
    const char *key;
    json_t *value;

    json_object_foreach(row, key, value)
    {
        SW_CLEANUP(sw_free_ptr) char *text = sw_shown_copy(js_text(value));

        if (json_is_string(value))
            json_string_set(value, text);
    }
}

void escape_rows(json_t *rows, const struct args *args)
{
    if (strstr(args_str(args, "format"), "json") != NULL)
        return;
    for (size_t i = 0; i < json_array_size(rows); i++)
        escape_row(json_array_get(rows, i));
}

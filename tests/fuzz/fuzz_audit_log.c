/* SPDX-License-Identifier: Apache-2.0
 * Whatever a damaged audit log contains, reading it gives a JSON array of objects. */
// uses: agent_audit
#include <string.h>

#include <jansson.h>

#include "agent/api/audit/segments.h"
#include "tests/fuzz/files.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct audit_segments segments = { .fd = -1 };
    struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    json_error_t error;
    json_t *lines;

    (void)files_put("audit.log", data, size);
    strcpy(segments.dir, files_dir);
    if (audit_segments_read(&segments, &(struct audit_query){ .max_lines = 8 }, &out, &err) < 0)
        abort();
    lines = json_loadb(sw_buf_str(&out), out.len, 0, &error);
    /* The array adds one level to a line that may be at the parser's limit. */
    if (lines == NULL ? json_error_code(&error) != json_error_stack_overflow
                      : json_array_size(lines) > 8)
        abort();
    for (size_t i = 0; i < json_array_size(lines); i++) {
        if (!json_is_object(json_array_get(lines, i)))
            abort();
    }
    json_decref(lines);
    sw_buf_fini(&out);
    return 0;
}

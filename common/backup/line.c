/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/line.h"

#include <limits.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/json/member.h"

struct backup_line backup_line_read(const json_t *object)
{
    const json_t *progress = json_object_get(object, "progressDetail");
    const int64_t code = sw_json_int(object, "code");

    return (struct backup_line){
        .id = json_string_value(json_object_get(object, "id")),
        .status = json_string_value(json_object_get(object, "status")),
        .has_progress = progress != NULL,
        .current = sw_json_int(progress, "current"),
        .total = sw_json_int(progress, "total"),
        .commit = json_is_true(json_object_get(object, "commit")),
        .report = json_object_get(object, "report"),
        .result = json_object_get(object, "aux"),
        .error = json_string_value(json_object_get(object, "error")),
        .code = code < 0 && code > INT_MIN ? (int)code : 0,
    };
}

static json_t *text(const char *s)
{
    SW_CLEANUP(sw_free_ptr) char *copy = s != NULL ? sw_strdup(s) : NULL;

    if (copy != NULL)
        sw_text_repair(copy);
    return json_string(copy);
}

json_t *backup_line_write(const struct backup_line *line)
{
    json_t *progress = line->has_progress
                           ? json_pack("{s:I,s:I}", "current", (json_int_t)line->current, "total",
                                       (json_int_t)line->total)
                           : NULL;

    return sw_allocated(json_pack("{s:o*,s:o*,s:o*,s:o*,s:O*,s:O*,s:o*,s:o*}", "id", text(line->id),
                                  "status", text(line->status), "progressDetail", progress,
                                  "commit", line->commit ? json_true() : NULL, "report",
                                  line->report, "aux", line->result, "error", text(line->error),
                                  "code", line->code != 0 ? json_integer(line->code) : NULL));
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/engine_id.h"

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/log/log.h"

void engine_id(const char *dir, char out[SW_ID_CHARS + 1])
{
    SW_CLEANUP(sw_free_ptr) char *path = dir[0] != '\0' ? sw_asprintf("%s/engine-id", dir) : NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf have = SW_BUF_INIT;
    struct sw_err err;
    struct sw_id id;

    if (path != NULL && sw_file_read(path, SW_ID_CHARS, &have, &err) == 0 &&
        sw_id_parse(sw_buf_str(&have), &id)) {
        sw_id_format(&id, out);
        return;
    }
    sw_id_random(&id);
    sw_id_format(&id, out);
    if (path != NULL && sw_file_write(path, out, SW_ID_CHARS, 0644, &err) < 0)
        log_warn("cannot store the engine id, so it will change at the next restart: %s", err.msg);
}

/* SPDX-License-Identifier: Apache-2.0
 * download.c - download a file from any web server, for ADD and remote build contexts. */
#include <string.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"
#include "agent/image/unpack/frame.h"
#include "common/base/macro.h"

static int on_piece(void *arg, const void *data, size_t n)
{
    const struct lane *l = arg;
    const char *at = data;

    while (n > 0) {
        size_t piece = SW_MIN(n, (size_t)FRAME_MAX);

        if (frame_write(l->report, FRAME_DATA, at, piece) < 0)
            return -1;
        at += piece;
        n -= piece;
    }
    return 0;
}

int download_file(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    struct lane_call c = {
        .method = "GET", .path = o->what, .file = -1, .take = on_piece, .arg = l
    };
    int r = lane_ask(l, &c, err);

    (void)json_object_set_new(out, "modified", json_integer(c.http_client.modified_s));
    (void)json_object_set_new(out, "type", json_string(c.http_client.media_type));
    lane_call_fini(&c);
    return r;
}

// uses: manager_api manager_control PkgConfig::JANSSON
/* SPDX-License-Identifier: Apache-2.0
 * Bodies that clients post: JSON to messages and back. What was accepted must come back as JSON
 * that is accepted again and then says the same. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "common/base/macro.h"
#include "common/json/spec_diff.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/control/control.h"
#include "proto/pb.h"

static const struct codec *const codecs[] = {
    &codec_service_spec, &codec_task_spec,   &codec_node_spec,    &codec_cluster_spec,
    &codec_secret_spec,  &codec_config_spec, &codec_network_spec, &codec_local_network_spec,
};

/* "stack diff" and "service history" compare whatever JSON they are given. */
static void diff(const json_t *body)
{
    json_auto_t *none = spec_diff(body, body);
    json_auto_t *changes = spec_diff(json_object_get(body, "PreviousSpec"), body);
    struct sw_buf text = SW_BUF_INIT;

    if (json_array_size(none) != 0)
        abort();
    for (size_t i = 0; i < json_array_size(changes); i++)
        spec_diff_format(&text, json_array_get(changes, i));
    sw_buf_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct codec *c;
    json_t *body;
    json_t *once;
    json_t *twice;
    void *msg = NULL;
    struct sw_err err = { 0 };

    if (size == 0)
        return 0;
    c = codecs[data[0] % SW_ARRAY_LEN(codecs)];
    body = json_loadb((const char *)data + 1, size - 1, JSON_DECODE_ANY, NULL);
    if (body == NULL)
        return 0;
    diff(body);
    if (codec_decode(c, body, &msg, &err) < 0) {
        json_decref(body);
        return 0;
    }
    json_decref(body);
    if (c == &codec_service_spec)
        (void)control_validate_service(msg, NULL, &err);
    once = codec_write(c, msg);
    pb_free(msg);
    msg = NULL;
    if (codec_decode(c, once, &msg, &err) < 0)
        abort();
    twice = codec_write(c, msg);
    if (!json_equal(once, twice))
        abort();
    pb_free(msg);
    json_decref(once);
    json_decref(twice);
    return 0;
}

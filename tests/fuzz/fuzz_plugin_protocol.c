// uses: agent_plugin
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the decoders of the spec files and the replies of volume plugins. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volume/plugin/client/decode.h"
#include "common/json/member.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    struct plugin_address address;
    json_t *reply = NULL;
    struct sw_err err;

    (void)plugin_decode_spec(text, text[0] == '{', &address, &err);
    if (plugin_decode_reply(500, text, strlen(text), &reply, &err) == 0)
        abort();
    if (plugin_decode_reply(200, text, strlen(text), &reply, &err) == 0) {
        const char *path = plugin_decode_mountpoint(reply);

        if (path != NULL && (path[0] != '/' || strstr(path, "/../") != NULL))
            abort();
        (void)plugin_decode_activation(reply, &err);
        (void)plugin_decode_is_global(reply);
        (void)plugin_volume_name_is_valid(docker_json_str(reply, "Name"));
    }
    json_decref(reply);
    free(text);
    return 0;
}

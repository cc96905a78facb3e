// uses: agent_plugin_managed
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a plugin's config. The first line of the input is a setting, and the rest is the config. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/storage/plugin/config.h"
#include "agent/storage/plugin/spec.h"
#include "common/base/alloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *setting = sw_strndup((const char *)data, size);
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec spec = { 0 };
    const size_t n = strcspn(setting, "\n");
    json_auto_t *values = json_object();
    json_auto_t *config = NULL;
    json_auto_t *privileges = NULL;
    struct sw_err err;

    setting[n] = '\0';
    if (plugin_config_parse(&config, (const char *)data + n, size - n, &err) < 0)
        return 0;
    privileges = plugin_config_privileges(config);
    if (plugin_config_check_granted(config, privileges, &err) < 0)
        abort();
    (void)plugin_config_set(config, values, setting, &err);
    if (plugin_spec_init(&spec, config, values, &err) == 0)
        plugin_spec_add_standard_mounts(&spec, "/socket", "/propagated");
    return 0;
}

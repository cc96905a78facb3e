/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/client_info.h"

#include <string.h>
#include <sys/utsname.h>

#include "cli/client/os.h"
#include "common/base/version.h"

static const char *machine(void)
{
    static struct utsname u;

    if (uname(&u) < 0)
        return "";
    if (strcmp(u.machine, "x86_64") == 0)
        return "amd64";
    return strcmp(u.machine, "aarch64") == 0 ? "arm64" : u.machine;
}

json_t *client_info_version(struct cli *cli)
{
    json_t *c = json_object();
    const char *api = cli->client != NULL ? client_api_version(cli->client) : CLIENT_API_VERSION;

    js_set_str(c, "Version", sw_version);
    js_set_str(c, "ApiVersion", api);
    js_set_str(c, "DefaultAPIVersion", CLIENT_API_VERSION);
    js_set_str(c, "Os", OS_NAME);
    js_set_str(c, "Arch", machine());
    return c;
}

static json_t *plugin(const char *name, const char *version, const char *description)
{
    return json_pack("{s:s,s:s,s:s+,s:s,s:s}", "SchemaVersion", "0.1.0", "Vendor", "swarm",
                     "Version", "v", version, "ShortDescription", description, "Name", name);
}

json_t *client_info_json(struct cli *cli)
{
    json_t *c = client_info_version(cli);
    json_t *plugins = js_arr(c, "Plugins");

    js_set_bool(c, "Debug", false);
    js_set_str(c, "Context", cli->context);
    json_array_append_new(plugins,
                          plugin("buildx", CLIENT_INFO_BUILDX_VERSION, "Built-in builder"));
    json_array_append_new(plugins,
                          plugin("compose", CLIENT_INFO_COMPOSE_VERSION, "Built-in Compose"));
    json_object_set_new(c, "Warnings", json_null());
    return c;
}

void client_info_use_reported_version(const struct cli *cli, json_t *response)
{
    json_t *reported = json_object_get(response, "ReportedVersion");
    json_t *engine = json_array_get(json_object_get(response, "Components"), 0);

    if (reported == NULL || strcmp(cli->program, "docker") != 0)
        return;
    if (engine != NULL) {
        json_array_append_new(
            js_get(response, "Components"),
            json_pack("{s:s,s:s}", "Name", "swarmd", "Version", js_str(response, "Version")));
        json_object_set(engine, "Version", reported);
    }
    json_object_set(response, engine != NULL ? "Version" : "ServerVersion", reported);
}

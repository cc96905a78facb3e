/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/api_fields.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/parse.h"

#define ENDPOINT_OPTION "com.docker.network.endpoint."

bool api_version_less(const char *a, const char *b)
{
    int64_t major_a = 0, major_b = 0;

    (void)sw_int_scan(&a, 10, &major_a);
    (void)sw_int_scan(&b, 10, &major_b);
    if (major_a != major_b)
        return major_a < major_b;
    return sw_int_or(a + (*a == '.'), 0) < sw_int_or(b + (*b == '.'), 0);
}

int api_require(const char *version, const char *needed, const char *what, struct sw_err *err)
{
    if (!api_version_less(version, needed))
        return 0;
    return sw_err_set(err, SW_E_UNSUPPORTED,
                      "\"%s\" requires API version %s, but the Docker daemon API version is %s",
                      what, needed, version);
}

static int check_mounts(const char *version, const json_t *mounts, struct sw_err *err)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(mounts, i, mount)
    {
        if ((*js_str(mount, "VolumeOptions.Subpath") != '\0' &&
             api_require(version, "1.45", "volume-subpath", err) < 0) ||
            (strcmp(js_str(mount, "Type"), "image") == 0 &&
             api_require(version, "1.48", "type=image", err) < 0))
            return err->code;
    }
    return 0;
}

static void warn_ignored(struct strv *warnings, const struct sw_err *why)
{
    strv_take(warnings, cli_printf("%s; the setting is ignored", why->msg));
}

/* Only a warning, because earlier releases of the client sent such a service to any daemon. */
static void check_service(const char *version, const json_t *spec, struct strv *warnings)
{
    struct sw_err why;

    if (check_mounts(version, js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), &why) < 0)
        strv_take(warnings, cli_printf("%s; the daemon may ignore the setting", why.msg));
}

static void check_endpoint(const char *version, const json_t *endpoint, struct strv *warnings)
{
    const json_t *options = js_get(endpoint, "DriverOpts");
    struct sw_err why;

    if (js_int(endpoint, "GwPriority") != 0 &&
        api_require(version, "1.48", "gw-priority", &why) < 0)
        warn_ignored(warnings, &why);
    if (json_object_get(options, ENDPOINT_OPTION "sysctls") != NULL &&
        api_require(version, "1.46", ENDPOINT_OPTION "sysctls", &why) < 0)
        warn_ignored(warnings, &why);
    if (json_object_get(options, ENDPOINT_OPTION "ifname") != NULL &&
        api_require(version, "1.48", ENDPOINT_OPTION "ifname", &why) < 0)
        warn_ignored(warnings, &why);
}

int api_fields_check(const char *version, const char *path, const json_t *body,
                     struct strv *warnings, struct sw_err *err)
{
    const char *network;
    json_t *endpoint;

    if (text_prefix(path, "/services/"))
        check_service(version, body, warnings);
    if (text_prefix(path, "/networks/create") && json_is_false(js_get(body, "EnableIPv4")))
        return api_require(version, "1.48", "--ipv4=false", err);
    if (text_prefix(path, "/networks/"))
        check_endpoint(version, js_get(body, "EndpointConfig"), warnings);
    if (!text_prefix(path, "/containers/create"))
        return 0;
    json_object_foreach(js_get(body, "NetworkingConfig.EndpointsConfig"), network, endpoint)
    {
        check_endpoint(version, endpoint, warnings);
    }
    return check_mounts(version, js_get(body, "HostConfig.Mounts"), err);
}

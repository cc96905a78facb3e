/* SPDX-License-Identifier: Apache-2.0
 * device_requests.c - HostConfig.DeviceRequests: docker run --device vendor.com/gpu=0 and --gpus.
 * Both become names of CDI devices.
 *
 * Source: moby daemon/devices.go and daemon/cdi.go. */
#include <stdio.h>
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/container/cdi/cdi.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "proto/pb.h"

#define DEVICES_MAX 256

/* Formats the capabilities as Go does: "[[gpu]]". */
static void put_capabilities(struct sw_buf *out, const json_t *v, unsigned depth)
{
    sw_buf_putc(out, '[');
    for (size_t i = 0; i < json_array_size(v); i++) {
        const json_t *item = json_array_get(v, i);

        if (i > 0)
            sw_buf_putc(out, ' ');
        if (depth == 0)
            put_capabilities(out, item, 1);
        else if (json_is_string(item))
            sw_buf_puts(out, json_string_value(item));
    }
    sw_buf_putc(out, ']');
}

static bool is_gpu_capability(const char *name)
{
    static const char *const known[] = { "gpu",      "nvidia",  "amd",   "compute", "compat32",
                                         "graphics", "utility", "video", "display" };

    for (size_t i = 0; name != NULL && i < SW_ARRAY_LEN(known); i++)
        if (strcmp(name, known[i]) == 0)
            return true;
    return false;
}

/* Capabilities lists alternatives, each of which is a list that must be met in full. */
static bool wants_gpu(const json_t *alternatives)
{
    for (size_t i = 0; i < json_array_size(alternatives); i++) {
        const json_t *all = json_array_get(alternatives, i);
        bool met = json_array_size(all) > 0;

        for (size_t k = 0; k < json_array_size(all); k++)
            met &= is_gpu_capability(json_string_value(json_array_get(all, k)));
        if (met)
            return true;
    }
    return false;
}

static int check_types(const json_t *request, struct sw_err *err)
{
    const json_t *ids = docker_json_get(request, "DeviceIDs");

    if (docker_json_check(request, "Driver", JSON_STRING, "DeviceRequest.Driver", err) < 0 ||
        docker_json_check(request, "Count", JSON_INTEGER, "DeviceRequest.Count", err) < 0 ||
        docker_json_check(request, "DeviceIDs", JSON_ARRAY, "DeviceRequest.DeviceIDs", err) < 0 ||
        docker_json_check(request, "Capabilities", JSON_ARRAY, "DeviceRequest.Capabilities", err) <
            0 ||
        docker_json_check(request, "Options", JSON_OBJECT, "DeviceRequest.Options", err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(ids); i++)
        if (!json_is_string(json_array_get(ids, i)))
            return sw_err_set(err, SW_E_INVALID,
                              "DeviceRequests.DeviceIDs must be an array of strings");
    if (json_object_size(docker_json_get(request, "Options")) > 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "DeviceRequests.Options is not supported by swarmd");
    return 0;
}

static int add_request(const struct cdi_registry *cdi, const json_t *request, struct sw_strs *names,
                       struct sw_err *err)
{
    const json_t *capabilities = docker_json_get(request, "Capabilities");
    const json_t *given = docker_json_get(request, "DeviceIDs");
    const char *ids[DEVICES_MAX];
    struct cdi_gpu_request wanted = { .driver = docker_json_text(request, "Driver"),
                                      .count = docker_json_int(request, "Count", 0),
                                      .ids = ids,
                                      .n_ids = json_array_size(given) };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    if (check_types(request, err) < 0)
        return err->code;
    if (names->n + wanted.n_ids > DEVICES_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %d devices requested", DEVICES_MAX);
    for (size_t i = 0; i < wanted.n_ids; i++)
        ids[i] = json_string_value(json_array_get(given, i));
    if (strcmp(wanted.driver, "cdi") == 0) {
        if (wanted.count != 0)
            return sw_err_set(err, SW_E_INVALID, "unexpected count in CDI device request");
        for (size_t i = 0; i < wanted.n_ids; i++)
            sw_strs_add(names, ids[i]);
        return 0;
    }
    r = wants_gpu(capabilities) ? cdi_select_gpus(cdi, &wanted, names, err) : CDI_NO_GPUS;
    if (r != CDI_NO_GPUS)
        return r;
    put_capabilities(&text, capabilities, 0);
    (void)sw_err_set(err, SW_E_UNSUPPORTED,
                     "could not select device driver \"%s\" with capabilities: %.127s",
                     wanted.driver, sw_buf_str(&text));
    return cdi_explain_missing(cdi, err);
}

int create_device_requests(Swarm__V1__StandaloneOptions *o, const json_t *host,
                           const struct cdi_dirs *dirs, json_t *warnings, struct sw_err *err)
{
    const json_t *requests = docker_json_get(host, "DeviceRequests");
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct cdi_registry *cdi = NULL;
    int r = docker_json_check(host, "DeviceRequests", JSON_ARRAY, "HostConfig.DeviceRequests", err);

    if (r < 0 || json_array_size(requests) == 0)
        return r;
    r = cdi_load(&cdi, dirs, err);
    for (size_t i = 0; r == 0 && i < cdi_warnings(cdi)->n; i++)
        (void)json_array_append_new(warnings, json_sprintf("CDI: %s", cdi_warnings(cdi)->v[i]));
    for (size_t i = 0; r == 0 && i < json_array_size(requests); i++)
        r = add_request(cdi, json_array_get(requests, i), &names, err);
    cdi_free(cdi);
    if (r < 0)
        return r;
    o->cdi_devices = names.v;
    o->n_cdi_devices = names.n;
    names = (struct sw_strs){ 0 };
    return 0;
}

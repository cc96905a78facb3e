/* SPDX-License-Identifier: Apache-2.0
 * gpus.c - translates docker run --gpus into CDI devices of the class "gpu".
 *
 * Source: moby daemon/devices_nvidia_linux.go and devices_amd_linux.go. */
#include <string.h>

#include "agent/container/cdi/priv.h"
#include "common/base/alloc.h"

#define CLASS "/gpu="

/* Return: the first of @names that is a GPU of the vendor "<driver>.com", or of any vendor. */
static const char *first_gpu(const struct sw_strs *names, const char *driver)
{
    size_t len = strlen(driver);

    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->v[i];

        if (strstr(name, CLASS) != NULL &&
            (len == 0 || (strncmp(name, driver, len) == 0 && strncmp(name + len, ".com/", 5) == 0)))
            return name;
    }
    return NULL;
}

/* Vendors' files usually have a device "all". @prefix: "vendor.com/gpu=". */
static void add_all(const struct sw_strs *names, const char *prefix, struct sw_strs *out)
{
    size_t len = strlen(prefix);
    bool has_all = false;

    for (size_t i = 0; i < names->n; i++)
        has_all |= strncmp(names->v[i], prefix, len) == 0 && strcmp(names->v[i] + len, "all") == 0;
    for (size_t i = 0; i < names->n; i++)
        if (strncmp(names->v[i], prefix, len) == 0 &&
            (!has_all || strcmp(names->v[i] + len, "all") == 0))
            sw_strs_add(out, names->v[i]);
}

int cdi_select_gpus(const struct cdi_registry *r, const struct cdi_gpu_request *request,
                    struct sw_strs *out, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    const char *gpu;

    if (request->count != 0 && request->n_ids > 0)
        return sw_err_set(err, SW_E_INVALID,
                          "cannot set both Count and DeviceIDs on device request");
    cdi_names(r, &names);
    /* A machine with a dedicated GPU often has an integrated one too. */
    gpu = request->driver[0] == '\0' ? first_gpu(&names, "nvidia") : NULL;
    if (gpu == NULL)
        gpu = first_gpu(&names, request->driver);
    if (gpu == NULL)
        return CDI_NO_GPUS;
    prefix = sw_strndup(gpu, strcspn(gpu, "=") + 1);
    if (request->count > (int64_t)names.n)
        return sw_err_set(err, SW_E_INVALID, "this node has fewer than %lld GPUs",
                          (long long)request->count);
    if (request->count < 0)
        add_all(&names, prefix, out);
    for (int64_t i = 0; i < request->count; i++)
        sw_strs_take(out, sw_asprintf("%s%lld", prefix, (long long)i));
    for (size_t i = 0; i < request->n_ids; i++) {
        const char *id = request->ids[i];

        sw_strs_take(out, sw_asprintf("%s%s", strchr(id, '=') != NULL ? "" : prefix, id));
    }
    return 0;
}

const char *cdi_find_gpu(const struct cdi_registry *r, const char *name)
{
    const bool is_uuid = strncmp(name, "GPU-", 4) == 0;
    const char *by_prefix = NULL;
    size_t n_by_prefix = 0;
    const char *qualified;
    const json_t *entry;

    json_object_foreach(r->devices, qualified, entry)
    {
        const char *own = strstr(qualified, CLASS);

        if (own == NULL)
            continue;
        own += strlen(CLASS);
        if (strcmp(own, name) == 0)
            return qualified;
        if (is_uuid && strncmp(own, name, strlen(name)) == 0) {
            by_prefix = qualified;
            n_by_prefix++;
        }
    }
    return n_by_prefix == 1 ? by_prefix : NULL;
}

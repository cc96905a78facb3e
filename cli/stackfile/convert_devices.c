/* SPDX-License-Identifier: Apache-2.0
 * convert_devices.c - the keys devices, gpus, privileged, shm_size, ipc and pid, and the device
 * reservations of a service.
 *
 * A number of GPUs becomes a reservation of the generic resource "gpu". Everything else becomes a
 * label (common/rules/service/host_options.h). Docker and earlier releases ignore these keys, so an
 * item that cannot be applied is left out with a warning. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/stackfile/convert.h"
#include "common/base/macro.h"
#include "common/rules/device.h"
#include "common/rules/service/host_options.h"

#define GPU_KIND "gpu"
#define GPUS_MAX 1024

struct devices {
    struct sw_buf list;     /* the value of the label */
    const struct yn *first; /* the first item that added to @list */
    int64_t gpus;           /* to reserve, or SW_GENERIC_ALL */
};

static void devices_fini(struct devices *d)
{
    sw_buf_fini(&d->list);
}

static void report_unusable(struct convert *x)
{
    if (x->c->project_dir == NULL)
        compose_warn(x->world, "%s; it is ignored", x->err->msg);
    else
        convert_refuse(x);
}

static int check_value(struct convert *x, const char *key, const char *value, const struct yn *at)
{
    const struct sw_label label = { key, value };
    const struct sw_labels alone = sw_labels_of_array("", SW_SERVICE_REPLICATED, &label, 1);
    struct sw_label_err e;

    return sw_setting_check(&alone, label, &e) < 0 ? yn_fail(at, x->err, "%s", e.err.msg) : 0;
}

/* @text: owned. */
static int add(struct convert *x, struct devices *d, const struct yn *at, char *text)
{
    SW_CLEANUP(sw_free_ptr) char *device = text;

    if (strchr(device, ',') != NULL)
        return yn_fail(at, x->err, "the device of a service cannot contain a comma");
    if (check_value(x, SW_LABEL_DEVICES, device, at) < 0)
        return x->err->code;
    sw_buf_printf(&d->list, "%s%s", d->first != NULL ? "," : "", device);
    if (d->first == NULL)
        d->first = at;
    return 0;
}

static int add_device(struct convert *x, struct devices *d, const struct yn *item)
{
    const char *source = yn_text(item->kind == YN_MAP ? yn_get(item, "source") : item);
    const char *target = yn_text(yn_get(item, "target"));
    const char *permissions = yn_text(yn_get(item, "permissions"));

    if (item->kind != YN_MAP || sw_device_is_cdi(source))
        return add(x, d, item, cli_strdup(source));
    return add(x, d, item,
               cli_printf("%s:%s:%s", source, *target != '\0' ? target : source,
                          *permissions != '\0' ? permissions : "rwm"));
}

static int check_capabilities(struct convert *x, const struct yn *list)
{
    static const char *const known[] = { "gpu",      "nvidia",  "amd",   "compute", "compat32",
                                         "graphics", "utility", "video", "display" };

    for (size_t i = 0; list != NULL && i < list->n; i++) {
        const struct yn *v = list->items[i].value;
        size_t k = 0;

        while (k < SW_ARRAY_LEN(known) && strcmp(known[k], yn_text(v)) != 0)
            k++;
        if (k == SW_ARRAY_LEN(known))
            return yn_fail(v, x->err,
                           "\"%s\" is not a capability of GPUs; reserve other devices with "
                           "generic_resources",
                           yn_text(v));
    }
    return 0;
}

static int add_device_ids(struct convert *x, struct devices *d, const struct yn *ids,
                          const char *driver)
{
    for (size_t i = 0; i < ids->n; i++) {
        const struct yn *id = ids->items[i].value;
        char *name =
            strcmp(driver, "cdi") == 0 || sw_device_is_cdi(yn_text(id))
                ? cli_strdup(yn_text(id))
                : cli_printf("%s.com/gpu=%s", *driver != '\0' ? driver : "nvidia", yn_text(id));

        if (add(x, d, id, name) < 0)
            report_unusable(x);
    }
    return 0;
}

static int add_request(struct convert *x, struct devices *d, const struct yn *request)
{
    const struct yn *driver = yn_get(request, "driver");
    const struct yn *count = yn_get(request, "count");
    const struct yn *ids = yn_get(request, "device_ids");
    const struct yn *options = yn_get(request, "options");
    const char *name = yn_text(driver);
    int64_t n = SW_GENERIC_ALL;
    struct sw_err ignored;

    if (options != NULL && options->n > 0)
        return yn_fail(options, x->err, "options of a device driver are not supported");
    if (*name != '\0' && strcmp(name, "nvidia") != 0 && strcmp(name, "amd") != 0 &&
        strcmp(name, "cdi") != 0)
        return yn_fail(driver, x->err, "\"%s\" is not one of nvidia, amd, cdi", name);
    if (strcmp(name, "cdi") != 0 && check_capabilities(x, yn_get(request, "capabilities")) < 0)
        return x->err->code;
    if (ids != NULL && count != NULL)
        return yn_fail(count, x->err, "count and device_ids cannot be used together");
    if (ids != NULL)
        return add_device_ids(x, d, ids, name);
    if (strcmp(name, "cdi") == 0)
        return yn_fail(request, x->err, "the driver cdi needs device_ids");
    if (count != NULL &&
        (text_int(yn_text(count), &n, &ignored) < 0 || n < SW_GENERIC_ALL || n > GPUS_MAX))
        return yn_fail(count, x->err, "must be \"all\" or a number from 0 to %d", GPUS_MAX);
    d->gpus = n == SW_GENERIC_ALL || d->gpus == SW_GENERIC_ALL ? SW_GENERIC_ALL : d->gpus + n;
    return 0;
}

static void add_each(struct convert *x, struct devices *d, const struct yn *list,
                     int (*add_item)(struct convert *x, struct devices *d, const struct yn *item))
{
    for (size_t i = 0; list != NULL && i < list->n; i++) {
        if (add_item(x, d, list->items[i].value) < 0)
            report_unusable(x);
    }
}

static void set_label(struct convert *x, struct yn *labels, const char *key, const char *value,
                      const struct yn *at)
{
    const struct yn *other = yn_get(labels, key);
    int r;

    if (*value == '\0')
        return;
    if (other != NULL && strcmp(yn_text(other), value) != 0)
        r = yn_fail(at, x->err, "conflicts with the label %s on line %u", key, other->line);
    else
        r = check_value(x, key, value, at);
    if (r < 0)
        report_unusable(x);
    else
        yn_set(labels, key, yn_string(value, at));
}

/* A value that is the default sets no label. */
static void set_scalar_keys(struct convert *x, const struct yn *service, struct yn *labels)
{
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        const struct yn *v = s->stack_key != NULL ? yn_get(service, s->stack_key) : NULL;

        if (v == NULL || v->kind == YN_NULL || s->type == SW_SETTING_LIST)
            continue;
        if (s->type == SW_SETTING_BOOL)
            set_label(x, labels, s->key, yn_is_true(v) ? "true" : "", v);
        else if (s->default_value == NULL || strcmp(yn_text(v), s->default_value) != 0)
            set_label(x, labels, s->key, yn_text(v), v);
    }
}

void convert_devices(struct convert *x, const struct yn *s, struct yn *labels, json_t *spec)
{
    SW_CLEANUP(devices_fini) struct devices d = { .list = SW_BUF_INIT };

    add_each(x, &d, yn_get(s, "devices"), add_device);
    add_each(x, &d, yn_get(s, "gpus"), add_request);
    add_each(x, &d, yn_at(s, "deploy.resources.reservations.devices"), add_request);
    set_label(x, labels, SW_LABEL_DEVICES, sw_buf_str(&d.list), d.first);
    if (d.gpus != 0) {
        json_t *g = json_object();

        js_set_str(g, "DiscreteResourceSpec.Kind", GPU_KIND);
        js_set_int(g, "DiscreteResourceSpec.Value", d.gpus);
        json_array_append_new(js_arr(spec, "TaskTemplate.Resources.Reservations.GenericResources"),
                              g);
    }
    set_scalar_keys(x, s, labels);
}

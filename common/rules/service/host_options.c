/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/host_options.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/device.h"

static char *trim(char *s)
{
    size_t n;

    s += strspn(s, " \t\n");
    for (n = strlen(s); n > 0 && strchr(" \t\n", s[n - 1]) != NULL;)
        s[--n] = '\0';
    return s;
}

/* Splits @text in place. */
static int parse_device(char *text, struct sw_device *out, struct sw_label_err *e)
{
    const char *target;

    *out = (struct sw_device){ .source = text };
    if (sw_device_is_cdi(text)) /* such a name may contain colons */
        return 0;
    if (text[0] != '/')
        return sw_label_fail(e, SW_LABEL_DEVICES,
                             "\"%.128s\" is neither an absolute path nor a CDI device such as "
                             "vendor.com/class=name",
                             text);
    (void)strsep(&text, ":");
    target = strsep(&text, ":");
    out->target = target != NULL ? target : out->source;
    out->permissions = text != NULL ? text : "rwm";
    if (text == NULL && target != NULL && sw_device_is_permissions(target))
        *out = (struct sw_device){ out->source, out->source, target };
    if (out->target[0] != '/')
        return sw_label_fail(e, SW_LABEL_DEVICES, "\"%.128s\" is not an absolute path",
                             out->target);
    if (!sw_device_is_permissions(out->permissions))
        return sw_label_fail(e, SW_LABEL_DEVICES,
                             "the permissions must be some of r, w and m, not \"%.64s\"",
                             out->permissions);
    return 0;
}

static const char *identity_of(const struct sw_device *d)
{
    return d->target != NULL ? d->target : d->source;
}

static int parse_devices(const char *list, struct sw_host_options *out, struct sw_label_err *e)
{
    char *rest = out->text = sw_strdup(list);

    while (rest != NULL) {
        struct sw_device d;
        size_t i = 0;

        if (parse_device(trim(strsep(&rest, ",")), &d, e) < 0)
            return e->err.code;
        while (i < out->n_devices && strcmp(identity_of(&out->devices[i]), identity_of(&d)) != 0)
            i++;
        if (i == SW_DEVICES_MAX)
            return sw_label_fail(e, SW_LABEL_DEVICES, "more than %d devices", SW_DEVICES_MAX);
        out->n_devices += i == out->n_devices;
        out->devices[i] = d;
    }
    return 0;
}

static int parse_namespaces(const struct sw_labels *l, struct sw_host_options *out,
                            struct sw_label_err *e)
{
    enum { PRIVATE, HOST, SHAREABLE, NONE }; /* in the order of the choices */
    int64_t ipc = PRIVATE;
    int64_t pid = PRIVATE;

    if (sw_setting_read(l, SW_LABEL_IPC, &ipc, e) < 0 ||
        sw_setting_read(l, SW_LABEL_PID, &pid, e) < 0)
        return e->err.code;
    out->host_pid = pid == HOST;
    out->host_ipc = ipc == HOST;
    out->ipc_shareable = ipc == SHAREABLE;
    out->no_shm = ipc == NONE;
    return 0;
}

int sw_host_options_parse(const struct sw_labels *l, struct sw_host_options *out,
                          struct sw_label_err *e)
{
    const char *devices = sw_label_get(l, SW_LABEL_DEVICES);
    int64_t privileged = 0;

    *out = (struct sw_host_options){ 0 };
    if (sw_setting_read(l, SW_LABEL_PRIVILEGED, &privileged, e) < 0 ||
        sw_setting_read(l, SW_LABEL_SHM_SIZE, &out->shm_bytes, e) < 0 ||
        parse_namespaces(l, out, e) < 0)
        return e->err.code;
    out->privileged = privileged != 0;
    return devices != NULL ? parse_devices(devices, out, e) : 0;
}

void sw_host_options_fini(struct sw_host_options *o)
{
    sw_free(o->text);
    *o = (struct sw_host_options){ 0 };
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    SW_CLEANUP(sw_host_options_fini) struct sw_host_options o = { 0 };

    return sw_host_options_parse(l, &o, e);
}

const struct sw_setting_group sw_host_options_group = { check };

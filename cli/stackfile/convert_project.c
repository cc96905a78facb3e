/* SPDX-License-Identifier: Apache-2.0
 * convert_project.c - the keys of a project that a service has fields for, but a stack file lacks. */
#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/spec/hostconfig.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/convert.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/static_vip.h"

#define CONTAINER "TaskTemplate.ContainerSpec."

static int set_seccomp(struct convert *x, const struct yn *option, const char *value, json_t *to)
{
    SW_CLEANUP(sw_free_ptr) char *path = normalize_path(value, x->c->project_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf profile = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *encoded = NULL;
    struct sw_err why;

    if (strcmp(value, "unconfined") == 0 || strcmp(value, "builtin") == 0) {
        js_set_str(to, "Seccomp.Mode", strcmp(value, "builtin") == 0 ? "default" : value);
        return 0;
    }
    if (x->world->read(x->world->arg, path, &profile, &why) < 0)
        return yn_fail(option, x->err, "%s", why.msg);
    encoded = base64_encode(profile.data, profile.len, false);
    js_set_str(to, "Seccomp.Mode", "custom");
    js_set_str(to, "Seccomp.Profile", encoded);
    return 0;
}

static int set_security_option(struct convert *x, const struct yn *option, json_t *to)
{
    const char *text = yn_text(option);
    size_t len = strcspn(text, ":=");
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(text, len);
    const char *value = text[len] != '\0' ? text + len + 1 : "true";
    bool is_apparmor = strcmp(name, "apparmor") == 0;
    struct sw_err ignored;
    bool on;

    if (strcmp(name, "seccomp") == 0)
        return set_seccomp(x, option, value, to);
    if (strcmp(name, "no-new-privileges") == 0 && text_bool(value, &on, &ignored) == 0)
        js_set_bool(to, "NoNewPrivileges", on);
    else if (is_apparmor && strcmp(value, "unconfined") == 0)
        js_set_str(to, "AppArmor.Mode", "disabled");
    else if (is_apparmor && strcmp(value, "docker-default") == 0)
        js_set_str(to, "AppArmor.Mode", "default");
    else if (strcmp(name, "label") != 0) /* no container has an SELinux label */
        return yn_fail(option, x->err, "not supported in a cluster: %s", text);
    return 0;
}

/* memswap_limit counts memory and swap together. */
static int set_swap(struct convert *x, const struct yn *limit, json_t *resources)
{
    int64_t memory = js_int(resources, "Limits.MemoryBytes");
    int64_t total = 0;
    struct sw_err ignored; /* the loader has checked it */

    if (limit == NULL || swap_parse(yn_text(limit), &total, &ignored) < 0 || total == 0)
        return 0;
    if (total > 0 && (memory == 0 || total < memory))
        return yn_fail(limit, x->err, "needs a mem_limit that is not larger");
    if (memory != 0)
        js_set_int(resources, "SwapBytes", total < 0 ? -1 : total - memory);
    return 0;
}

/* Lists the targets of the bind mounts for which Compose's default of create_host_path is true: those
 * with the member "bind", which the loader adds to each short form. */
static void list_creatable(struct convert *x, const struct yn *mounts, const char *service)
{
    for (size_t i = 0; i < yn_count(mounts); i++) {
        const struct yn *options = yn_get(mounts->items[i].value, "bind");

        if (options != NULL && yn_get(options, "create_host_path") == NULL)
            js_append_str(js_arr(js_obj(x->result, "creatable"), service),
                          yn_text(yn_get(mounts->items[i].value, "target")));
    }
}

static void set_default_label(json_t *spec, const char *key, const char *value)
{
    if (json_object_get(js_get(spec, "Labels"), key) == NULL)
        js_put(js_obj(spec, "Labels"), key, value);
}

int convert_project_keys(struct convert *x, const struct yn *service, json_t *spec)
{
    const struct yn *security = yn_get(service, "security_opt");

    list_creatable(x, yn_get(service, "volumes"), js_str(spec, "Name"));
    if (yn_count(yn_get(service, "ulimits")) > 0)
        set_default_label(spec, SW_LABEL_CLAMP_ULIMITS, "true");
    /* An interrupted migration or job may have done a part of its work. */
    if (js_is(spec, "TaskTemplate.RestartPolicy.Condition", "none") &&
        (yn_get(service, ADAPT_STEP) != NULL ||
         text_suffix(yn_text(yn_at(service, "deploy.mode")), "-job") ||
         json_object_get(js_get(spec, "Labels"), SW_CRON) != NULL))
        set_default_label(spec, SW_LABEL_AFTER_REBOOT, "false");
    if (yn_count(yn_get(service, ADAPT_VIPS)) > 0) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
        const struct yn *vips = yn_get(service, ADAPT_VIPS);

        for (size_t i = 0; i < vips->n; i++)
            sw_buf_printf(&list, "%s%s", i > 0 ? "," : "", yn_text(vips->items[i].value));
        set_default_label(spec, SW_LABEL_VIP, sw_buf_str(&list));
    }
    if (yn_count(yn_get(service, "group_add")) > 0)
        js_set(spec, CONTAINER "Groups", yn_strings(yn_get(service, "group_add")));
    if (yn_count(yn_get(service, "dns_opt")) > 0)
        js_set(spec, CONTAINER "DNSConfig.Options", yn_strings(yn_get(service, "dns_opt")));
    if (schema_always_pulls(yn_text(yn_get(service, "pull_policy"))))
        js_append_str(js_arr(x->result, "always_pulled"), js_str(spec, "Name"));
    for (size_t i = 0; i < yn_count(security); i++) {
        if (set_security_option(x, security->items[i].value, js_obj(spec, CONTAINER "Privileges")) <
            0)
            return x->err->code;
    }
    return set_swap(x, yn_get(service, "memswap_limit"), js_get(spec, "TaskTemplate.Resources"));
}

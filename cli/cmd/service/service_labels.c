/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/service_labels.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/spec/labels.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/service/exclusive.h"

#define UNLIKELY_CPUS 10 /* as the target of one task */

static void value_of(const struct args *args, const struct sw_setting *o, struct sw_buf *out)
{
    const struct strv *list = args_list(args, o->flag);

    if (o->type == SW_SETTING_BOOL) {
        /* Without that label, a service may be exclusive by default. */
        const char *off = strcmp(o->key, SW_LABEL_EXCLUSIVE) == 0 ? "false" : "";

        sw_buf_puts(out, args_bool(args, o->flag) ? "true" : off);
    } else if (o->type == SW_SETTING_LIST) {
        for (size_t i = 0; i < list->n; i++)
            sw_buf_printf(out, "%s%s", out->len > 0 ? "," : "", list->v[i]);
    } else {
        sw_buf_puts(out, args_str(args, o->flag));
    }
}

static void warn_of_missing_percent_sign(const char *cpus)
{
    char *end;

    if (strtod(cpus, &end) >= UNLIKELY_CPUS && *end == '\0')
        fprintf(
            stderr,
            "WARNING: --autoscale-cpu %s means %s CPUs per task; a percentage is written as %s%%\n",
            cpus, cpus, cpus);
}

void service_label_flags(json_t *spec, const struct args *args)
{
    if (args_set(args, "autoscale-cpu"))
        warn_of_missing_percent_sign(args_str(args, "autoscale-cpu"));
    for (const struct sw_setting *o = sw_settings; o->key != NULL; o++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf value = SW_BUF_INIT;

        if (o->flag == NULL || !args_set(args, o->flag))
            continue;
        value_of(args, o, &value);
        if (value.len > 0)
            js_put(js_obj(spec, "Labels"), o->key, sw_buf_str(&value));
        else
            json_object_del(js_obj(spec, "Labels"), o->key);
    }
}

/* Whether the option of @s, or of another setting of its group, was given. */
static bool is_changed(const struct sw_setting *s, const struct args *args)
{
    for (const struct sw_setting *o = sw_settings; o->key != NULL; o++) {
        if ((o == s || (s->group != NULL && o->group == s->group)) && o->flag != NULL &&
            args_set(args, o->flag))
            return true;
    }
    return false;
}

int service_label_check(const json_t *spec, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(labels_fini) struct sw_labels labels = labels_of(spec);

    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        const struct sw_label label = { s->key, sw_label_get(&labels, s->key) };
        struct sw_label_err e;

        if (label.value != NULL && is_changed(s, args) && sw_setting_check(&labels, label, &e) < 0)
            return sw_err_set(err, SW_E_INVALID, "%s", e.err.msg);
    }
    return 0;
}

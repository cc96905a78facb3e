/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/autoscale.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/units.h"

#define KEY_MIN       "swarm.autoscale.min"
#define KEY_CPU       "swarm.autoscale.cpu"
#define KEY_MEMORY    "swarm.autoscale.memory"
#define KEY_WINDOW    "swarm.autoscale.window"
#define KEY_UP_WINDOW "swarm.autoscale.up-window"
#define KEY_WARM_UP   "swarm.autoscale.warm-up"

#define PERCENT_MAX 1000
#define AMOUNT_MIN  1000000 /* a thousandth of a CPU, or about a megabyte */

static const struct {
    const char *key, *resource, *example;
} metrics[SW_AUTOSCALE_METRICS] = {
    [SW_AUTOSCALE_CPU] = { KEY_CPU, "CPU", "a number of CPUs such as 0.5" },
    [SW_AUTOSCALE_MEMORY] = { KEY_MEMORY, "memory", "a size such as 256M" },
};

/* Return: false if @text is neither a percentage nor an amount of @metric. */
static bool read_target(enum sw_autoscale_metric metric, const char *text, double *value,
                        bool *is_percent)
{
    int64_t bytes;
    char *end;

    *value = strtod(text, &end);
    *is_percent = strcmp(end, "%") == 0;
    if (!isdigit((unsigned char)text[0]) && text[0] != '.')
        return false;
    if (*is_percent)
        return *value >= 1 && *value <= PERCENT_MAX;
    if (metric == SW_AUTOSCALE_CPU && *end == '\0')
        *value *= 1e9;
    else if (metric == SW_AUTOSCALE_MEMORY && sw_size_parse(text, &bytes) == 0)
        *value = (double)bytes;
    else
        return false;
    return *value >= AMOUNT_MIN && *value <= (double)SW_AUTOSCALE_AMOUNT_MAX;
}

static int parse_target(const struct sw_labels *l, enum sw_autoscale_metric metric, uint64_t *out,
                        struct sw_label_err *e)
{
    const char *key = metrics[metric].key;
    const char *text = sw_label_get(l, key);
    bool cpu = metric == SW_AUTOSCALE_CPU;
    int64_t reserved = cpu ? l->reservation.nano_cpus : l->reservation.memory_bytes;
    int64_t limit = cpu ? l->limit.nano_cpus : l->limit.memory_bytes;
    int64_t base = reserved > 0 ? reserved : limit;
    bool is_percent;
    double value;

    if (text == NULL)
        return 0;
    if (!read_target(metric, text, &value, &is_percent))
        return sw_label_fail(e, key, "must be a percentage such as 70%% or %s, not \"%.64s\"",
                             metrics[metric].example, text);
    if (is_percent && base <= 0)
        return sw_label_fail(e, key, "a percentage needs a %s reservation or limit; or give %s",
                             metrics[metric].resource, metrics[metric].example);
    if (is_percent)
        value = value * (double)base / 100;
    if (limit > 0 && value * (100 + SW_AUTOSCALE_TOLERANCE) >= (double)limit * 100)
        return sw_label_fail(e, key,
                             "must be at most 90%% of the %s limit, or tasks can never exceed it "
                             "by enough to scale up",
                             metrics[metric].resource);
    *out =
        value < (double)SW_AUTOSCALE_AMOUNT_MAX ? (uint64_t)(value + 0.5) : SW_AUTOSCALE_AMOUNT_MAX;
    *out = SW_MAX(*out, 1u);
    return 0;
}

static int parse(const struct sw_labels *l, struct sw_autoscale *out, struct sw_label_err *e)
{
    struct sw_autoscale a = { 0 };
    int64_t min = 0, max = 0;

    if (sw_label_get(l, SW_LABEL_AUTOSCALE_MAX) == NULL)
        return sw_label_fail(e, SW_LABEL_AUTOSCALE_MAX, "is required for autoscaling");
    if (l->mode != SW_SERVICE_REPLICATED)
        return sw_label_fail(e, SW_LABEL_AUTOSCALE_MAX, "only a replicated service can be scaled");
    if (sw_setting_read(l, SW_LABEL_AUTOSCALE_MAX, &max, e) < 0 ||
        sw_setting_read(l, KEY_MIN, &min, e) < 0 ||
        sw_setting_read(l, KEY_WINDOW, &a.down_window_ns, e) < 0)
        return e->err.code;
    if (min > max)
        return sw_label_fail(e, KEY_MIN, "must be a number from 1 to %lld, not \"%lld\"",
                             (long long)max, (long long)min);
    if (sw_setting_read(l, KEY_UP_WINDOW, &a.up_window_ns, e) < 0 ||
        parse_target(l, SW_AUTOSCALE_CPU, &a.target[SW_AUTOSCALE_CPU], e) < 0 ||
        parse_target(l, SW_AUTOSCALE_MEMORY, &a.target[SW_AUTOSCALE_MEMORY], e) < 0)
        return e->err.code;
    if (sw_label_get(l, KEY_CPU) == NULL && sw_label_get(l, KEY_MEMORY) == NULL)
        return sw_label_fail(e, SW_LABEL_AUTOSCALE_MAX,
                             "needs a target: " KEY_CPU " or " KEY_MEMORY);
    if (sw_label_get(l, KEY_UP_WINDOW) == NULL)
        a.up_window_ns = SW_MIN(a.down_window_ns, a.up_window_ns);
    a.warm_up_ns = sw_setting_value(KEY_WARM_UP, sw_label_get(l, KEY_WARM_UP));
    if (sw_label_get(l, KEY_WARM_UP) == NULL)
        a.warm_up_ns = SW_MIN(a.down_window_ns, a.warm_up_ns);
    a.min = (uint64_t)min;
    a.max = (uint64_t)max;
    *out = a;
    return 0;
}

int sw_autoscale_parse(const struct sw_labels *l, struct sw_autoscale *out, struct sw_label_err *e)
{
    return sw_label_get(l, SW_LABEL_AUTOSCALE_MAX) != NULL ? parse(l, out, e) : SW_AUTOSCALE_OFF;
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    struct sw_autoscale ignored;

    return parse(l, &ignored, e);
}

const struct sw_setting_group sw_autoscale_group = { check };

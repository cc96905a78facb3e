/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/placement.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/label.h"
#include "common/rules/name.h"

static void set_defaults(struct sw_placement *p)
{
    memset(p, 0, sizeof(*p));
    p->parallelism = (uint64_t)sw_setting_value(SW_LABEL_REBALANCE_PARALLELISM, NULL);
    p->delay_ns = sw_setting_value(SW_LABEL_REBALANCE_DELAY, NULL);
}

/* @out is zeroed. Return: false if the @len bytes at @text do not fit. */
static bool copy_lower(char out[SW_AFFINITY_NAME_SIZE], const char *text, size_t len)
{
    if (len >= SW_AFFINITY_NAME_SIZE)
        return false;
    for (size_t i = 0; i < len; i++)
        out[i] = (char)tolower((unsigned char)text[i]);
    return true;
}

static int parse_names(const struct sw_labels *l, const char *key, struct sw_service_names *out,
                       struct sw_label_err *e)
{
    for (const char *item = sw_label_get(l, key); item != NULL;) {
        const char *comma = strchr(item, ',');
        size_t len;

        item += strspn(item, " ");
        len = strcspn(item, ",");
        while (len > 0 && item[len - 1] == ' ')
            len--;
        if (out->n == SW_AFFINITY_MAX)
            return sw_label_fail(e, key, "must not name more than %d services", SW_AFFINITY_MAX);
        if (!copy_lower(out->v[out->n], item, len) || !sw_name_is_dns(out->v[out->n]))
            return sw_label_fail(e, key, "\"%.*s\" is not a service name", (int)SW_MIN(len, 64u),
                                 item);
        out->n++;
        item = comma != NULL ? comma + 1 : NULL;
    }
    return 0;
}

static int check_affinity(const struct sw_labels *l, const struct sw_placement *p,
                          struct sw_label_err *e)
{
    for (size_t i = 0; i < p->affinity.n; i++) {
        const char *name = p->affinity.v[i];
        char full[SW_AFFINITY_NAME_SIZE];

        if (strcasecmp(name, l->service) == 0 ||
            (sw_placement_stack_name(p, name, full) && strcasecmp(full, l->service) == 0))
            return sw_label_fail(e, SW_LABEL_AFFINITY, "must not name the service itself");
        for (size_t k = 0; k < p->anti_affinity.n; k++) {
            if (strcmp(name, p->anti_affinity.v[k]) == 0)
                return sw_label_fail(e, SW_LABEL_ANTI_AFFINITY,
                                     "%s is also named by " SW_LABEL_AFFINITY, name);
        }
    }
    return 0;
}

static int check_combination(const struct sw_labels *l, const struct sw_placement *p,
                             struct sw_label_err *e)
{
    bool global = l->mode == SW_SERVICE_GLOBAL || l->mode == SW_SERVICE_GLOBAL_JOB;
    bool has_rebalance = sw_label_get(l, SW_LABEL_REBALANCE) != NULL;
    const char *key = p->affinity.n > 0        ? SW_LABEL_AFFINITY
                      : p->anti_affinity.n > 0 ? SW_LABEL_ANTI_AFFINITY
                      : p->group[0] != '\0'    ? SW_LABEL_NODE_GROUP
                                               : SW_LABEL_PLACEMENT_STRATEGY;

    if (p->rebalance && l->mode != SW_SERVICE_REPLICATED)
        return sw_label_fail(e, SW_LABEL_REBALANCE, "needs the mode replicated");
    if (global && !sw_placement_is_default(p))
        return sw_label_fail(e, key, "needs the mode replicated or replicated-job");
    if (p->rebalance && p->pack)
        return sw_label_fail(e, SW_LABEL_REBALANCE, "cannot be combined with the strategy pack");
    if (!has_rebalance && sw_label_get(l, SW_LABEL_REBALANCE_PARALLELISM) != NULL)
        return sw_label_fail(e, SW_LABEL_REBALANCE_PARALLELISM, "needs " SW_LABEL_REBALANCE);
    if (!has_rebalance && p->affinity.n + p->anti_affinity.n == 0 &&
        sw_label_get(l, SW_LABEL_REBALANCE_DELAY) != NULL)
        return sw_label_fail(e, SW_LABEL_REBALANCE_DELAY,
                             "needs " SW_LABEL_REBALANCE ", " SW_LABEL_AFFINITY
                             " or " SW_LABEL_ANTI_AFFINITY);
    return 0;
}

static int parse(const struct sw_labels *l, struct sw_placement *p, struct sw_label_err *e)
{
    const char *stack = sw_label_get(l, SW_LABEL_STACK);
    const char *group = sw_label_get(l, SW_LABEL_NODE_GROUP);
    int64_t strategy = 0, rebalance = 0, parallelism = 0;

    if (parse_names(l, SW_LABEL_AFFINITY, &p->affinity, e) < 0 ||
        parse_names(l, SW_LABEL_ANTI_AFFINITY, &p->anti_affinity, e) < 0 ||
        sw_setting_read(l, SW_LABEL_PLACEMENT_STRATEGY, &strategy, e) < 0 ||
        sw_setting_read(l, SW_LABEL_REBALANCE, &rebalance, e) < 0 ||
        sw_setting_read(l, SW_LABEL_REBALANCE_PARALLELISM, &parallelism, e) < 0 ||
        sw_setting_read(l, SW_LABEL_REBALANCE_DELAY, &p->delay_ns, e) < 0)
        return SW_E_INVALID;
    if (group != NULL && !copy_lower(p->group, group, strlen(group)))
        return sw_label_fail(e, SW_LABEL_NODE_GROUP, "must be shorter than %d characters",
                             SW_AFFINITY_NAME_SIZE);
    if (p->group[0] != '\0' && sw_label_get(l, SW_LABEL_REBALANCE_DELAY) == NULL)
        p->delay_ns = SW_NS_PER_S; /* the group does not work while it is apart */
    p->pack = strategy == 1;
    p->rebalance = rebalance != 0;
    if (p->rebalance)
        p->parallelism = (uint64_t)parallelism;
    if (stack != NULL) /* no service can have a longer one as its prefix */
        (void)copy_lower(p->stack, stack, strlen(stack));
    return check_affinity(l, p, e) < 0 ? SW_E_INVALID : check_combination(l, p, e);
}

int sw_placement_parse(const struct sw_labels *l, struct sw_placement *out, struct sw_label_err *e)
{
    int r;

    set_defaults(out);
    r = parse(l, out, e);
    if (r < 0)
        set_defaults(out);
    return r;
}

bool sw_placement_is_default(const struct sw_placement *p)
{
    return p->affinity.n == 0 && p->anti_affinity.n == 0 && p->group[0] == '\0' && !p->pack &&
           !p->rebalance;
}

bool sw_placement_stack_name(const struct sw_placement *p, const char *name,
                             char out[SW_AFFINITY_NAME_SIZE])
{
    return p->stack[0] != '\0' &&
           snprintf(out, SW_AFFINITY_NAME_SIZE, "%s_%s", p->stack, name) < SW_AFFINITY_NAME_SIZE;
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    struct sw_placement p;

    return sw_placement_parse(l, &p, e);
}

const struct sw_setting_group sw_placement_group = { check };

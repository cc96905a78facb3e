/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/check.h"

#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/rules/constraint.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"

/* Reports the error @why of a rule at the position of @at. */
static int refuse(struct convert *x, const struct yn *at, const struct sw_err *why)
{
    return yn_fail(at, x->err, "%s", why->msg);
}

static int check_choice(struct convert *x, const struct yn *v, const char *const *choices)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;

    if (v == NULL || *yn_text(v) == '\0')
        return 0;
    for (size_t i = 0; choices[i] != NULL; i++) {
        if (strcmp(choices[i], yn_text(v)) == 0)
            return 0;
        sw_buf_printf(&all, "%s%s", i > 0 ? ", " : "", choices[i]);
    }
    return yn_fail(v, x->err, "\"%s\" is not one of %s", yn_text(v), sw_buf_str(&all));
}

/* ---- the container --------------------------------------------------------------------------- */

static int check_health(struct convert *x, const struct yn *h)
{
    static const struct {
        const char *key, *name;
    } durations[] = {
        { "interval", "Interval" },
        { "timeout", "Timeout" },
        { "start_period", "StartPeriod" },
        { "start_interval", "StartInterval" },
    };
    struct sw_err why;

    for (size_t i = 0; i < SW_ARRAY_LEN(durations); i++) {
        const struct yn *v = yn_get(h, durations[i].key);

        if (sw_limit_health(convert_duration(v), durations[i].name, &why) < 0)
            return refuse(x, v, &why);
    }
    if (yn_number(yn_get(h, "retries")) < 0)
        return yn_fail(yn_get(h, "retries"), x->err, "must not be negative");
    return 0;
}

static int check_mounts(struct convert *x, const struct yn *list)
{
    for (size_t i = 0; list != NULL && i < list->n; i++) {
        const struct yn *v = list->items[i].value;
        const char *target = yn_text(yn_get(v, "target"));

        if (*target != '/' && strstr(target, "{{") == NULL)
            return yn_fail(v, x->err, "the mount's target \"%s\" is not an absolute path", target);
        for (size_t k = 0; k < i; k++) {
            const struct yn *other = list->items[k].value;

            if (strcmp(yn_text(yn_get(other, "target")), target) == 0)
                return yn_fail(v, x->err, "duplicate mount point: %s, first on line %u", target,
                               other->line);
        }
    }
    return 0;
}

static const char *target_of(const struct yn *ref)
{
    const char *target = yn_text(yn_get(ref, "target"));

    return *target != '\0' ? target : yn_text(yn_get(ref, "source"));
}

static int check_files(struct convert *x, const struct yn *list)
{
    for (size_t i = 0; list != NULL && i < list->n; i++) {
        const struct yn *v = list->items[i].value;

        for (size_t k = 0; k < i; k++) {
            const struct yn *other = list->items[k].value;

            if (strcmp(target_of(v), target_of(other)) == 0)
                return yn_fail(v, x->err, "'%s' and '%s' have a conflicting target: '%s'",
                               yn_text(yn_get(other, "source")), yn_text(yn_get(v, "source")),
                               target_of(v));
        }
    }
    return 0;
}

static int check_ulimits(struct convert *x, const struct yn *map)
{
    for (size_t i = 0; map != NULL && i < map->n; i++) {
        const struct yn *v = map->items[i].value;
        int64_t soft = yn_number(yn_get(v, "soft"));
        int64_t hard = yn_number(yn_get(v, "hard"));

        if (v->kind == YN_MAP && hard != -1 && (soft > hard || soft == -1))
            return yn_fail(v, x->err,
                           "ulimit soft limit must be less than or equal to hard limit: %lld > "
                           "%lld",
                           (long long)soft, (long long)hard);
    }
    return 0;
}

static int check_container(struct convert *x, const struct yn *s)
{
    const struct yn *image = yn_get(s, "image");
    const struct yn *grace = yn_get(s, "stop_grace_period");
    struct sw_err why;

    if (!sw_name_is_image(yn_text(image)))
        return yn_fail(image, x->err, "invalid image reference: invalid reference format");
    if (sw_limit_duration(convert_duration(grace), "stop-grace-period", &why) < 0)
        return refuse(x, grace, &why);
    if (check_health(x, yn_get(s, "healthcheck")) < 0 ||
        check_mounts(x, yn_get(s, "volumes")) < 0 || check_files(x, yn_get(s, "secrets")) < 0 ||
        check_files(x, yn_get(s, "configs")) < 0 || check_ulimits(x, yn_get(s, "ulimits")) < 0)
        return x->err->code;
    return 0;
}

/* ---- deploy ---------------------------------------------------------------------------------- */

static int check_resources(struct convert *x, const struct yn *from)
{
    const struct yn *cpus = yn_get(from, "cpus");
    const struct yn *memory = yn_get(from, "memory");
    const struct yn *pids = yn_get(from, "pids");
    struct sw_err why;
    int64_t v = 0;

    if (cpus != NULL && text_cpus(yn_text(cpus), &v, &why) == 0 && sw_limit_cpus(v, &why) < 0)
        return refuse(x, cpus, &why);
    if (memory != NULL && text_bytes(yn_text(memory), &v, &why) == 0 &&
        sw_limit_memory(v, &why) < 0)
        return refuse(x, memory, &why);
    return sw_limit_pids(yn_number(pids), &why) < 0 ? refuse(x, pids, &why) : 0;
}

/* Checks the durations in @map. @keys: ends with NULL. */
static int check_durations(struct convert *x, const struct yn *map, const char *const *keys)
{
    struct sw_err why;

    for (; *keys != NULL; keys++) {
        const struct yn *v = yn_get(map, *keys);

        if (sw_limit_duration(convert_duration(v), *keys, &why) < 0)
            return refuse(x, v, &why);
    }
    return 0;
}

static int check_update_config(struct convert *x, const struct yn *f)
{
    static const char *const actions[] = { "pause", "continue", "rollback", NULL };
    static const char *const orders[] = { "stop-first", "start-first", NULL };
    static const char *const durations[] = { "delay", "monitor", NULL };
    const struct yn *ratio = yn_get(f, "max_failure_ratio");
    struct sw_err why;

    if (check_choice(x, yn_get(f, "failure_action"), actions) < 0 ||
        check_choice(x, yn_get(f, "order"), orders) < 0 || check_durations(x, f, durations) < 0)
        return x->err->code;
    if (yn_number(yn_get(f, "parallelism")) < 0)
        return yn_fail(yn_get(f, "parallelism"), x->err, "must not be negative");
    if (ratio != NULL &&
        sw_limit_ratio(yn_is(ratio, YN_FLOAT) ? ratio->real : (double)yn_number(ratio), &why) < 0)
        return refuse(x, ratio, &why);
    return 0;
}

static int check_placement(struct convert *x, const struct yn *p)
{
    const struct yn *list = yn_get(p, "constraints");
    struct sw_constraint parts;
    struct sw_err why;

    for (size_t i = 0; list != NULL && i < list->n; i++) {
        if (sw_constraint_split(yn_text(list->items[i].value), &parts, &why) < 0)
            return refuse(x, list->items[i].value, &why);
    }
    return 0;
}

static int check_replicas(struct convert *x, const struct yn *d)
{
    const struct yn *replicas = yn_get(d, "replicas");
    bool job = text_suffix(yn_text(yn_get(d, "mode")), "-job");
    int64_t n = yn_number(replicas);
    struct sw_err why;

    if (n < 0)
        return yn_fail(replicas, x->err, "must not be negative");
    if ((job ? sw_limit_concurrent : sw_limit_replicas)((uint64_t)n, &why) < 0)
        return refuse(x, replicas, &why);
    if (job && yn_get(d, "update_config") != NULL)
        return yn_fail(yn_get(d, "update_config"), x->err, "Jobs may not have an update config");
    return 0;
}

static int check_deploy(struct convert *x, const struct yn *d)
{
    static const char *const conditions[] = { "none", "on-failure", "any", NULL };
    static const char *const modes[] = { "vip", "dnsrr", NULL };
    static const char *const durations[] = { "delay", "window", NULL };
    const struct yn *restart = yn_get(d, "restart_policy");

    if (check_replicas(x, d) < 0 || check_choice(x, yn_get(d, "endpoint_mode"), modes) < 0 ||
        check_resources(x, yn_at(d, "resources.limits")) < 0 ||
        check_resources(x, yn_at(d, "resources.reservations")) < 0 ||
        check_choice(x, yn_get(restart, "condition"), conditions) < 0 ||
        check_durations(x, restart, durations) < 0 ||
        check_placement(x, yn_get(d, "placement")) < 0 ||
        check_update_config(x, yn_get(d, "update_config")) < 0 ||
        check_update_config(x, yn_get(d, "rollback_config")) < 0)
        return x->err->code;
    return 0;
}

/* ---- ports ----------------------------------------------------------------------------------- */

static bool same_value(const struct yn *a, const struct yn *b, const char *key,
                       const char *fallback)
{
    const char *x = yn_text(yn_get(a, key)), *y = yn_text(yn_get(b, key));

    return strcasecmp(*x != '\0' ? x : fallback, *y != '\0' ? y : fallback) == 0;
}

static bool is_ingress(const struct yn *p)
{
    const char *mode = yn_text(yn_get(p, "mode"));

    return *mode == '\0' || strcmp(mode, "ingress") == 0;
}

/* The address that the managers will choose for port @p of service @s. */
static const char *host_ip_of(const struct yn *s, const struct yn *p)
{
    SW_CLEANUP(sw_free_ptr)
    char *key = cli_printf(SW_LABEL_HOST_IP ".%lld", (long long)yn_number(yn_get(p, "published")));
    const struct yn *labels = yn_at(s, "deploy.labels");
    const struct yn *label = yn_get(labels, yn_get(labels, key) != NULL ? key : SW_LABEL_HOST_IP);
    const char *own = yn_text(yn_get(p, "host_ip"));

    if (*own != '\0')
        own = sw_host_ip_choose(own, "", is_ingress(p));
    return sw_host_ip_choose(label != NULL ? yn_text(label) : NULL, own, is_ingress(p));
}

/* The earlier port that publishes the same number and protocol, or NULL. Ports of different
 * services conflict only if one of them uses the routing mesh. */
static const struct yn *find_conflicting_port(const struct yn *services, size_t service,
                                              size_t port)
{
    const struct yn *p = yn_get(services->items[service].value, "ports")->items[port].value;

    for (size_t i = 0; i <= service && yn_number(yn_get(p, "published")) != 0; i++) {
        const struct yn *list = yn_get(services->items[i].value, "ports");

        for (size_t k = 0; list != NULL && k < (i < service ? list->n : port); k++) {
            const struct yn *q = list->items[k].value;

            if (yn_number(yn_get(q, "published")) == yn_number(yn_get(p, "published")) &&
                same_value(p, q, "protocol", "tcp") &&
                sw_host_ip_text_overlap(host_ip_of(services->items[service].value, p),
                                        host_ip_of(services->items[i].value, q)) &&
                (i == service || is_ingress(p) || is_ingress(q)))
                return q;
        }
    }
    return NULL;
}

static int check_port(struct convert *x, const struct yn *services, size_t service, size_t port)
{
    static const char *const modes[] = { "ingress", "host", NULL };
    static const char *const protocols[] = { "tcp", "udp", "sctp", NULL };
    const struct yn *s = services->items[service].value;
    const struct yn *p = yn_get(s, "ports")->items[port].value;
    int64_t target = yn_number(yn_get(p, "target"));
    int64_t published = yn_number(yn_get(p, "published"));
    const struct yn *other;

    if (target < 1 || target > 65535 || published < 0 || published > 65535)
        return yn_fail(p, x->err, "port %lld:%lld is not between 1 and 65535", (long long)published,
                       (long long)target);
    if (check_choice(x, yn_get(p, "mode"), modes) < 0 ||
        check_choice(x, yn_get(p, "protocol"), protocols) < 0)
        return x->err->code;
    if (is_ingress(p) && strcmp(yn_text(yn_at(s, "deploy.endpoint_mode")), "dnsrr") == 0)
        return yn_fail(p, x->err, "port published with ingress mode can't be used with dnsrr mode");
    other = find_conflicting_port(services, service, port);
    if (other != NULL)
        return yn_fail(p, x->err, "port %lld is published twice, first on line %u",
                       (long long)published, other->line);
    return 0;
}

int check_services(struct convert *x)
{
    const struct yn *services = yn_get(x->c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        const struct yn *s = services->items[i].value;
        const struct yn *ports = yn_get(s, "ports");
        SW_CLEANUP(sw_free_ptr) char *full = compose_scope(x->stack, services->items[i].key);
        struct sw_err why;

        if (sw_name_service(full, &why) < 0)
            return yn_fail(s, x->err, "\"%s\": %s", full, why.msg);
        if (check_container(x, s) < 0 || check_deploy(x, yn_get(s, "deploy")) < 0)
            return x->err->code;
        for (size_t k = 0; ports != NULL && k < ports->n; k++) {
            if (check_port(x, services, i, k) < 0)
                return x->err->code;
        }
    }
    return 0;
}

/* ---- networks, secrets and configs ----------------------------------------------------------- */

int check_data(struct convert *x, const struct yn *at, bool secret, const char *name, size_t bytes)
{
    struct sw_err why;

    bytes += bytes == 0 && x->c->project_dir != NULL; /* Compose accepts an empty secret */
    if (sw_name_data(name, &why) < 0 ||
        (secret ? sw_limit_secret(bytes, &why) : sw_limit_config(bytes, &why)) < 0)
        return yn_fail(at, x->err, "%s: %s", name, why.msg);
    return 0;
}

static int check_pool(struct convert *x, const struct yn *pool, struct sw_prefix *out)
{
    const struct yn *subnet = yn_get(pool, "subnet");
    const struct yn *gateway = yn_get(pool, "gateway");
    struct sw_ip ip;

    if (!sw_prefix_parse(yn_text(subnet), out))
        return yn_fail(subnet, x->err, "\"%s\" is not a subnet such as 10.1.0.0/24",
                       yn_text(subnet));
    if (!sw_prefix_is_subnet(*out))
        return yn_fail(subnet, x->err, "invalid subnet \"%s\": it has host bits set",
                       yn_text(subnet));
    if (gateway != NULL && (!sw_ip_parse(yn_text(gateway), &ip) || !sw_prefix_has(*out, ip)))
        return yn_fail(gateway, x->err, "gateway \"%s\" is not an address of subnet %s",
                       yn_text(gateway), yn_text(subnet));
    return 0;
}

/* A subnet must not overlap an earlier one of this network or of an earlier network. */
static int check_ipam(struct convert *x, const struct yn *networks, size_t at)
{
    const struct yn *pools = yn_at(networks->items[at].value, "ipam.config");

    for (size_t i = 0; pools != NULL && i < pools->n; i++) {
        struct sw_prefix mine, other;

        if (yn_get(pools->items[i].value, "subnet") == NULL)
            continue;
        if (check_pool(x, pools->items[i].value, &mine) < 0)
            return x->err->code;
        for (size_t k = 0; k <= at; k++) {
            const struct yn *n = networks->items[k].value;
            const struct yn *list = convert_is_external(n) ? NULL : yn_at(n, "ipam.config");

            for (size_t j = 0; list != NULL && j < (k < at ? list->n : i); j++) {
                const struct yn *subnet = yn_get(list->items[j].value, "subnet");

                if (sw_prefix_parse(yn_text(subnet), &other) && sw_prefix_overlap(mine, other))
                    return yn_fail(pools->items[i].value, x->err,
                                   "the subnet overlaps the subnet on line %u", subnet->line);
            }
        }
    }
    return 0;
}

/* Networks of these drivers exist on one node only. */
static bool is_local(const char *driver)
{
    return strcmp(driver, "bridge") == 0 || strcmp(driver, "host") == 0 ||
           strcmp(driver, "none") == 0 || strcmp(driver, "null") == 0;
}

/* Only networks that a service uses are created. A service that lists none uses "default". */
static bool is_used(const struct convert *x, const char *key)
{
    const struct yn *services = yn_get(x->c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        const struct yn *used = yn_get(services->items[i].value, "networks");

        if (used == NULL || used->n == 0 ? strcmp(key, "default") == 0 : yn_get(used, key) != NULL)
            return true;
    }
    return false;
}

int check_networks(struct convert *x)
{
    const struct yn *networks = yn_get(x->c->root, "networks");

    for (size_t i = 0; networks != NULL && i < networks->n; i++) {
        const struct yn *n = networks->items[i].value;
        const struct yn *driver = yn_get(n, "driver");
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        struct sw_err why;

        if (convert_is_external(n) || !is_used(x, networks->items[i].key))
            continue;
        name = convert_object_name(x, networks->items[i].key, n);
        if (sw_name_network(name, &why) < 0)
            return yn_fail(n, x->err, "%s", why.msg);
        if (is_local(yn_text(driver)))
            return yn_fail(
                driver, x->err,
                "a network of driver \"%s\" is local to one node; services need \"overlay\"",
                yn_text(driver));
        if (check_ipam(x, networks, i) < 0)
            return x->err->code;
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/printed.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"

#define RANGE_MAX 1024 /* published ports for one target; more are refused by the schema */

static const struct {
    const char *from, *to;
} moved[] = {
    { "cpus", "deploy.resources.limits.cpus" },
    { "mem_limit", "deploy.resources.limits.memory" },
    { "mem_reservation", "deploy.resources.reservations.memory" },
    { "pids_limit", "deploy.resources.limits.pids" },
    { "scale", "deploy.replicas" },
};

/* Below a service; '*' is any member or item. */
static const char left_out[] =
    "annotations attach blkio_config cgroup cpu_count cpu_percent cpu_period cpu_quota "
    "cpu_rt_period cpu_rt_runtime cpu_shares cpuset deploy.resources.*.devices develop "
    "device_cgroup_rules devices dns_opt gpus group_add label_file mem_swappiness memswap_limit "
    "networks.*.gw_priority networks.*.interface_name networks.*.link_local_ips "
    "networks.*.mac_address networks.*.priority oom_kill_disable post_start pre_stop profiles "
    "runtime storage_opt use_api_socket uts volumes.*.bind.recursive volumes.*.volume.labels";

static void leave_out(struct yn *n, const char *path, struct strv *ignored)
{
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    const char *rest = text_cut(path, '.', &key);

    if (rest == NULL && yn_get(n, key) != NULL) {
        yn_del(n, key);
        if (!strv_has(ignored, key))
            strv_add(ignored, key);
    }
    for (size_t i = 0; rest != NULL && i < n->n; i++) {
        if (*key == '*' || n->items[i].value == yn_get(n, key))
            leave_out(n->items[i].value, rest, ignored);
    }
}

/* What is there already counts more. */
static void put_copy(struct yn *map, const char *path, const struct yn *value)
{
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    const char *rest = text_cut(path, '.', &key);

    if (map->kind != YN_MAP)
        return;
    if (yn_get(map, key) == NULL || yn_is(yn_get(map, key), YN_NULL))
        yn_set(map, key, rest != NULL ? yn_new(YN_MAP, value) : yn_copy(value));
    if (rest != NULL)
        put_copy(yn_get(map, key), rest, value);
}

/* Replicas of a project take a port of the range each; a service answers on all of them. */
static void spread_ranges(struct yn *ports)
{
    for (size_t i = yn_is(ports, YN_SEQ) ? ports->n : 0; i-- > 0;) {
        struct yn *port = ports->items[i].value;
        const char *range = yn_text(yn_get(port, "published"));
        struct sw_err ignored;
        int from, to;

        if (strchr(range, '-') == NULL || ports_range(range, &from, &to, &ignored) < 0 ||
            to - from >= RANGE_MAX)
            continue;
        yn_set(port, "published", yn_int(from, port));
        while (from++ < to) {
            struct yn *next = yn_copy(port);

            yn_set(next, "published", yn_int(from, port));
            yn_append(ports, next);
        }
    }
}

static void adapt_service(struct yn *service, const char *project, const char *name,
                          struct strv *ignored)
{
    SW_CLEANUP(sw_free_ptr) char *built = cli_printf("%s-%s", project, name);
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    const struct yn *volumes = yn_get(service, "volumes");

    for (size_t i = 0; i < SW_ARRAY_LEN(moved); i++) {
        SW_CLEANUP(yn_free_ptr) struct yn *value = yn_take(service, moved[i].from);

        if (value != NULL)
            put_copy(service, moved[i].to, value);
    }
    text_split(left_out, ' ', &paths);
    for (size_t i = 0; i < paths.n; i++)
        leave_out(service, paths.v[i], ignored);
    for (size_t i = 0; volumes != NULL && i < volumes->n; i++) {
        if (strcmp(yn_text(yn_get(volumes->items[i].value, "type")), "volume") == 0)
            yn_del(volumes->items[i].value, "bind"); /* of "name:/path:z" */
    }
    spread_ranges(yn_get(service, "ports"));
    if (yn_get(service, "build") != NULL && yn_get(service, "image") == NULL)
        yn_set(service, "image", yn_string(built, service));
}

void printed_adapt(struct yn *root, struct strv *ignored)
{
    const struct yn *services = yn_get(root, "services");
    const struct yn *networks = yn_get(root, "networks");
    const char *project = yn_text(yn_get(root, "name"));

    if (*project == '\0' || !yn_is(services, YN_MAP))
        return;
    for (size_t i = 0; i < services->n; i++)
        adapt_service(services->items[i].value, project, services->items[i].key, ignored);
    leave_out(root, "networks.*.enable_ipv4", ignored);
    for (size_t i = 0; networks != NULL && i < networks->n; i++) {
        if (strcmp(yn_text(yn_get(networks->items[i].value, "driver")), "bridge") ==
            0) { /* becomes an overlay */
            leave_out(networks->items[i].value, "driver", ignored);
            leave_out(networks->items[i].value, "driver_opts", ignored);
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * service ls, and the same table for "stack services". */
#include <string.h>

#include "cli/base/sort.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/render/escape.h"
#include "cli/spec/imageref.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"
#include "common/rules/route.h"

static const struct table_column columns[] = {
    { "ID", "ID" },       { "Name", "NAME" },   { "Mode", "MODE" }, { "Replicas", "REPLICAS" },
    { "Image", "IMAGE" }, { "Ports", "PORTS" },
};
const struct table service_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Mode}}\t{{.Replicas}}\t{{.Image}}\t{{.Ports}}",
    "ID",
};

static const char *mode_name(const json_t *service)
{
    const json_t *mode = js_get(service, "Spec.Mode");

    if (js_get(mode, "Global") != NULL)
        return "global";
    if (js_get(mode, "Replicated") != NULL)
        return "replicated";
    if (js_get(mode, "ReplicatedJob") != NULL)
        return "replicated job";
    return js_get(mode, "GlobalJob") != NULL ? "global job" : "";
}

/* Return: what to show for a scheduled job instead of its completions; or NULL. */
static const char *schedule_note(const json_t *cron)
{
    const json_t *runs = js_get(cron, "Runs");

    if (js_get(cron, "NextRunAt") == NULL)
        return "invalid schedule";
    for (size_t i = json_array_size(runs); i-- > 0;) {
        const char *state = js_str(json_array_get(runs, i), "State");

        if (strcmp(state, "failed") == 0)
            return "last run failed";
        if (js_get(json_array_get(runs, i), "JobIteration") != NULL)
            return strcmp(state, "stopped") == 0 ? "scheduled" : NULL;
    }
    return "scheduled";
}

static char *replicas(const json_t *s)
{
    long long running = js_int(s, "ServiceStatus.RunningTasks");
    long long desired = js_int(s, "ServiceStatus.DesiredTasks");
    long long completed = js_int(s, "ServiceStatus.CompletedTasks");
    long long max = js_int(s, "Spec.TaskTemplate.Placement.MaxReplicas");
    const json_t *cron = js_get(s, "CronStatus");
    const char *note = cron != NULL ? schedule_note(cron) : NULL;

    if (js_get(s, "StoppedAt") != NULL)
        return cli_printf("%lld/%lld (stopped)", running, desired);
    if (note != NULL)
        return cli_printf("%lld/%lld (%s)", running, desired, note);
    if (js_get(s, "Spec.Mode.ReplicatedJob") != NULL)
        return cli_printf("%lld/%lld (%lld/%lld completed)", running, desired, completed,
                          (long long)js_int(s, "Spec.Mode.ReplicatedJob.TotalCompletions"));
    if (js_get(s, "Spec.Mode.GlobalJob") != NULL)
        return cli_printf("%lld/%lld (%lld/%lld completed)", running, desired, completed,
                          desired + completed);
    if (max > 0 && js_get(s, "Spec.Mode.Replicated") != NULL)
        return cli_printf("%lld/%lld (max %lld per node)", running, desired, max);
    return cli_printf("%lld/%lld", running, desired);
}

/* Consecutive ports are shown as one range. */
struct range {
    const char *protocol;
    int64_t p0, p1, t0, t1;
    const json_t *first; /* the PortConfig of p0 */
};

static void put_range(struct sw_buf *b, const struct range *r)
{
    SW_CLEANUP(sw_free_ptr) char *host = NULL;

    if (r->p0 == 0)
        return;
    host = ports_host_text(r->first);
    sw_buf_printf(b, "%s%s:%lld", b->len > 0 ? ", " : "", host, (long long)r->p0);
    if (r->p1 > r->p0)
        sw_buf_printf(b, "-%lld", (long long)r->p1);
    sw_buf_printf(b, "->%lld", (long long)r->t0);
    if (r->t1 > r->t0)
        sw_buf_printf(b, "-%lld", (long long)r->t1);
    sw_buf_printf(b, "/%s", r->protocol);
}

static int by_port(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int r = strcmp(js_str(a, "Protocol"), js_str(b, "Protocol"));

    if (r == 0)
        r = strcmp(js_str(a, "HostIP"), js_str(b, "HostIP"));
    if (r != 0)
        return r;
    return (js_int(a, "PublishedPort") > js_int(b, "PublishedPort")) -
           (js_int(a, "PublishedPort") < js_int(b, "PublishedPort"));
}

static char *ports(const json_t *service)
{
    json_auto_t *sorted = json_copy(js_get(service, "Endpoint.Ports"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct range r = { .protocol = "" };

    sort_stable(sorted, by_port);
    for (size_t i = 0; i < json_array_size(sorted); i++) {
        const json_t *port = json_array_get(sorted, i);
        int64_t p = js_int(port, "PublishedPort");
        int64_t t = js_int(port, "TargetPort");
        const char *protocol = js_str(port, "Protocol");
        bool joins = strcmp(protocol, r.protocol) == 0 &&
                     js_is(port, "HostIP", js_str(r.first, "HostIP")) && p - r.p1 <= 1 &&
                     t >= r.t1 && t - r.t1 <= 1 && !(r.t1 != r.t0 && t <= r.t1);

        if (!js_is(port, "PublishMode", "ingress"))
            continue;
        if (joins) {
            r.p1 = p;
            r.t1 = t;
        } else {
            put_range(&b, &r);
            r = (struct range){ protocol, p, p, t, t, port };
        }
    }
    put_range(&b, &r);
    return cli_take(&b);
}

json_t *services_rows(const json_t *services)
{
    json_t *rows = json_array();
    size_t i;
    json_t *s;

    json_array_foreach(services, i, s)
    {
        json_t *row = json_object();

        row_take(row, "ID", cmd_id(js_str(s, "ID"), false));
        js_set_str(row, "Name", js_str(s, "Spec.Name"));
        js_set_str(row, "Mode", mode_name(s));
        row_take(row, "Replicas", replicas(s));
        row_take(row, "Image",
                 imageref_undigested(js_str(s, "Spec.TaskTemplate.ContainerSpec.Image")));
        row_take(row, "Ports", ports(s));
        json_array_append_new(rows, row);
    }
    natural_sort(rows, "Name");
    return rows;
}

int services_print(const json_t *services, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = services_rows(services);
    int r = cmd_table_configured(&service_table, rows, args, "servicesFormat", err);
    size_t i;
    json_t *s;

    if (r != 0 || args_bool(args, "quiet"))
        return r;
    json_array_foreach(services, i, s)
    {
        if (js_get(s, "ServiceStatus.VolumeDiverged") == NULL)
            continue;
        (void)fflush(stdout);
        escape_print_line(stderr, "WARNING: service %s has left data behind: %s",
                          js_str(s, "Spec.Name"), js_str(s, "ServiceStatus.VolumeDiverged"));
    }
    return 0;
}

/* Scripts for Docker update or remove every service that is listed. */
static void omit_proxy(json_t *services)
{
    for (size_t i = json_array_size(services); i-- > 0;) {
        if (js_is(json_array_get(services, i), "Spec.TaskTemplate.Runtime", SW_PROXY_RUNTIME))
            (void)json_array_remove(services, i);
    }
}

int service_run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *services = NULL;

    if (cmd_filters(args, &filters, err) < 0 ||
        cmd_list(cli, "/services?status=true", filters, &services, err) < 0)
        return err->code;
    if (strcmp(cli->program, "docker") == 0 && json_object_get(filters, "runtime") == NULL)
        omit_proxy(services);
    return services_print(services, args, err);
}

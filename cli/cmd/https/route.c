/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/https/route.h"

#include <string.h>

#include "cli/cmd/common.h"
#include "common/base/macro.h"
#include "common/rules/route.h"

/* ---- options of a service -------------------------------------------------------------------- */

int route_check(const char *text, struct sw_err *err)
{
    struct sw_route route;

    return sw_route_parse(text, &route, err);
}

/* Return: the key of a label with the route @name, even with invalid options; borrowed, or NULL. */
static const char *find_label(json_t *labels, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value)
    {
        struct sw_route route;
        struct sw_err ignored;

        if (!sw_route_is_label(key))
            continue;
        (void)sw_route_parse(js_text(value), &route, &ignored);
        if (strcmp(route.name, name) == 0)
            return key;
    }
    return NULL;
}

static int remove_route(json_t *labels, const char *text, struct sw_err *err)
{
    struct sw_route route;
    const char *key;

    if (sw_route_parse(text, &route, err) < 0)
        return err->code;
    if (find_label(labels, route.name) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the service has no route %s", route.name);
    while ((key = find_label(labels, route.name)) != NULL)
        json_object_del(labels, key);
    return 0;
}

static int check_unused(struct cli *cli, const char *service, const char *name, struct sw_err *err)
{
    json_auto_t *filters = json_object();
    json_auto_t *found = NULL;
    int r;

    filters_set(filters, "name", name);
    r = cmd_list(cli, "/routes", filters, &found, err);
    for (size_t i = 0; r == 0 && i < json_array_size(found); i++) {
        const char *other = js_str(json_array_get(found, i), "ServiceName");

        if (strcmp(other, service) != 0 && !js_is(json_array_get(found, i), "Cause", "conflict"))
            return sw_err_set(err, SW_E_CONFLICT, "the service %s already has the route %s", other,
                              name);
    }
    return r;
}

static int add_route(struct cli *cli, json_t *spec, const char *text, struct sw_err *err)
{
    json_t *labels = js_obj(spec, "Labels");
    char unused[sizeof(SW_LABEL_ROUTE ".4294967295")] = SW_LABEL_ROUTE;
    struct sw_route route, old;
    struct sw_err ignored;
    const char *key;

    if (sw_route_parse(text, &route, err) < 0 ||
        check_unused(cli, js_str(spec, "Name"), route.name, err) < 0)
        return err->code;
    key = find_label(labels, route.name);
    if (key != NULL && sw_route_parse(js_text(json_object_get(labels, key)), &old, &ignored) == 0 &&
        ((old.auth[0] != '\0' && route.auth[0] == '\0') || (old.n_allow > 0 && route.n_allow == 0)))
        return sw_err_set(
            err, SW_E_INVALID,
            "the route %s would lose its option auth or allow. Repeat that option, or "
            "add \"--route-rm %s\" to drop it",
            route.name, route.name);
    for (unsigned n = 2; json_object_get(labels, unused) != NULL; n++)
        (void)snprintf(unused, sizeof(unused), SW_LABEL_ROUTE ".%u", n);
    js_put(labels, key != NULL ? key : unused, text);
    return 0;
}

int route_flags(struct cli *cli, json_t *spec, const struct args *args, struct sw_err *err)
{
    const struct strv *added = args_list(args, args_set(args, "route") ? "route" : "route-add");
    const struct strv *removed = args_list(args, "route-rm");
    int r = 0;

    for (size_t i = 0; r == 0 && i < removed->n; i++)
        r = remove_route(js_obj(spec, "Labels"), removed->v[i], err);
    for (size_t i = 0; r == 0 && i < added->n; i++)
        r = add_route(cli, spec, added->v[i], err);
    return r;
}

/* ---- route ls -------------------------------------------------------------------------------- */

static const struct table_column columns[] = {
    { "Route", "ROUTE" },     { "Service", "SERVICE" },
    { "Tasks", "TASKS" },     { "Certificate", "CERTIFICATE" },
    { "Expires", "EXPIRES" }, { "Problem", "PROBLEM" },
    { "Cause", "CAUSE" },     { "Label", "LABEL" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Route}}\t{{.Service}}\t{{.Tasks}}\t{{.Certificate}}\t{{.Expires}}\t{{.Problem}}",
    "Route",
};

static const char *certificate_of(const json_t *o)
{
    const char *cause = js_str(o, "Cause");

    if (js_get(o, "Issuer") != NULL)
        return js_str(o, "Issuer");
    return js_bool(o, "TLS") && (cause[0] == '\0' || strcmp(cause, "tasks") == 0) ? "pending"
                                                                                  : "none";
}

static json_t *row_of(const json_t *o, bool full)
{
    SW_CLEANUP(sw_free_ptr)
    char *tasks = cli_printf("%lld/%lld", (long long)js_int(o, "ServingTasks"),
                             (long long)js_int(o, "DesiredTasks"));
    json_t *row = json_object();

    (void)full;
    js_set_str(row, "Route", js_str(o, "Name")[0] != '\0' ? js_str(o, "Name") : "<invalid>");
    js_set_str(row, "Service", js_str(o, "ServiceName"));
    js_set_str(row, "Tasks", js_get(o, "Redirect") != NULL ? "redirect" : tasks);
    js_set_str(row, "Certificate", certificate_of(o));
    row_take(row, "Expires", cli_printf("%.10s", js_str(o, "ExpiresAt")));
    js_set_str(row, "Problem", js_str(o, "Problem"));
    js_set_str(row, "Cause", js_str(o, "Cause"));
    js_set_str(row, "Label", js_str(o, "Label"));
    return row;
}

static int route_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/routes", &table, row_of, "Route", NULL };

    return cmd_ls(cli, args, &listing, err);
}

static const struct option ls_options[] = {
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_BOOL("quiet", 'q', "Only display hosts and paths"),
    OPTION_END,
};

const struct command cmd_route[] = {
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List routes with their certificates and problems",
      .options = ls_options,
      .run = route_ls },
    { .name = NULL },
};

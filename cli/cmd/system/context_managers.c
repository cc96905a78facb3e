/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/context_managers.h"

#include <string.h>

#include "cli/client/context.h"
#include "cli/client/failover.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/system/manager_list.h"
#include "cli/render/escape.h"

#define MANAGERS   "/nodes?filters=%7B%22role%22%3A%5B%22manager%22%5D%7D" /* {"role":["manager"]} */
#define REQUEST_MS 30000

static const char *first_host(const json_t *list)
{
    return js_str(manager_list_first(list), "Host");
}

/* The state of a manager without a leader may be outdated. */
static bool has_leader(const json_t *info)
{
    return *js_str(info, "Swarm.Cluster.ID") != '\0' && *js_str(info, "Swarm.Error") == '\0';
}

/* @c is connected to @host, and @info is its answer. @out: the list that follows @list; returned. */
static int read_list(struct client *c, const char *host, const json_t *info, const json_t *list,
                     json_t **out, struct sw_err *err)
{
    struct manager_facts facts = { .host = host, .info = info };
    SW_CLEANUP(sw_buf_fini) struct sw_buf first = SW_BUF_INIT;
    json_auto_t *nodes = NULL;

    if (!has_leader(info))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "cannot list the managers: %s is not a manager that has a leader", host);
    if (client_call(c, "GET", MANAGERS, NULL, &nodes, err) < 0)
        return err->code;
    facts.nodes = nodes;
    url_path(&first, "/nodes/", js_str(manager_list_first(list), "ID"), "");
    facts.first_removed =
        strcmp(host, first_host(list)) != 0 &&
        client_call(c, "GET", sw_buf_str(&first), NULL, NULL, err) == SW_E_NOT_FOUND;
    *out = manager_list_update(list, &facts);
    return 0;
}

/* Like read_list(), on the command's own connection, which may fail over between the requests. */
static int read_own_list(struct cli *cli, const json_t *list, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(client_free_ptr) struct client *plain = NULL;
    json_auto_t *info = NULL;
    struct client *c = NULL;

    if (cli_client(cli, &c, err) < 0 || client_clone(&plain, c, err) < 0)
        return err->code;
    client_set_timeout(plain, REQUEST_MS);
    if (client_call(plain, "GET", "/info", NULL, &info, err) < 0)
        return err->code;
    return read_list(plain, cli->host, info, list, out, err);
}

static int save(json_t *meta, json_t *list, struct sw_err *err)
{
    js_set(meta, MANAGER_LIST_PATH, json_incref(list));
    js_set_str(meta, "Endpoints.docker.Host", first_host(list));
    return context_save(meta, err);
}

/* ---- following changes ----------------------------------------------------------------------- */

static void announce(const struct cli *cli, const json_t *next, bool quiet)
{
    const json_t *entry;
    size_t i;

    (void)fflush(stdout);
    if (strcmp(first_host(next), first_host(cli->managers)) != 0)
        escape_printf(stderr,
                      "WARNING: %s has been removed from the cluster. From now on, the host of the "
                      "context \"%s\" is %s, also for commands that change a single node.\n",
                      js_str(manager_list_first(cli->managers), "Hostname"), cli->context,
                      js_str(manager_list_first(next), "Hostname"));
    json_array_foreach(js_get(next, "Managers"), i, entry)
    {
        if (!quiet && i > 0 && manager_list_find(cli->managers, js_str(entry, "ID")) == NULL)
            escape_printf(stderr,
                          "The context has learned the manager %s. Check that you can use it with "
                          "'%s context update --failover %s'.\n",
                          js_str(entry, "Hostname"), cli->program, cli->context);
    }
}

/* A context that cannot be written, or that somebody has changed meanwhile, stays as it is. */
static void take_list(struct cli *cli, json_t *next, bool quiet)
{
    json_auto_t *meta = NULL;
    struct sw_err ignored;

    if (json_equal(next, cli->managers))
        return;
    if (context_load(cli->context, &meta, &ignored) == 0 &&
        js_get(meta, MANAGER_LIST_PATH) != NULL &&
        js_is(meta, "Endpoints.docker.Host", first_host(cli->managers)) &&
        save(meta, next, &ignored) == 0)
        announce(cli, next, quiet);
    (void)json_object_clear(cli->managers); /* the client has a reference to this object */
    (void)json_object_update(cli->managers, next);
}

static void set_host(struct cli *cli, const char *host)
{
    if (strcmp(host, cli->host) == 0)
        return;
    strv_take(&cli->former_hosts, cli->host);
    cli->host = cli_strdup(host);
}

static void on_selected(void *arg, struct client *plain, const char *host, const json_t *info)
{
    struct cli *cli = arg;
    json_auto_t *next = NULL;
    struct sw_err ignored;

    set_host(cli, host);
    if (!manager_list_is_current(cli->managers, info) &&
        read_list(plain, host, info, cli->managers, &next, &ignored) == 0)
        take_list(cli, next, false);
}

int context_managers_connect(struct cli *cli, const struct client_options *opt, struct sw_err *err)
{
    const struct failover_options failover = { cli->managers, on_selected, cli };

    return failover_client_new(&cli->client, opt, &failover, err);
}

const json_t *context_managers_passed_over(const struct cli *cli)
{
    return cli->managers != NULL && strcmp(cli->host, first_host(cli->managers)) != 0
               ? manager_list_first(cli->managers)
               : NULL;
}

void context_managers_refresh(struct cli *cli, bool quiet)
{
    json_auto_t *next = NULL;
    struct sw_err ignored;

    if (cli->managers != NULL && read_own_list(cli, cli->managers, &next, &ignored) == 0)
        take_list(cli, next, quiet);
}

void context_managers_explain_failure(const struct cli *cli)
{
    if (cli->without_failover && js_len(cli->managers, "Managers") > 1 && cli->client != NULL &&
        *client_message(cli->client) != '\0' && !client_has_answered(cli->client))
        escape_printf(
            stderr,
            "This command changes a single node, so no other manager was tried. To run it "
            "on another node, name that, as in '%s --host %s'.\n",
            cli->program, js_str(json_array_get(js_get(cli->managers, "Managers"), 1), "Host"));
}

/* ---- turning failover on and off ------------------------------------------------------------- */

static int store(const char *name, json_t *list, struct sw_err *err)
{
    json_auto_t *meta = NULL;

    return context_load(name, &meta, err) < 0 ? err->code : save(meta, list, err);
}

int context_managers_record(struct cli *cli, const char *name, struct sw_err *err)
{
    json_auto_t *empty = manager_list_new(cli->host);
    json_auto_t *list = NULL;

    return read_own_list(cli, empty, &list, err) < 0 ? err->code : store(name, list, err);
}

static void check_managers(const struct cli *cli)
{
    const json_t *entry;
    struct sw_err why;
    size_t i;

    json_array_foreach(js_get(cli->managers, "Managers"), i, entry)
    {
        if (failover_check(cli->client, i, &why) < 0)
            escape_printf(stderr, "WARNING: %s\n", why.msg);
        else
            escape_printf(stderr, "%s answers at %s\n", js_str(entry, "Hostname"),
                          js_str(entry, "Host"));
    }
}

static void on_selected_for_check(void *cli, struct client *plain, const char *host,
                                  const json_t *info)
{
    (void)plain;
    (void)info;
    set_host(cli, host);
}

static int enable(struct cli *cli, struct sw_err *err)
{
    const struct client_options opt = { cli->host, cli->program, NULL, cli->tls };
    json_auto_t *next = NULL;

    if (cli->endpoint_error.code != 0) {
        *err = cli->endpoint_error;
        return err->code;
    }
    if (!manager_list_is_possible(cli->host, &cli->tls))
        return sw_err_set(err, SW_E_INVALID,
                          "--failover needs a host with ssh://, or with tcp:// and verified TLS");
    if (cli->managers == NULL)
        cli->managers = manager_list_new(cli->host);
    if (failover_client_new(&cli->client, &opt,
                            &(struct failover_options){ cli->managers, on_selected_for_check, cli },
                            err) < 0 ||
        read_own_list(cli, cli->managers, &next, err) < 0)
        return err->code;
    take_list(cli, next, true);
    if (store(cli->context, cli->managers, err) < 0)
        return err->code;
    check_managers(cli);
    return 0;
}

int context_managers_enable(const struct cli *cli, const char *name, struct sw_err *err)
{
    struct cli other = { .program = cli->program };
    int r;

    endpoint_of_context(&other, cli->global, name);
    r = enable(&other, err);
    client_free(other.client);
    endpoint_fini(&other);
    return r;
}

int context_managers_disable(const char *name, struct sw_err *err)
{
    json_auto_t *meta = NULL;

    if (context_load(name, &meta, err) < 0)
        return err->code;
    js_del(meta, MANAGER_LIST_PATH);
    return context_save(meta, err);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/cluster.h"

#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/deploy/read/source.h"
#include "cli/render/escape.h"

/* The differences can be shown meanwhile. The checks of the leader and the nodes cannot be trusted. */
static int check_release(struct deploy_cluster *c, const json_t *info, struct sw_err *err)
{
    const int r = service_check_deploy(c->command->cli, info, err);

    if (r != SW_E_PRECONDITION || !c->command->is_preview)
        return r;
    escape_printf(stderr, "WARNING: %s. Until then, the cluster does not check these changes.\n",
                  err->msg);
    c->uses_leader = false;
    return 0;
}

static int check_manager(struct deploy_cluster *c, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *init = command_say(c->command->cli, "swarm init");
    SW_CLEANUP(sw_free_ptr) char *join = command_say(c->command->cli, "swarm join");
    json_auto_t *info = NULL;

    if (cli_get(c->command->cli, "/info", &info, err) < 0)
        return err->code;
    c->is_swarmd = cmd_is_swarmd(info);
    c->uses_leader = c->is_swarmd && c->command->may_use_leader;
    if (js_bool(info, "Swarm.ControlAvailable"))
        return check_release(c, info, err);
    return sw_err_set(
        err, SW_E_UNAVAILABLE,
        "this node is not a swarm manager. Use \"%s\" or \"%s\" to connect this node to swarm and "
        "try again",
        init, join);
}

int cluster_open(const struct deploy_command *command, struct deploy_cluster *c, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    int r;

    c->command = command;
    if (cli_client(c->command->cli, &c->client, err) < 0)
        return err->code;
    url_path(&url, "/stacks/", c->command->stack, "?removed=1");
    if (command->may_use_leader) {
        client_prefetch(c->client, "/info");
        client_prefetch(c->client, sw_buf_str(&url));
    }
    if (check_manager(c, err) < 0)
        return err->code;
    r = c->uses_leader ? cli_get(c->command->cli, sw_buf_str(&url), &c->record, err) : 0;
    return r == SW_E_NOT_FOUND ? 0 : r;
}

/* Fills the section of c->all for @path. The objects of the stack are also added to @own, unless that is NULL. */
static int read_section(struct deploy_cluster *c, const char *path, json_t *own, struct sw_err *err)
{
    const char *section = path + 1;
    json_auto_t *list = NULL;
    json_t *object;
    size_t i;

    if (cli_get(c->command->cli, path, &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, object)
    {
        const json_t *spec = js_get(object, "Spec") != NULL ? js_get(object, "Spec") : object;
        const char *stack = cmd_label(spec, STACK_LABEL);

        if (own != NULL && strcmp(stack, c->command->stack) == 0)
            json_object_set(own, js_str(spec, "Name"), object);
        json_object_set(js_obj(c->all, js_is(object, "Scope", "local") ? "local" : section),
                        js_str(spec, "Name"), object);
    }
    return 0;
}

static bool needs_secrets(const struct deploy_source *source)
{
    return source->command->mode->is_project || json_array_size(source->secrets) > 0;
}

void cluster_prefetch(const struct deploy_cluster *c, const struct deploy_source *source)
{
    client_prefetch(c->client, "/services");
    client_prefetch(c->client, "/networks");
    if (needs_secrets(source))
        client_prefetch(c->client, "/secrets");
    if (json_array_size(source->configs) > 0)
        client_prefetch(c->client, "/configs");
}

int cluster_read(struct deploy_cluster *c, const struct deploy_source *source, struct sw_err *err)
{
    c->all = json_object();
    c->services = json_object();
    c->networks = json_object();
    if (read_section(c, "/services", c->services, err) < 0 ||
        read_section(c, "/networks", c->networks, err) < 0 ||
        (needs_secrets(source) && read_section(c, "/secrets", nullptr, err) < 0) ||
        (json_array_size(source->configs) > 0 && read_section(c, "/configs", nullptr, err) < 0))
        return err->code;
    return 0;
}

void cluster_fini(struct deploy_cluster *c)
{
    json_decref(c->record);
    json_decref(c->services);
    json_decref(c->networks);
    json_decref(c->all);
}

const json_t *cluster_object(const struct deploy_cluster *c, const char *section, const char *name)
{
    return json_object_get(js_get(c->all, section), name);
}

bool cluster_has_foreign_network(const struct deploy_cluster *c, const char *name)
{
    return cluster_object(c, "networks", name) != nullptr &&
           json_object_get(c->networks, name) == nullptr;
}

const json_t *cluster_spec(const struct deploy_cluster *c, const json_t *spec)
{
    return js_get(json_object_get(c->services, js_str(spec, "Name")), "Spec");
}

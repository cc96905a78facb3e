/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/manager_list.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/provision/destination.h"

#define SSH "ssh://"
#define TCP "tcp://"

bool manager_list_is_possible(const char *host, const struct client_tls *tls)
{
    return text_prefix(host, SSH) || (text_prefix(host, TCP) && tls->on && tls->verify);
}

json_t *manager_list_new(const char *host)
{
    return json_pack("{s:s,s:[{s:o}]}", "ClusterID", "", "Managers", "Host", js_string(host));
}

json_t *manager_list_first(const json_t *list)
{
    return json_array_get(js_get(list, "Managers"), 0);
}

json_t *manager_list_of_context(const json_t *meta)
{
    const json_t *list = js_get(meta, MANAGER_LIST_PATH);
    const char *host = js_str(meta, "Endpoints.docker.Host");

    if (!json_is_object(list))
        return NULL;
    return js_is(manager_list_first(list), "Host", host) ? json_deep_copy(list)
                                                         : manager_list_new(host);
}

static json_t *find_id(const json_t *array, const char *id)
{
    json_t *each;
    size_t i;

    json_array_foreach(array, i, each)
    {
        if (js_is(each, "ID", id))
            return each;
    }
    return NULL;
}

json_t *manager_list_find(const json_t *list, const char *id)
{
    return find_id(js_get(list, "Managers"), id);
}

bool manager_list_is_current(const json_t *list, const json_t *info)
{
    const json_t *remote = js_get(info, "Swarm.RemoteManagers");
    const json_t *each;
    size_t i;

    json_array_foreach(remote, i, each)
    {
        if (manager_list_find(list, js_str(each, "NodeID")) == NULL)
            return false;
    }
    return json_array_size(remote) == js_len(list, "Managers") &&
           js_is(list, "ClusterID", js_str(info, "Swarm.Cluster.ID")) &&
           js_is(manager_list_first(list), "ID", js_str(info, "Swarm.NodeID"));
}

/* ---- addresses ------------------------------------------------------------------------------- */

char *manager_list_ssh_url(const char *like, const char *user, const json_t *node)
{
    SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(like);
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    struct sw_err ignored;

    if (destination_of_node(node, user, context, false, &destination, &ignored) < 0)
        return NULL;
    return cli_printf(SSH "%s%s", destination, like + strlen(SSH) + strlen(context));
}

static char *tcp_url(const char *like, const json_t *node)
{
    const char *address = js_str(node, "Status.Addr");
    const char *colon = strrchr(like + strlen(TCP), ':');
    const char *port = colon != NULL && strchr(colon, ']') == NULL ? colon : "";

    if (!text_is_ip(address))
        return NULL;
    return strchr(address, ':') != NULL ? cli_printf(TCP "[%s]%s", address, port)
                                        : cli_printf(TCP "%s%s", address, port);
}

/* ---- updating -------------------------------------------------------------------------------- */

static void add_entry(json_t *list, const char *id, const char *hostname, const char *host)
{
    json_t *entry = json_object();

    js_set_str(entry, "ID", id);
    js_set_str(entry, "Hostname", hostname);
    js_set_str(entry, "Host", host);
    (void)json_array_append_new(js_arr(list, "Managers"), entry);
}

static void add_others(json_t *list, const struct manager_facts *facts)
{
    const char *like = js_str(manager_list_first(list), "Host");
    const json_t *node;
    size_t i;

    json_array_foreach(facts->nodes, i, node)
    {
        const char *id = js_str(node, "ID");
        SW_CLEANUP(sw_free_ptr) char *host = NULL;

        if (!js_is(node, "Spec.Role", "manager") || manager_list_find(list, id) != NULL)
            continue;
        if (strcmp(id, js_str(facts->info, "Swarm.NodeID")) == 0)
            host = cli_strdup(facts->host);
        else
            host = text_prefix(like, SSH) ? manager_list_ssh_url(like, js_str(list, "User"), node)
                                          : tcp_url(like, node);
        if (host != NULL)
            add_entry(list, id, js_str(node, "Description.Hostname"), host);
    }
}

json_t *manager_list_update(const json_t *list, const struct manager_facts *facts)
{
    const json_t *first = manager_list_first(list);
    bool first_in_use = js_is(first, "Host", facts->host);
    SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(facts->host);
    SW_CLEANUP(sw_free_ptr) char *user = NULL;
    json_t *next = json_object();
    const json_t *node;

    js_set_str(next, "ClusterID", js_str(facts->info, "Swarm.Cluster.ID"));
    if (first_in_use || facts->first_removed)
        add_entry(next, js_str(facts->info, "Swarm.NodeID"), js_str(facts->info, "Name"),
                  facts->host);
    else
        add_entry(next, js_str(first, "ID"), js_str(first, "Hostname"), js_str(first, "Host"));
    node = find_id(facts->nodes, js_str(manager_list_first(next), "ID"));
    user = first_in_use && node != NULL ? destination_own_user(context, node)
                                        : cli_strdup(js_str(list, "User"));
    if (*user != '\0')
        js_set_str(next, "User", user);
    add_others(next, facts);
    return next;
}

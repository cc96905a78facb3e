/* SPDX-License-Identifier: Apache-2.0
 * references.c - resolves what a create request refers to: the containers whose namespaces it shares
 * (container:NAME), linked containers and local networks. */
#include <stdio.h>
#include <string.h>

#include "agent/api/container/inspect.h"
#include "agent/api/create/priv.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "proto/pb.h"

/* ---- names are replaced by IDs, because a container can be renamed ---- */

/* As in Docker, an unknown container in NetworkMode is not an error yet; it is looked up again at
 * start. */
static int resolve_mode(const struct agent_api *n, json_t *host, const char *member,
                        struct sw_err *err)
{
    json_t *mode = docker_json_get(host, member);
    const char *name = create_other(json_string_value(mode));
    struct container_ref found;
    char text[CONTAINER_ID_CHARS + sizeof("container:")];

    if (name == NULL || name[0] == '\0')
        return 0;
    if (api_container_find(n, name, &found, err) < 0)
        return strcmp(member, "NetworkMode") == 0
                   ? 0
                   : sw_err_set(err, SW_E_INVALID, "No such container: %s", name);
    (void)snprintf(text, sizeof(text), "container:%s", found.id);
    (void)json_string_set(mode, text);
    return 0;
}

/* Inspect shows the link "db:database" of the container "web" as "/db:/web/database", and tools that
 * recreate a container send that back. Source: moby opts.ParseLink(). */
static void shorten_links(json_t *links)
{
    for (size_t i = 0; i < json_array_size(links); i++) {
        const char *link = json_string_value(json_array_get(links, i));
        const char *colon = link != NULL && link[0] == '/' ? strchr(link, ':') : NULL;
        const char *slash = colon != NULL ? strrchr(colon, '/') : NULL;

        if (slash != NULL)
            (void)json_array_set_new(
                links, i, json_sprintf("%.*s%s", (int)(colon - link), link + 1, slash + 1));
    }
}

int create_resolve_references(const struct agent_api *n, json_t *host, struct sw_err *err)
{
    int r;

    shorten_links(docker_json_get(host, "Links"));
    r = resolve_mode(n, host, "NetworkMode", err);
    if (r == 0)
        r = resolve_mode(n, host, "PidMode", err);
    return r == 0 ? resolve_mode(n, host, "IpcMode", err) : r;
}

/* ---- the hostname of a shared network namespace ---- */

struct hostname_search {
    const struct agent_api *n;
    Swarm__V1__ContainerConfig *to;
    const char *id;
};

static void copy_hostname(void *arg, const struct container_view *b)
{
    struct hostname_search *t = arg;
    const char *own = b->spec->container->hostname;
    bool node = spec_network(b->spec) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    char id[13];

    if (strcmp(b->container_id, t->id) != 0)
        return;
    (void)snprintf(id, sizeof(id), "%.12s", t->id);
    pb_set_string(&t->to->container->hostname, own[0] != '\0' ? own : (node ? t->n->hostname : id));
    if (b->spec->options != NULL)
        pb_set_string(&t->to->options->domainname, b->spec->options->domainname);
}

void create_hostname(const struct agent_api *n, Swarm__V1__ContainerConfig *s)
{
    struct hostname_search t = { .n = n, .to = s, .id = s->options->network_of };

    if (t.id[0] != '\0')
        container_view_each(n, copy_hostname, &t);
}

/* ---- endpoints ---- */

/* @link: "db:database" or "/db". */
static int check_link(const struct agent_api *n, const char *link, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(link, strcspn(link, ":"));
    struct container_ref found;

    /* not 404, which makes clients pull the image and try again */
    return api_container_find(n, name + (name[0] == '/'), &found, err) < 0
               ? sw_err_set(err, SW_E_INVALID,
                            "could not get container for %s: No such container: %s", name, name)
               : 0;
}

int create_check_endpoint(const struct agent_api *n, const Swarm__V1__NetworkAttachment *at,
                          struct sw_err *err)
{
    bool bridge = at->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
    const Swarm__V1__NetworkTable *t;
    struct sw_ip ip6 = { 0 };

    /* On other networks a link is resolved by DNS, and its container may be created later. */
    for (size_t i = 0; bridge && i < at->n_links; i++)
        if (check_link(n, at->links[i], err) < 0)
            return err->code;
    if (at->addr == 0 && at->addr6[0] == '\0')
        return 0;
    t = net_local_find(n->net, at->name);
    if (t == NULL || t->local->config_only)
        return 0; /* checked when the container is attached */
    (void)sw_ip_parse(at->addr6, &ip6);
    if ((at->addr != 0 && net_local_check_address(t, sw_ip4(at->addr), err) < 0) ||
        net_local_check_address(t, ip6, err) < 0)
        return sw_err_wrap(err, "invalid endpoint settings for network %s", t->name);
    return 0;
}

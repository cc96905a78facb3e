/* SPDX-License-Identifier: Apache-2.0
 * links.c - DELETE /containers/{id}?link=1 (docker rm --link), which removes a link on the default
 * bridge. Source: moby daemon/delete.go, rmLink(). */

#include <stdlib.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

/* @link: "db:database", or "db" if the alias is the container's name. An earlier version may have
 * stored "/db:/web/database". */
static bool has_alias(const char *link, const char *alias)
{
    const char *last = link + strlen(link);

    while (last > link && last[-1] != ':' && last[-1] != '/')
        last--;
    return strcmp(last, alias) == 0;
}

/* Return: whether there was such a link. */
static bool drop_link(Swarm__V1__NetworkAttachment *at, const char *alias)
{
    size_t before = at->n_links;

    at->n_links = 0;
    for (size_t i = 0; i < before; i++) {
        if (has_alias(at->links[i], alias))
            sw_free(at->links[i]);
        else
            at->links[at->n_links++] = at->links[i];
    }
    return at->n_links < before;
}

/* Inspect shows the links from the stored request. */
static void drop_from_request(ProtobufCBinaryData *host_config, const char *alias)
{
    json_auto_t *host = json_loadb((const char *)host_config->data, host_config->len, 0, NULL);
    json_t *links = docker_json_get(host, "Links");
    char *text;

    for (size_t i = json_array_size(links); i-- > 0;) {
        const char *link = json_string_value(json_array_get(links, i));

        if (link != NULL && has_alias(link, alias))
            (void)json_array_remove(links, i);
    }
    text = json_dumps(host, JSON_COMPACT);
    if (text != NULL) /* otherwise no request is stored */
        pb_set_bytes(host_config, text, strlen(text));
    free(text); /* jansson's */
}

static int remove_from(struct http_request *req, struct standalone *p, const char *alias,
                       struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *s = NULL;
    struct ctr_info i;
    bool found = false;

    ctr_get_info(standalone_ctr(p), &i);
    s = pb_clone(i.spec);
    for (size_t k = 0; k < s->n_networks; k++)
        if (s->networks[k]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE)
            found = drop_link(s->networks[k], alias);
    if (!found)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s/%s", s->name, alias);
    drop_from_request(&s->options->host_config, alias);
    if (standalone_change(p, sw_steal(s), err) < 0)
        return err->code;
    ctr_refresh_networks(standalone_ctr(p), api_reply_no_content, req);
    return 0;
}

static int remove_link(struct http_request *req, const struct agent_api *n, const char *path,
                       struct sw_err *err)
{
    const char *name = path + (path[0] == '/');
    const char *slash = strchr(name, '/');
    SW_CLEANUP(sw_free_ptr) char *parent = sw_strndup(name, strcspn(name, "/"));
    struct container_ref c;

    if (api_container_find(n, parent, &c, err) < 0)
        return err->code;
    if (slash == NULL)
        return sw_err_set(err, SW_E_INTERNAL,
                          "Conflict, cannot remove the default link name of the container");
    if (!c.standalone)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", name);
    return remove_from(req, standalone_find(n->standalone_table, c.id), slash + 1, err);
}

void network_link_remove(struct http_request *req, const struct agent_api *n, const char *path)
{
    struct sw_err err;

    if (remove_link(req, n, path, &err) < 0)
        http_reply_err(req, &err);
}

/* SPDX-License-Identifier: Apache-2.0
 * links.c - docker run --link on the default bridge, which has no DNS: entries in /etc/hosts, and
 * environment variables (link_env.h).
 *
 * Both hold the addresses at the time of the start. On user-defined networks the resolver handles
 * links instead. Source: moby daemon/container_operations_unix.go, setupLinkedContainers(). */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/spec/link_env.h"
#include "common/base/alloc.h"

static const Swarm__V1__NetworkAttachment *on_bridge(const Swarm__V1__ContainerConfig *s)
{
    for (size_t i = 0; i < s->n_networks; i++)
        if (s->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE)
            return s->networks[i];
    return NULL;
}

/* Finds the container of a link such as "db:database" or "/db". */
static const struct ctr *target(const struct ctr *ctr, const char *link, const char **alias)
{
    char name[256];
    const struct ctr *found;

    link += link[0] == '/';
    (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(link, ":"), link);
    *alias = strchr(link, ':') != NULL ? strchr(link, ':') + 1 : link;
    found = ctr_table_find_by_name(ctr->table, name);
    return found != NULL ? found : ctr_table_find(ctr->table, name);
}

static uint32_t address(const struct ctr *ctr)
{
    const struct net_result *r = ctr != NULL ? net_result_of(ctr->table->o.net, ctr->id) : NULL;

    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++)
        if (r->ifaces[i].network == 0)
            return r->ifaces[i].addr;
    return 0;
}

const char *ctr_table_link_target(const struct ctr_table *table, const char *path)
{
    const char *slash = strchr(path, '/');
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(path, strcspn(path, "/"));
    const struct ctr *ctr = slash != NULL ? ctr_table_find_by_name(table, name) : NULL;
    const Swarm__V1__NetworkAttachment *at = ctr != NULL ? on_bridge(ctr_spec(ctr)) : NULL;

    for (size_t i = 0; at != NULL && i < at->n_links; i++) {
        const char *alias;
        const struct ctr *to = target(ctr, at->links[i], &alias);

        if (to != NULL && strcmp(alias, slash + 1) == 0)
            return to->id;
    }
    return NULL;
}

int ctr_links_check(const struct ctr *ctr, struct sw_err *err)
{
    const Swarm__V1__NetworkAttachment *at = on_bridge(ctr_spec(ctr));

    for (size_t i = 0; at != NULL && i < at->n_links; i++) {
        const char *alias;
        const struct ctr *to = target(ctr, at->links[i], &alias);

        if (to == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "could not get container for %s", at->links[i]);
        if (address(to) == 0)
            return sw_err_set(err, SW_E_INTERNAL,
                              "Cannot link to a non running container: /%s AS /%s/%s",
                              ctr_spec(to)->name, ctr_spec(ctr)->name, alias);
    }
    return 0;
}

bool ctr_has_links(const Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__NetworkAttachment *at = on_bridge(s);

    return at != NULL && at->n_links > 0;
}

void ctr_links_env(const struct ctr *ctr, struct sw_strs *out)
{
    const Swarm__V1__NetworkAttachment *at = on_bridge(ctr_spec(ctr));

    for (size_t i = 0; at != NULL && i < at->n_links; i++) {
        struct link_env l = { .from = ctr_spec(ctr)->name };
        const struct ctr *to = target(ctr, at->links[i], &l.alias);
        struct image_config *image = NULL;
        struct sw_err ignored;

        l.addr = address(to);
        if (l.addr == 0 ||
            image_resolve(ctr->table->o.images, to->record->image, &image, &ignored) < 0)
            continue;
        l.to = ctr_spec(to);
        l.image = image;
        link_env_add(&l, out);
        image_config_free(image);
    }
}

/* The address, followed by the alias, the host name and, if it differs from the alias, the
 * container's name. */
static char *hosts_line(const struct ctr *to, const char *alias, uint32_t addr)
{
    const Swarm__V1__ContainerConfig *s = ctr_spec(to);
    const char *host = s->container->hostname;
    bool other = strcmp(alias, s->name) != 0;

    return sw_asprintf("%s\t%s %s%.12s%s%s", sw_ip4_text(addr).s, alias, host,
                       host[0] == '\0' ? to->id : "", other ? " " : "", other ? s->name : "");
}

void ctr_links_add(const struct ctr *ctr, const Swarm__V1__ContainerConfig *s,
                   struct ctr_attach *out)
{
    const Swarm__V1__NetworkAttachment *at = on_bridge(s);
    size_t n = 0;

    if (at == NULL || at->n_links == 0)
        return;
    out->hosts = sw_calloc(out->a.n_hosts + at->n_links + 1, sizeof(*out->hosts));
    out->lines = sw_calloc(at->n_links + 1, sizeof(*out->lines));
    for (size_t i = 0; i < at->n_links; i++) {
        const char *alias;
        const struct ctr *to = target(ctr, at->links[i], &alias);
        uint32_t addr = address(to);

        if (addr == 0)
            continue;
        out->lines[n] = hosts_line(to, alias, addr);
        out->hosts[out->a.n_hosts + n] = out->lines[n];
        n++;
    }
    memcpy(out->hosts, out->a.hosts, out->a.n_hosts * sizeof(*out->hosts));
    out->a.hosts = out->hosts;
    out->a.n_hosts += n;
}

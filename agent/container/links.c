/* SPDX-License-Identifier: Apache-2.0
 * links.c - docker run --link on the default bridge, which has no DNS: entries in /etc/hosts, and
 * environment variables such as DB_PORT_5432_TCP_ADDR.
 *
 * Both hold the addresses at the time of the start. On user-defined networks the resolver handles
 * links instead. Source: moby daemon/container_operations_unix.go, setupLinkedContainers(). */
#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/parse.h"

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

/* ---- the environment ------------------------------------------------------------------------- */

/* Source: Docker's manual, "Legacy container links". */

struct writer {
    struct sw_strs *out;
    char prefix[256];
    struct sw_ip_text addr;
    unsigned long first; /* rank of the lowest port so far, which PREFIX_PORT names */
};

static void to_variable(char *name)
{
    for (char *c = name; *c != '\0'; c++)
        *c = (char)(*c == '-' ? '_' : toupper((unsigned char)*c));
}

/* @ports: "80/tcp", "80" */
static void add_ports(struct writer *w, char *const *ports, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *slash = strchr(ports[i], '/');
        unsigned long port = sw_uint_or(ports[i], 0);
        const char *proto = slash != NULL ? slash + 1 : "tcp";
        unsigned long rank = 2 * port + (strcmp(proto, "tcp") != 0);
        char name[sizeof(w->prefix) + 40];

        (void)snprintf(name, sizeof(name), "%s_PORT_%lu_%.4s", w->prefix, port, proto);
        to_variable(name);
        sw_strs_take(w->out, sw_asprintf("%s=%s://%s:%lu", name, proto, w->addr.s, port));
        sw_strs_take(w->out, sw_asprintf("%s_ADDR=%s", name, w->addr.s));
        sw_strs_take(w->out, sw_asprintf("%s_PORT=%lu", name, port));
        sw_strs_take(w->out, sw_asprintf("%s_PROTO=%s", name, proto));
        if (rank >= w->first)
            continue;
        w->first = rank;
        sw_strs_take(w->out, sw_asprintf("%s_PORT=%s://%s:%lu", w->prefix, proto, w->addr.s, port));
    }
}

static void add_env(const struct writer *w, char *const *env, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strncmp(env[i], "HOME=", 5) != 0 && strncmp(env[i], "PATH=", 5) != 0)
            sw_strs_take(w->out, sw_asprintf("%s_ENV_%s", w->prefix, env[i]));
}

/* Appends what the container @from gets for its link @alias. A later entry overrides an earlier one of
 * the same name. */
static void add_link_env(struct sw_strs *out, const char *from, const char *alias,
                         const struct ctr *to)
{
    const Swarm__V1__ContainerConfig *s = ctr_spec(to);
    struct writer w = { .out = out, .addr = sw_ip4_text(address(to)), .first = ULONG_MAX };
    struct image_config *image = ctr_image(to);

    if (image == NULL)
        return;
    (void)snprintf(w.prefix, sizeof(w.prefix), "%s", alias);
    to_variable(w.prefix);
    add_ports(&w, image->ports, image->n_ports);
    if (s->options != NULL)
        add_ports(&w, s->options->exposed, s->options->n_exposed);
    sw_strs_take(out, sw_asprintf("%s_NAME=/%s/%s", w.prefix, from, alias));
    add_env(&w, image->env, image->n_env);
    add_env(&w, s->container->env, s->container->n_env);
    image_config_free(image);
}

void ctr_links_env(const struct ctr *ctr, struct sw_strs *out)
{
    const Swarm__V1__NetworkAttachment *at = on_bridge(ctr_spec(ctr));

    for (size_t i = 0; at != NULL && i < at->n_links; i++) {
        const char *alias;
        const struct ctr *to = target(ctr, at->links[i], &alias);

        if (address(to) != 0)
            add_link_env(out, ctr_spec(ctr)->name, alias, to);
    }
}

/* ---- /etc/hosts ------------------------------------------------------------------------------ */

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

    if (!ctr_has_links(s))
        return;
    for (size_t i = 0; i < out->a.n_hosts; i++)
        sw_strs_add(&out->hosts, out->a.hosts[i]);
    for (size_t i = 0; i < at->n_links; i++) {
        const char *alias;
        const struct ctr *to = target(ctr, at->links[i], &alias);

        if (address(to) != 0)
            sw_strs_take(&out->hosts, hosts_line(to, alias, address(to)));
    }
    out->a.hosts = (const char *const *)out->hosts.v;
    out->a.n_hosts = out->hosts.n;
}

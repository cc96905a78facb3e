/* SPDX-License-Identifier: Apache-2.0
 * names.c - every service and endpoint contributes to some names. The contributions are counted, so
 * the code that adds those of an entry also takes them back when the entry changes. */
#include "agent/net/netd/dns/names.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/netd/dns/addr_set.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "proto/network_diff.h"
#include "proto/network_subnets.h"
#include "proto/pb.h"

/* The kinds of contributions. A name answers with the addresses of the first kind that it has. A
 * hostname comes last because the names of services and containers take precedence. A task that
 * is not healthy yet answers to its hostname only if no healthy one does. Nor is a fallback
 * used while a task serves. */
enum kind { KIND_VIP, KIND_TASK, KIND_FALLBACK, KIND_HOSTNAME, KIND_STARTING, KINDS };

struct name {
    size_t refs[KINDS]; /* contributions, with or without an address */
    struct addr_set addrs[KINDS];
    bool is_full; /* behind the prefix of a stack: it is the name of a service, and no alias */
    char text[];
};

/* An owner of an address, for reverse lookups. An address may briefly have several. */
struct owner {
    struct owner *older;
    const struct name *name; /* NULL: it has none */
    const uint8_t *ip6;      /* NULL: it has none */
};

struct service {
    uint64_t key;
    Swarm__V1__NetworkService *m; /* NULL: only its endpoints are known */
    struct owner owner;
    struct sw_list endpoints;
    struct sw_list of_projects;
};

struct endpoint {
    Swarm__V1__NetworkEndpoint *m;
    struct owner owner;
    struct service *service;
    struct sw_list of_service;
};

struct dns_names {
    struct sw_subnets subnets;
    bool local;             /* its endpoints list their IPv6 addresses, which need not be derived */
    bool no_ip4;            /* see dns_names_ip4() */
    bool ingress;           /* the ingress network has no names */
    int error;              /* of the change under way, or of an earlier one */
    struct sw_map by_name;  /* struct name */
    struct sw_map by_addr;  /* the latest struct owner, borrowed */
    struct sw_map services; /* key -> struct service, which owns its endpoints */
    struct sw_map endpoints;    /* task_id -> struct endpoint, borrowed */
    struct sw_map waiting;      /* container_name -> struct endpoint with awaits_ports, borrowed */
    struct sw_list in_projects; /* struct service, if it names the project of its stack */
    char network[];
};

static void lower(char *s)
{
    for (; *s != 0; s++) {
        if (*s >= 'A' && *s <= 'Z')
            *s = (char)(*s - 'A' + 'a');
    }
}

/* ---- contributions --------------------------------------------------------------------------- */

static void name_free(struct name *n)
{
    for (size_t i = 0; i < KINDS; i++)
        addr_set_fini(&n->addrs[i]);
    sw_free(n);
}

static struct name *name_add(struct dns_names *d, const char *text)
{
    size_t size = strlen(text) + 1;
    struct name *n = sw_try_calloc(1, sizeof(*n) + size);

    if (n != NULL) {
        memcpy(n->text, text, size);
        if (sw_strmap_put(&d->by_name, n->text, n) == 0)
            return n;
    }
    sw_free(n);
    d->error = -ENOMEM;
    return NULL;
}

/* Add or take back a contribution to "<prefix><text>", with an address unless @addr is 0. Return:
 * the name; NULL if it does not exist afterwards. */
static struct name *contribute(struct dns_names *d, bool add, const char *prefix, const char *text,
                               enum kind kind, uint32_t addr)
{
    char full[DNS_NAME_MAX + 1];
    struct name *n;

    if (d->error < 0 || text[0] == '\0' || strlen(prefix) + strlen(text) > DNS_NAME_MAX)
        return NULL;
    memcpy(stpcpy(full, prefix), text, strlen(text) + 1);
    lower(full);
    n = sw_strmap_get(&d->by_name, full);
    if (n == NULL && (!add || (n = name_add(d, full)) == NULL))
        return NULL;
    if (addr != 0)
        d->error = (add ? addr_set_add : addr_set_remove)(&n->addrs[kind], addr);
    n->refs[kind] = add ? n->refs[kind] + 1 : n->refs[kind] - 1;
    for (size_t i = 0; i < KINDS; i++) {
        if (n->refs[i] > 0)
            return n;
    }
    name_free(sw_strmap_del(&d->by_name, full));
    return NULL;
}

static void owner_add(struct dns_names *d, struct owner *o, uint32_t addr)
{
    o->older = sw_map_get(&d->by_addr, addr);
    if (addr != 0 && d->error == 0)
        d->error = sw_map_put(&d->by_addr, addr, o);
}

static void owner_remove(struct dns_names *d, struct owner *o, uint32_t addr)
{
    struct owner *at = sw_map_get(&d->by_addr, addr);

    if (at == o) {
        (void)sw_map_del(&d->by_addr, addr);
        if (o->older != NULL && sw_map_put(&d->by_addr, addr, o->older) < 0)
            d->error = -ENOMEM;
        return;
    }
    while (at != NULL && at->older != o)
        at = at->older;
    if (at != NULL)
        at->older = o->older;
}

/* A stack's services contribute to each of their names a second time, behind the prefix of their
 * stack. It ends with a space, which no name in a query has. */
struct prefixes {
    char plain[DNS_NAME_MAX + 1];
    char tasks[DNS_NAME_MAX + sizeof("tasks.")];
};

static const struct prefixes no_stack = { "", "tasks." };

/* Return: false if @stack is none. */
static bool stack_prefixes(const char *stack, struct prefixes *out)
{
    if (stack[0] == '\0' || strlen(stack) >= DNS_NAME_MAX)
        return false;
    (void)snprintf(out->plain, sizeof(out->plain), "%s ", stack);
    (void)snprintf(out->tasks, sizeof(out->tasks), "%s tasks.", stack);
    return true;
}

/* Return: @n, which may be NULL. */
static struct name *mark_full(struct name *n, bool is_full)
{
    if (n != NULL)
        n->is_full = is_full;
    return n;
}

/* Return: the entry of the service's name, like contribute(). */
static struct name *contribute_service_names(struct dns_names *d, bool add,
                                             const Swarm__V1__NetworkService *m,
                                             const struct prefixes *p)
{
    enum kind kind = m->vip != 0 ? KIND_VIP : KIND_TASK;

    for (size_t i = 0; i < m->n_aliases; i++) {
        contribute(d, add, p->plain, m->aliases[i], kind, m->vip);
        contribute(d, add, p->tasks, m->aliases[i], KIND_TASK, 0);
    }
    (void)mark_full(contribute(d, add, p->tasks, m->name, KIND_TASK, 0), add);
    return mark_full(contribute(d, add, p->plain, m->name, kind, m->vip), add);
}

/* The names of a service exist even if it has no tasks. */
static void contribute_service(struct dns_names *d, bool add, struct service *s)
{
    struct prefixes stack;

    if (stack_prefixes(s->m->stack, &stack))
        contribute_service_names(d, add, s->m, &stack);
    s->owner.name = contribute_service_names(d, add, s->m, &no_stack);
    s->owner.ip6 = service_vip6(s->m).len != 0 ? s->m->vip6.data : NULL;
    (add ? owner_add : owner_remove)(d, &s->owner, s->m->vip);
}

static void contribute_backend_names(struct dns_names *d, bool add, const struct endpoint *e,
                                     const struct prefixes *p)
{
    const Swarm__V1__NetworkService *s = e->service->m;

    for (size_t i = 0; (e->m->serving || e->m->fallback) && i <= s->n_aliases; i++) {
        const char *text = i < s->n_aliases ? s->aliases[i] : s->name;

        if (s->vip == 0)
            contribute(d, add, p->plain, text, e->m->serving ? KIND_TASK : KIND_FALLBACK,
                       e->m->addr);
        if (e->m->serving)
            contribute(d, add, p->tasks, text, KIND_TASK, e->m->addr);
    }
}

/* Message brokers and databases find their peers by hostname, and often must do so before their
 * health check can succeed. */
static void contribute_hostname(struct dns_names *d, bool add, const char *prefix,
                                const Swarm__V1__NetworkEndpoint *m)
{
    if (m->serving || m->starting)
        contribute(d, add, prefix, m->hostname, m->serving ? KIND_HOSTNAME : KIND_STARTING,
                   m->addr);
}

/* What an endpoint contributes to the names of its service and of its stack. */
static void contribute_backend(struct dns_names *d, bool add, const struct endpoint *e)
{
    struct prefixes stack;

    if (e->service->m == NULL)
        return;
    contribute_backend_names(d, add, e, &no_stack);
    if (!stack_prefixes(e->service->m->stack, &stack))
        return;
    contribute_backend_names(d, add, e, &stack);
    contribute_hostname(d, add, stack.plain, e->m);
}

static void contribute_endpoint(struct dns_names *d, bool add, struct endpoint *e)
{
    const Swarm__V1__NetworkEndpoint *m = e->m;

    e->owner.name = contribute(d, add, "", m->container_name, KIND_TASK,
                               m->serving || m->starting ? m->addr : 0);
    e->owner.ip6 = m->addr6.len == 16 ? m->addr6.data : NULL;
    (add ? owner_add : owner_remove)(d, &e->owner, m->addr);
    for (size_t i = 0; m->serving && i < m->n_aliases; i++) {
        contribute(d, add, "", m->aliases[i], KIND_TASK, m->addr);
        contribute(d, add, "tasks.", m->aliases[i], KIND_TASK, m->addr);
    }
    for (size_t i = 0; m->fallback && i < m->n_aliases; i++)
        contribute(d, add, "", m->aliases[i], KIND_FALLBACK, m->addr);
    contribute_hostname(d, add, "", m);
    contribute_backend(d, add, e);
}

/* ---- entries --------------------------------------------------------------------------------- */

static struct service *service_get(struct dns_names *d, uint64_t key)
{
    struct service *s = sw_map_get(&d->services, key);

    if (s != NULL)
        return s;
    s = sw_try_calloc(1, sizeof(*s));
    if (s == NULL || sw_map_put(&d->services, key, s) < 0) {
        sw_free(s);
        d->error = -ENOMEM;
        return NULL;
    }
    s->key = key;
    sw_list_init(&s->endpoints);
    return s;
}

static void service_free_if_unused(struct dns_names *d, const struct service *s)
{
    if (s->m == NULL && sw_list_empty(&s->endpoints))
        sw_free(sw_map_del(&d->services, s->key));
}

static void contribute_all_of(struct dns_names *d, bool add, struct service *s)
{
    if (s->m == NULL)
        return;
    if (s->m->project[0] != '\0' && add)
        sw_list_push_back(&d->in_projects, &s->of_projects);
    else if (s->m->project[0] != '\0')
        sw_list_del(&s->of_projects);
    contribute_service(d, add, s);
    sw_list_each(l, &s->endpoints)
    {
        contribute_backend(d, add, sw_list_entry(l, struct endpoint, of_service));
    }
}

/* Unlike pb_clone(), this returns NULL if memory runs out. */
static void *try_clone(const ProtobufCMessage *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    if (pb_pack(m, &bytes) < 0)
        return NULL;
    return protobuf_c_message_unpack(m->descriptor, &pb_allocator, bytes.len, bytes.data);
}

/* Replace the service with @key by a copy of @m, or remove it if @m is NULL. */
static void service_set(struct dns_names *d, uint64_t key, const Swarm__V1__NetworkService *m)
{
    struct service *s = service_get(d, key);

    if (s == NULL)
        return;
    contribute_all_of(d, false, s);
    pb_free(sw_steal(s->m));
    if (m != NULL && (s->m = try_clone(&m->base)) == NULL)
        d->error = -ENOMEM;
    contribute_all_of(d, true, s);
    service_free_if_unused(d, s);
}

static void endpoint_free(struct endpoint *e)
{
    sw_list_del(&e->of_service);
    pb_free(e->m);
    sw_free(e);
}

static void endpoint_remove(struct dns_names *d, const char *task_id)
{
    struct endpoint *e = sw_strmap_del(&d->endpoints, task_id);
    const struct service *s;

    if (e == NULL)
        return;
    s = e->service;
    if (sw_strmap_get(&d->waiting, e->m->container_name) == e)
        (void)sw_strmap_del(&d->waiting, e->m->container_name);
    contribute_endpoint(d, false, e);
    endpoint_free(e);
    service_free_if_unused(d, s);
}

static void endpoint_set(struct dns_names *d, const Swarm__V1__NetworkEndpoint *m)
{
    struct endpoint *e;

    endpoint_remove(d, m->task_id);
    e = sw_try_calloc(1, sizeof(*e));
    if (e == NULL || (e->service = service_get(d, m->service)) == NULL ||
        (e->m = try_clone(&m->base)) == NULL) {
        sw_free(e);
        d->error = -ENOMEM;
        return;
    }
    sw_list_push_back(&e->service->endpoints, &e->of_service);
    contribute_endpoint(d, true, e);
    if (m->task_id[0] != '\0' && sw_strmap_put(&d->endpoints, e->m->task_id, e) < 0)
        d->error = -ENOMEM;
    if (m->awaits_ports && sw_strmap_get(&d->waiting, m->container_name) == NULL &&
        sw_strmap_put(&d->waiting, e->m->container_name, e) < 0)
        d->error = -ENOMEM;
}

/* ---- interface ------------------------------------------------------------------------------- */

int dns_names_change(struct dns_names *d, const Swarm__V1__NetworkTableDiff *diff)
{
    if (d->ingress)
        return 0;
    for (size_t i = 0; d->error == 0 && i < diff->n_removed_endpoints; i++)
        endpoint_remove(d, diff->removed_endpoints[i]);
    for (size_t i = 0; d->error == 0 && i < diff->n_removed_services; i++)
        service_set(d, diff->removed_services[i], NULL);
    for (size_t i = 0; d->error == 0 && i < diff->n_services; i++)
        service_set(d, diff->services[i]->key, diff->services[i]);
    for (size_t i = 0; d->error == 0 && i < diff->n_endpoints; i++)
        endpoint_set(d, diff->endpoints[i]);
    return d->error;
}

struct dns_names *dns_names_empty(const Swarm__V1__NetworkTable *t)
{
    struct dns_names *d = sw_try_calloc(1, sizeof(*d) + strlen(t->name) + 1);

    if (d == NULL)
        return NULL;
    memcpy(d->network, t->name, strlen(t->name) + 1);
    lower(d->network);
    d->subnets = table_subnets(t);
    d->local = t->local != NULL;
    d->no_ip4 = t->local != NULL && t->local->ipv4_disabled;
    d->ingress = t->ingress;
    sw_list_init(&d->in_projects);
    return d;
}

void dns_names_free(struct dns_names *d)
{
    struct service *s;
    struct name *n;

    if (d == NULL)
        return;
    for (size_t it = 0; (n = sw_map_next(&d->by_name, &it)) != NULL;)
        name_free(n);
    for (size_t it = 0; (s = sw_map_next(&d->services, &it)) != NULL;) {
        sw_list_each_safe(l, &s->endpoints)
        {
            endpoint_free(sw_list_entry(l, struct endpoint, of_service));
        }
        pb_free(s->m);
        sw_free(s);
    }
    sw_map_fini(&d->by_name);
    sw_map_fini(&d->by_addr);
    sw_map_fini(&d->services);
    sw_map_fini(&d->endpoints);
    sw_map_fini(&d->waiting);
    sw_free(d);
}

const char *dns_names_network(const struct dns_names *d)
{
    return d->network;
}

bool dns_names_find(const struct dns_names *d, const char *name, struct dns_record *out)
{
    const struct name *n = sw_strmap_get(&d->by_name, name);
    enum kind kind = KIND_VIP;

    if (n == NULL)
        return false;
    while (kind < KIND_STARTING && n->refs[kind] == 0)
        kind++;
    if (kind == KIND_TASK && n->addrs[kind].n == 0)
        kind = KIND_FALLBACK;
    *out = (struct dns_record){ n->addrs[kind].n, n->addrs[kind].addrs };
    return true;
}

static const struct name *name_in_stack(const struct dns_names *d, const char *stack,
                                        const char *name)
{
    char full[DNS_NAME_MAX + 1];

    if ((size_t)snprintf(full, sizeof(full), "%s %s", stack, name) >= sizeof(full))
        return NULL;
    lower(full);
    return sw_strmap_get(&d->by_name, full);
}

bool dns_names_find_in_stack(const struct dns_names *d, const char *stack, const char *name,
                             struct dns_record *out)
{
    const struct name *n = name_in_stack(d, stack, name);

    return n != NULL && dns_names_find(d, n->text, out);
}

static bool is_short_name_in(const struct dns_names *d, const char *stack, const char *name)
{
    const struct name *n = name_in_stack(d, stack, name);

    return n != NULL && !n->is_full;
}

bool dns_names_is_of_sibling(const struct dns_names *d, const char *stack, const char *name)
{
    const struct sw_list *all = &d->in_projects;
    const char *project = stack;

    for (struct sw_list *l = all->next; l != all; l = l->next) {
        const Swarm__V1__NetworkService *m = sw_list_entry(l, struct service, of_projects)->m;

        if (strcmp(m->stack, stack) == 0)
            project = m->project;
    }
    for (struct sw_list *l = all->next; l != all; l = l->next) {
        const Swarm__V1__NetworkService *m = sw_list_entry(l, struct service, of_projects)->m;

        if (strcmp(m->project, project) == 0 && strcmp(m->stack, stack) != 0 &&
            is_short_name_in(d, m->stack, name))
            return true;
    }
    return strcmp(project, stack) != 0 && is_short_name_in(d, project, name);
}

void dns_names_prefer_self(const struct dns_names *d, const char *container_name,
                           struct dns_record *rec)
{
    const struct endpoint *e = sw_strmap_get(&d->waiting, container_name);

    if (e == NULL || e->service->m == NULL || rec->n != 1 || rec->addrs[0] != e->service->m->vip)
        return;
    sw_list_each(l, &e->service->endpoints)
    {
        if (sw_list_entry(l, struct endpoint, of_service)->m->serving)
            return;
    }
    rec->addrs = &e->m->addr;
}

static struct sw_ip listed_ip6(const struct owner *o)
{
    struct sw_ip ip = { 0 };

    if (o != NULL && o->ip6 != NULL) {
        ip.len = sizeof(ip.b);
        memcpy(ip.b, o->ip6, sizeof(ip.b));
    }
    return ip;
}

struct sw_ip dns_names_ip4(const struct dns_names *d, uint32_t addr)
{
    return d->no_ip4 ? (struct sw_ip){ 0 } : sw_ip4(addr);
}

struct sw_ip dns_names_ip6(const struct dns_names *d, uint32_t addr)
{
    const struct sw_ip listed = listed_ip6(sw_map_get(&d->by_addr, addr));

    return listed.len != 0 || d->subnets.v6.ip.len == 0 ? listed
                                                        : sw_ip6_embed(d->subnets.v6, addr);
}

static const struct owner *owner_of(const struct dns_names *d, struct sw_ip ip)
{
    const struct owner *o = NULL;

    if (ip.len == 4)
        return d->no_ip4 ? NULL : sw_map_get(&d->by_addr, sw_ip4_number(ip));
    if (!d->local)
        return sw_map_get(&d->by_addr, sw_subnets_addr4(&d->subnets, ip));
    /* A local network has only the containers of one node. */
    for (size_t it = 0; (o = sw_map_next(&d->by_addr, &it)) != NULL;) {
        if (sw_ip_equal(listed_ip6(o), ip))
            break;
    }
    return o;
}

const char *dns_names_reverse(const struct dns_names *d, struct sw_ip ip)
{
    const struct owner *o = owner_of(d, ip);

    return o != NULL && o->name != NULL ? o->name->text : NULL;
}

bool dns_names_covers(const struct dns_names *d, struct sw_ip ip)
{
    if (ip.len == 4)
        return sw_subnets_has4(&d->subnets, sw_ip4_number(ip));
    return !d->ingress && sw_subnets_has6(&d->subnets, ip);
}

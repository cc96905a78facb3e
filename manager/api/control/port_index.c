/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/port_index.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "manager/view/each.h"

struct publishers {
    size_t n;
    uint64_t keys[];
};

struct port_index {
    struct view_observer observer;
    struct sw_map services;     /* protocol and port -> struct publishers */
    struct sw_map listeners[2]; /* by enum port_listener: port -> the number of nodes */
    bool complete;
};

static uint64_t id_of(const Swarm__V1__PortConfig *p)
{
    return (uint64_t)p->protocol << 32 | p->published;
}

size_t port_index_ports(const Swarm__V1__Service *s, Swarm__V1__PortConfig ***ports)
{
    const Swarm__V1__EndpointSpec *spec = s->spec != NULL ? s->spec->endpoint : NULL;

    if (s->endpoint != NULL && s->endpoint->n_ports > 0) {
        *ports = s->endpoint->ports;
        return s->endpoint->n_ports;
    }
    *ports = spec != NULL ? spec->ports : NULL;
    return spec != NULL ? spec->n_ports : 0;
}

static void add_publisher(struct port_index *index, uint64_t id, uint64_t key)
{
    struct publishers *old = sw_map_get(&index->services, id);
    size_t n = old != NULL ? old->n : 0;
    struct publishers *p = sw_realloc(old, sizeof(*p) + (n + 1) * sizeof(*p->keys));

    sw_map_set(&index->services, id, p);
    p->keys[n] = key;
    p->n = n + 1;
}

static void remove_publisher(struct port_index *index, uint64_t id, uint64_t key)
{
    struct publishers *p = sw_map_get(&index->services, id);

    for (size_t i = 0; p != NULL && i < p->n; i++) {
        if (p->keys[i] != key)
            continue;
        p->keys[i] = p->keys[--p->n];
        if (p->n == 0)
            sw_free(sw_map_del(&index->services, id));
        return;
    }
}

static void count_service(struct port_index *index, const Swarm__V1__Service *s, bool present)
{
    Swarm__V1__PortConfig **ports = NULL;
    size_t n = s != NULL ? port_index_ports(s, &ports) : 0;

    for (size_t i = 0; i < n; i++) {
        if (ports[i]->published == 0)
            continue;
        if (!present)
            remove_publisher(index, id_of(ports[i]), s->meta->key);
        else
            add_publisher(index, id_of(ports[i]), s->meta->key);
    }
}

static void count_listener(struct port_index *index, enum port_listener who, const char *address,
                           bool present)
{
    const char *colon = strrchr(address, ':');
    uint64_t port = colon != NULL ? sw_uint_or(colon + 1, 0) : 0;
    uintptr_t n = (uintptr_t)sw_map_get(&index->listeners[who], port);

    if (!present && n <= 1)
        (void)sw_map_del(&index->listeners[who], port);
    else
        sw_map_set(&index->listeners[who], port, (void *)(present ? n + 1 : n - 1));
}

static void count_node(struct port_index *index, const Swarm__V1__Node *n, bool present)
{
    if (n != NULL && n->manager != NULL)
        count_listener(index, PORT_OF_MANAGERS, n->manager->addr, present);
    if (n != NULL && n->description != NULL)
        count_listener(index, PORT_OF_NODES, n->description->peer_addr, present);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct port_index *index = arg;

    (void)v;
    if (index->complete && c->kind == VIEW_SERVICE) {
        count_service(index, c->before, false);
        count_service(index, c->after, true);
    } else if (index->complete && c->kind == VIEW_NODE) {
        count_node(index, c->before, false);
        count_node(index, c->after, true);
    }
}

static void on_reset(void *arg, const struct view *v)
{
    struct port_index *index = arg;

    (void)v;
    index->complete = false;
}

static void clear(struct port_index *index)
{
    struct publishers *p;
    size_t it = 0;

    while ((p = sw_map_next(&index->services, &it)) != NULL)
        sw_free(p);
    sw_map_fini(&index->services);
    sw_map_fini(&index->listeners[PORT_OF_MANAGERS]);
    sw_map_fini(&index->listeners[PORT_OF_NODES]);
}

void port_index_update(struct port_index **index, struct view *view)
{
    struct port_index *x = *index;

    if (x == NULL) {
        x = sw_calloc(1, sizeof(*x));
        x->observer.on_change = on_change;
        x->observer.on_reset = on_reset;
        x->observer.arg = x;
        view_observe(view, &x->observer);
        *index = x;
    }
    if (x->complete)
        return;
    clear(x);
    x->complete = true;
    view_each(object, view, VIEW_SERVICE) count_service(x, object->msg, true);
    view_each(o, view, VIEW_NODE) count_node(x, o->msg, true);
}

void port_index_free(struct port_index *index)
{
    if (index == NULL)
        return;
    view_unobserve(&index->observer);
    clear(index);
    sw_free(index);
}

size_t port_index_services(const struct port_index *index, const Swarm__V1__PortConfig *port,
                           const uint64_t **keys)
{
    const struct publishers *p = sw_map_get(&index->services, id_of(port));

    *keys = p != NULL ? p->keys : NULL;
    return p != NULL ? p->n : 0;
}

bool port_index_is_listening(const struct port_index *index, enum port_listener who, uint32_t port)
{
    return sw_map_get(&index->listeners[who], port) != NULL;
}

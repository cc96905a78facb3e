/* SPDX-License-Identifier: Apache-2.0
 * manager_https.c - connect the loops for routes and for certificates to the nodes and to each other. */
#include "manager/api/control/https/settings.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/https/policy/health.h"

/* The dispatcher asks at the start of each session. The proxy's state is too large to be sent whole
 * with every change, so it has a stream of its own. */
static void *on_session(void *arg, uint64_t node)
{
    https_on_session(((struct manager *)arg)->https, node);
    return NULL;
}

static void *health_order(void *arg, uint64_t node)
{
    return https_health_order(((struct manager *)arg)->view, node);
}

static void mark_health_orders(void *arg, const struct view_change *c)
{
    const struct manager *m = arg;
    const enum https_health_scope scope = https_health_scope(m->view, c);

    if (scope == HTTPS_HEALTH_ALL_NODES)
        dispatcher_mark_topic_all(m->dispatcher, SW_TOPIC_HTTPS_HEALTH);
    else if (scope == HTTPS_HEALTH_THAT_NODE)
        dispatcher_mark_topic(m->dispatcher, SW_TOPIC_HTTPS_HEALTH, c->key);
}

static void want_certificate(void *arg, const char *host, bool wanted)
{
    cert_loop_want(((struct manager *)arg)->certs, host, wanted);
}

bool manager_proxy_is_current(void *arg, uint64_t node)
{
    return https_node_is_current(((struct manager *)arg)->https, node);
}

bool manager_port_is_suspect(void *arg, uint64_t service, uint32_t port)
{
    return https_port_is_suspect(((struct manager *)arg)->https, service, port);
}

void *manager_certs_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;
    const struct cert_loop_options o = { .view = m->view, .conns = &m->conns };

    m->certs = cert_loop_new(loop, &o);
    return m->certs;
}

void *manager_https_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;
    const struct https_options o = { .view = m->view,
                                     .conns = &m->conns,
                                     .want_certificate = want_certificate,
                                     .resize_proxy = control_https_resize,
                                     .attach_service = control_https_attach,
                                     .arg = m };

    m->https = https_new(loop, &o);
    dispatcher_set_topic(m->dispatcher, SW_TOPIC_PROXY,
                         &(struct dispatcher_topic){ .desired = on_session, .arg = m });
    dispatcher_set_topic(m->dispatcher, SW_TOPIC_HTTPS_HEALTH,
                         &(struct dispatcher_topic){
                             .desired = health_order, .on_change = mark_health_orders, .arg = m });
    return m->https;
}

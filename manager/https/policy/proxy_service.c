/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/proxy_service.h"

#include <string.h>

#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/label.h"
#include "common/rules/node/software.h"
#include "common/rules/route.h"
#include "manager/view/https/settings.h"
#include "manager/view/label/list.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define BACKENDS_MIN 256
#define STOP_GRACE_S 30
/* Nothing reads this variable. Stored proxies have it, and its removal would replace their tasks. */
#define ENV_FORMAT "PROXY_FORMAT=2"
#define ADD_A_PROXY                                                                                \
    "Let a worker run it with \"swarm node update --label-add " SW_LABEL_HTTPS "=true NODE\"."

static uint64_t backends_of(const Swarm__V1__ServiceSpec *spec)
{
    return sw_uint_or(spec->task->container->env[0] + strlen(SW_PROXY_ENV_BACKENDS "="),
                      BACKENDS_MIN);
}

/* Half are spare: the old task serves new routes until it is replaced, and a backend that was in
 * use cannot be reused at once. */
bool proxy_service_has_room(const Swarm__V1__ServiceSpec *spec, size_t n_backends)
{
    return 2 * n_backends <= backends_of(spec);
}

static Swarm__V1__TaskSpec *task_spec(const Swarm__V1__ServiceSpec *was, size_t n_backends)
{
    Swarm__V1__TaskSpec *t = pb_new(&swarm__v1__task_spec__descriptor);
    Swarm__V1__ContainerSpec *c = pb_new(&swarm__v1__container_spec__descriptor);
    size_t backends = was != NULL ? backends_of(was) : BACKENDS_MIN;

    while (backends < 2 * n_backends)
        backends *= 2;
    pb_set_string(&c->image, "haproxy");
    pb_add(&c->n_env, &c->env, sw_asprintf(SW_PROXY_ENV_BACKENDS "=%zu", backends));
    if (was == NULL || was->task->container->n_env > 1)
        pb_add(&c->n_env, &c->env,
               sw_strdup(was != NULL ? was->task->container->env[1] : ENV_FORMAT));
    c->stop_grace_ns = pb_new(&swarm__v1__optional_int64__descriptor);
    c->stop_grace_ns->value = STOP_GRACE_S * SW_NS_PER_S;
    t->container = c;
    t->force_update = was != NULL ? was->task->force_update : 0;
    t->placement = pb_new(&swarm__v1__placement__descriptor);
    pb_add(&t->placement->n_constraints, &t->placement->constraints, sw_strdup("node.https==true"));
    pb_set_string(&t->runtime, SW_PROXY_RUNTIME);
    return t;
}

static void publish(Swarm__V1__EndpointSpec *e, const char *host_ip)
{
    static const uint32_t ports[] = { 80, 443 };

    for (size_t i = 0; i < SW_ARRAY_LEN(ports); i++) {
        Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);

        p->target = p->published = ports[i];
        pb_set_string(&p->host_ip, host_ip);
        pb_add(&e->n_ports, &e->ports, p);
    }
}

Swarm__V1__ServiceSpec *proxy_service_spec(const Swarm__V1__HttpsSettings *settings,
                                           const Swarm__V1__ServiceSpec *was, size_t n_backends)
{
    Swarm__V1__ServiceSpec *s = pb_new(&swarm__v1__service_spec__descriptor);

    s->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&s->annotations->name, SW_PROXY_SERVICE);
    label_list_add(&s->annotations->n_labels, &s->annotations->labels, SW_LABEL_PREFER_LOCAL,
                   "true");
    label_list_add(&s->annotations->n_labels, &s->annotations->labels, "swarm.restart.max-delay",
                   "30s");
    s->task = task_spec(was, n_backends);
    s->mode_case = SWARM__V1__SERVICE_SPEC__MODE_GLOBAL;
    s->global = pb_new(&swarm__v1__global_mode__descriptor);
    /* All nodes at once, since each keeps its old task until the new one serves. A node without
     * HAProxy must not pause the update of the others. */
    s->update = pb_new(&swarm__v1__update_config__descriptor);
    s->update->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    s->update->failure_action = SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE;
    pb_set_string(&s->update->order_sent, "start-first");
    pb_set_string(&s->update->failure_action_sent, "continue");
    s->endpoint = pb_new(&swarm__v1__endpoint_spec__descriptor);
    for (size_t i = 0; i < settings->n_host_ips; i++)
        publish(s->endpoint, settings->host_ips[i]);
    if (settings->n_host_ips == 0)
        publish(s->endpoint, "");
    return s;
}

int proxy_service_protect(const Swarm__V1__Service *s, struct sw_err *err)
{
    if (!https_is_proxy(s->spec))
        return 0;
    return sw_err_set(
        err, SW_E_INVALID,
        SW_PROXY_SERVICE
        " is a built-in service: change it with \"swarm https enable\", replace its tasks with "
        "\"swarm service restart\", or remove it with \"swarm https disable\"");
}

bool proxy_task_serves(const struct view_task *t)
{
    return status_wanted(t->t) && status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           !t->t->status->stopping && !view_task_is_away(t);
}

struct proxy_condition proxy_service_condition(const struct view *v, uint64_t node)
{
    const struct view_service *s = https_proxy_service(v);
    struct proxy_condition c = { .error = "" };

    if (s == NULL)
        return c;
    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (node != 0 && t->t->node != node)
            continue;
        c.live += !status_ended(t->t);
        c.serving += proxy_task_serves(t);
        if (t->t->status != NULL && t->t->status->err[0] != '\0')
            c.error = t->t->status->err;
    }
    return c;
}

/* Return: NULL unless @n is known to have a version of HAProxy that is too old. */
static char *describe_old_haproxy(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeSoftware *s = n->description != NULL ? n->description->software : NULL;

    if (s == NULL || s->haproxy == NULL ||
        !sw_version_is_older(s->haproxy->version, SW_HAPROXY_MIN))
        return NULL;
    return sw_asprintf("HAProxy %.20s on %.64s is too old: install version " SW_HAPROXY_MIN
                       " or later",
                       s->haproxy->version, node_hostname(n));
}

char *proxy_service_error(const struct view *v, uint64_t node)
{
    const struct view_service *s = https_proxy_service(v);

    if (s == NULL)
        return sw_strdup("");
    sw_list_each(l, &s->tasks)
    {
        const uint64_t key = sw_list_entry(l, struct view_task, of_service)->t->node;
        const struct view_node *n = node == 0 || key == node ? view_node(v, key) : NULL;
        char *error = n != NULL && https_node_qualifies(n->n) ? describe_old_haproxy(n->n) : NULL;

        if (error != NULL)
            return error;
    }
    return sw_strdup(proxy_service_condition(v, node).error);
}

static bool is_down(const Swarm__V1__Node *n)
{
    return n->status == NULL || n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN;
}

size_t proxy_service_count_nodes(const struct view *v)
{
    size_t n = 0;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *node = sw_list_entry(l, struct view_object, link)->msg;

        n += https_node_qualifies(node) && node_is_active(node) && !is_down(node);
    }
    return n;
}

bool proxy_service_has_no_node(const struct view *v)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (https_node_qualifies(n) && !is_down(n) && !node_is_drained(n))
            return false;
    }
    return true;
}

/* Names only the remedies for which the cluster has a node. */
static void add_remedies(const struct view *v, struct sw_buf *text)
{
    const Swarm__V1__Node *inactive = NULL;
    const Swarm__V1__Node *down = NULL;
    bool has_others = false;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (!https_node_qualifies(n))
            has_others = true;
        else if (is_down(n))
            down = n;
        else if (!node_is_active(n))
            inactive = n;
    }
    if (inactive != NULL)
        sw_buf_printf(text,
                      " Make a node active with \"swarm node update --availability active %.64s\".",
                      node_hostname(inactive));
    else if (down != NULL)
        sw_buf_printf(text, " Start %.64s, which is down.", node_hostname(down));
    if (has_others)
        sw_buf_puts(text, " " ADD_A_PROXY);
}

void proxy_service_warn(const struct view *v, struct sw_strs *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    size_t n = proxy_service_count_nodes(v);

    if (n >= SW_MIN(view_count(v, VIEW_NODE), (size_t)2))
        return;
    sw_buf_puts(&text, n == 0 ? "No active node can run the proxy."
                              : "Only one active node can run the proxy, so all routes fail with "
                                "that node.");
    add_remedies(v, &text);
    sw_strs_add(out, sw_buf_str(&text));
}

/* A change of the role takes effect later than the request for it. */
static bool keeps_proxy(const Swarm__V1__Node *n, const Swarm__V1__NodeSpec *spec)
{
    Swarm__V1__NodeSpec spec_copy;
    Swarm__V1__Node next = *n;

    if (spec == NULL || spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        return false;
    spec_copy = *spec;
    next.spec = &spec_copy;
    next.role = spec->desired_role;
    return https_node_qualifies(&next);
}

static bool is_paused(const Swarm__V1__NodeSpec *spec)
{
    return spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE;
}

struct other_proxies {
    size_t staying;
    size_t active; /* those of them on a node that is not paused */
};

static struct other_proxies count_others(const struct view *v, const struct view_service *s,
                                         uint64_t node)
{
    struct other_proxies others = { 0 };

    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);
        const struct view_node *n = t->t->node != node ? view_node(v, t->t->node) : NULL;

        if (n == NULL || !proxy_task_serves(t) || !keeps_proxy(n->n, n->n->spec))
            continue;
        others.staying++;
        others.active += !is_paused(n->n->spec);
    }
    return others;
}

void proxy_service_warn_last(const struct view *v, const struct view_node *n,
                             const Swarm__V1__NodeSpec *next, struct sw_strs *out)
{
    const struct view_service *s = https_proxy_service(v);
    const char *name = node_hostname(n->n);
    struct other_proxies others;

    if (s == NULL || !keeps_proxy(n->n, n->n->spec) ||
        proxy_service_condition(v, n->o->key).serving == 0)
        return;
    others = count_others(v, s, n->o->key);
    if (!keeps_proxy(n->n, next)) {
        if (others.staying == 0)
            sw_strs_take(
                out,
                sw_asprintf(
                    "This stops the last HTTPS proxy, on %.64s, and so all routes. " ADD_A_PROXY,
                    name));
    } else if (is_paused(next) && !is_paused(n->n->spec) && others.active == 0) {
        sw_strs_take(
            out, sw_asprintf(
                     "%.64s is the last active node with an HTTPS proxy. While it is paused, that "
                     "proxy is not replaced if its task ends. " ADD_A_PROXY,
                     name));
    }
}

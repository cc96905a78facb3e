/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/translate.h"

#include <string.h>

#include "agent/cluster/worker/resources.h"
#include "agent/container/publish.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/plugin_name.h"
#include "common/rules/service/placement.h"
#include "common/rules/settings/settings.h"
#include "proto/label_list.h"
#include "proto/pb.h"

struct translation {
    const Swarm__V1__AssignedTask *task;
    const struct template_node *node;
    struct sw_err *err;
};

/* ---- templates ------------------------------------------------------------------------------- */

static int fill(const struct translation *t, char **text)
{
    char *filled;

    if (t->node == NULL || strstr(*text, "{{") == NULL)
        return 0;
    if (template_expand(*text, t->task, t->node, &filled, t->err) < 0)
        return t->err->code;
    sw_free(*text);
    *text = filled;
    return 0;
}

static int fill_mount(const struct translation *t, Swarm__V1__Mount *m)
{
    bool named = (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0') ||
                 (m->type == SWARM__V1__MOUNT__TYPE__BIND && m->source[0] == '/');

    if (fill(t, &m->target) < 0 || (named && fill(t, &m->source) < 0))
        return t->err->code;
    if (named && m->source[0] == '\0') /* it must not turn into an anonymous volume */
        return sw_err_set(t->err, SW_E_INVALID, "the name of the volume at %s is empty", m->target);
    m->generated_source = false; /* otherwise a manager could have any volume removed */
    for (size_t i = 0; sw_driver_is_plugin(m->volume_driver) && i < m->n_volume_driver_opts; i++) {
        if (fill(t, &m->volume_driver_opts[i]->value) < 0)
            return t->err->code;
    }
    return 0;
}

static int fill_all(const struct translation *t, Swarm__V1__ContainerSpec *c)
{
    int r = fill(t, &c->hostname);

    for (size_t i = 0; r == 0 && i < c->n_env; i++) {
        /* The container's record keeps the template, and the value comes from contents.c. */
        if (!sw_template_has_secret(c->env[i]))
            r = fill(t, &c->env[i]);
    }
    for (size_t i = 0; r == 0 && i < c->n_mounts; i++)
        r = fill_mount(t, c->mounts[i]);
    return r;
}

/* ---- labels and variables from the task ------------------------------------------------------ */

const char *translate_label(const Swarm__V1__AssignedTask *t, const char *key)
{
    return label_list_get(t->n_service_labels, t->service_labels, key);
}

static struct sw_label service_label(const void *task, size_t i)
{
    const Swarm__V1__Label *l = ((const Swarm__V1__AssignedTask *)task)->service_labels[i];

    return (struct sw_label){ l->key, l->value };
}

struct sw_labels translate_labels(const Swarm__V1__AssignedTask *t)
{
    return (struct sw_labels){ .n = t->n_service_labels, .at = service_label, .source = t };
}

int64_t translate_setting(const Swarm__V1__AssignedTask *t, const char *key)
{
    return sw_setting_value(key, translate_label(t, key));
}

/* The label is accepted on the service as well as on its containers. */
static void inherit_userns(const Swarm__V1__AssignedTask *t, Swarm__V1__ContainerSpec *c)
{
    const char *mode = translate_label(t, SPEC_USERNS_LABEL);

    if (mode != NULL && label_list_get(c->n_labels, c->labels, SPEC_USERNS_LABEL) == NULL)
        label_list_add(&c->n_labels, &c->labels, SPEC_USERNS_LABEL, mode);
}

static void add_task_metadata(const Swarm__V1__AssignedTask *t, Swarm__V1__ContainerSpec *c)
{
    const char *const labels[][2] = {
        { "com.docker.swarm.task", "" },
        { "com.docker.swarm.task.id", t->id },
        { "com.docker.swarm.task.name", t->name },
        { "com.docker.swarm.node.id", t->node_id },
        { "com.docker.swarm.service.id", t->service_id },
        { "com.docker.swarm.service.name", t->service_name },
    };

    inherit_userns(t, c);
    if (translate_label(t, SW_LABEL_NODE_GROUP) != NULL) /* for inspect */
        label_list_add(&c->n_labels, &c->labels, SW_LABEL_NODE_GROUP,
                       translate_label(t, SW_LABEL_NODE_GROUP));
    resources_add_env(c, t);
    for (size_t i = 0; i < SW_ARRAY_LEN(labels); i++)
        label_list_add(&c->n_labels, &c->labels, labels[i][0], labels[i][1]);
}

/* Secrets and configs are fetched separately (contents.h) and are not part of the container's
 * record. */
static void drop_references(Swarm__V1__ContainerSpec *c)
{
    while (c->n_secrets > 0)
        pb_free(c->secrets[--c->n_secrets]);
    while (c->n_configs > 0)
        pb_free(c->configs[--c->n_configs]);
}

/* ---- networks -------------------------------------------------------------------------------- */

/* The options are part of the task's specification; an attachment has only what was allocated. */
static void copy_driver_opts(const Swarm__V1__TaskSpec *s, Swarm__V1__NetworkAttachment *to)
{
    const Swarm__V1__NetworkAttachmentSpec *from = NULL;

    for (size_t i = 0; s != NULL && from == NULL && i < s->n_networks; i++)
        if (s->networks[i]->network == to->network)
            from = s->networks[i];
    for (size_t i = 0; from != NULL && i < from->n_driver_opts; i++)
        pb_add(&to->n_driver_opts, &to->driver_opts, pb_clone(from->driver_opts[i]));
}

/* The default address of a database's port stands for the loopback addresses of both families. A
 * dynamic port would get two numbers. */
static void copy_host_port(const Swarm__V1__PortConfig *p, Swarm__V1__ContainerConfig *b)
{
    pb_add(&b->n_ports, &b->ports, pb_clone(p));
    if (p->source != SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT || p->host_ip[0] == '\0' ||
        p->published == 0 || !publish_has_loopback6())
        return;
    pb_add(&b->n_ports, &b->ports, pb_clone(p));
    pb_set_string(&b->ports[b->n_ports - 1]->host_ip, "::1");
}

static void copy_networks(const Swarm__V1__AssignedTask *t, Swarm__V1__ContainerConfig *b)
{
    for (size_t i = 0; i < t->n_networks; i++) {
        Swarm__V1__NetworkAttachment *copy = pb_clone(t->networks[i]);

        pb_add(&b->n_networks, &b->networks, copy);
        copy_driver_opts(t->spec, copy);
        if (copy->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__LOCAL) {
            copy->kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY; /* user-defined */
            copy->network = 0; /* the node's instance has a key of its own */
        }
    }
    for (size_t i = 0; i < t->n_ports; i++) {
        Swarm__V1__PortConfig *p;

        if (t->ports[i]->mode == SWARM__V1__PORT_CONFIG__MODE__HOST) {
            copy_host_port(t->ports[i], b);
            continue;
        }
        p = pb_new(&swarm__v1__port_config__descriptor);
        p->protocol = t->ports[i]->protocol;
        p->target = t->ports[i]->target;
        pb_add(&b->n_mesh_ports, &b->mesh_ports, p);
    }
    b->ports_at_start = t->in_place && b->n_ports > 0;
}

static void copy(Swarm__V1__ContainerConfig *b, const Swarm__V1__AssignedTask *t)
{
    static const Swarm__V1__TaskSpec nothing = SWARM__V1__TASK_SPEC__INIT;
    const Swarm__V1__TaskSpec *s = t->spec != NULL ? t->spec : &nothing;
    const Swarm__V1__LogDriver *log = s->log_driver;

    if (t->default_log_driver != NULL &&
        (log == NULL || (log->name[0] == '\0' && log->n_options == 0)))
        log = t->default_log_driver;
    b->key = t->key;
    b->egress_held = t->egress_held;
    b->container = s->container != NULL ? pb_clone(s->container)
                                        : pb_new(&swarm__v1__container_spec__descriptor);
    b->resources = s->resources != NULL ? pb_clone(s->resources) : NULL;
    b->log_driver = log != NULL ? pb_clone(log) : NULL;
    pb_set_string(&b->name, t->name);
    pb_set_string(&b->owner, TRANSLATE_OWNER);
    drop_references(b->container);
    copy_networks(t, b);
    if (t->hostname[0] != '\0')
        pb_set_string(&b->container->hostname, t->hostname);
}

int translate_task(Swarm__V1__ContainerConfig **out, const Swarm__V1__AssignedTask *t,
                   const struct template_node *node, struct sw_err *err)
{
    const struct translation tr = { t, node, err };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ContainerConfig *b = pb_new(&swarm__v1__container_config__descriptor);

    copy(b, t);
    if (fill_all(&tr, b->container) < 0)
        return err->code;
    add_task_metadata(t, b->container);
    *out = sw_steal(b);
    return 0;
}

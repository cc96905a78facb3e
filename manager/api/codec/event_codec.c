/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/codec/event_codec.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "manager/api/api_priv.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/revision.h"
#include "manager/view/stack/state.h"
#include "proto/pb.h"

static void set(json_t *attributes, const char *name, const char *value)
{
    (void)json_object_set_new(attributes, name, json_string(value));
}

/* Sets "<what>.old" and "<what>.new" if the value changed. @was is NULL if there was no old
 * value. */
static void set_change(json_t *attributes, const char *what, const char *was, const char *is)
{
    char name[32];

    if (was != NULL && strcmp(was, is) == 0)
        return;
    (void)snprintf(name, sizeof(name), "%s.old", what);
    if (was != NULL)
        set(attributes, name, was);
    (void)snprintf(name, sizeof(name), "%s.new", what);
    set(attributes, name, is);
}

/* ---- updates: each function returns false if the change is invisible to users ---------------- */

static void set_problems(json_t *a, const Swarm__V1__Node *was, const Swarm__V1__Node *is)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf old = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf new = SW_BUF_INIT;

    node_problem_kinds(was, true, &old);
    node_problem_kinds(is, true, &new);
    set_change(a, "problems", sw_buf_str(&old), sw_buf_str(&new));
    if (new.len > 0 && json_object_get(a, "problems.new") != NULL)
        set(a, "message", node_problem_worst(is)->message);
}

static bool node_update(json_t *a, const Swarm__V1__Node *was, const Swarm__V1__Node *is)
{
    size_t before = json_object_size(a);

    set_change(a, "availability", node_availability_name(was), node_availability_name(is));
    set_change(a, "role", node_role_name(was), node_role_name(is));
    set_change(a, "state", node_state_name(node_state(was)), node_state_name(node_state(is)));
    set_problems(a, was, is);
    return json_object_size(a) > before || !pb_equal(was->spec, is->spec) ||
           !pb_equal(was->manager, is->manager);
}

static void set_images(json_t *a, const Swarm__V1__ServiceSpec *was,
                       const Swarm__V1__ServiceSpec *is)
{
    const Swarm__V1__ServiceSpec *specs[] = { was, is };
    char *images[2] = { NULL, NULL };

    for (size_t i = 0; i < 2; i++) {
        const Swarm__V1__ContainerSpec *c =
            specs[i]->task != NULL ? specs[i]->task->container : NULL;

        if (c != NULL)
            images[i] = sw_asprintf("%s%s%s", c->image, c->image_digest[0] != '\0' ? "@" : "",
                                    c->image_digest);
    }
    if (images[0] != NULL && images[1] != NULL)
        set_change(a, "image", images[0], images[1]);
    sw_free(images[0]);
    sw_free(images[1]);
}

static void set_replicas(json_t *a, const Swarm__V1__ServiceSpec *was,
                         const Swarm__V1__ServiceSpec *is)
{
    char old[24];
    char new[24];

    if (!mode_is_replicated(was) || !mode_is_replicated(is))
        return;
    (void)snprintf(old, sizeof(old), "%llu", (unsigned long long)was->replicated->replicas);
    (void)snprintf(new, sizeof(new), "%llu", (unsigned long long)is->replicated->replicas);
    set_change(a, "replicas", old, new);
}

static bool service_update(json_t *a, const Swarm__V1__Service *was, const Swarm__V1__Service *is)
{
    const char *old = update_state_name(was->update_status),
               *new = update_state_name(is->update_status);
    size_t before = json_object_size(a);

    set_images(a, was->spec, is->spec);
    set_replicas(a, was->spec, is->spec);
    set_change(a, "stopped", was->stopped_ns != 0 ? "true" : "false",
               is->stopped_ns != 0 ? "true" : "false");
    if (new[0] != '\0')
        set_change(a, "updatestate", old[0] != '\0' ? old : NULL, new);
    return json_object_size(a) > before || !pb_equal(was->spec, is->spec);
}

static bool update(json_t *a, const struct view_change *c)
{
    switch (c->kind) {
    case VIEW_NODE:
        return node_update(a, c->before, c->after);
    case VIEW_SERVICE:
        return service_update(a, c->before, c->after);
    case VIEW_SECRET:
    case VIEW_CONFIG:
        return true;
    case VIEW_NETWORK: /* its allocations change all the time */
        return ((const Swarm__V1__Network *)c->before)->subnet_len != 0 &&
               ((const Swarm__V1__Network *)c->before)->n_more_subnets !=
                   ((const Swarm__V1__Network *)c->after)->n_more_subnets;
    case VIEW_CLUSTER:
    case VIEW_TASK:
    case VIEW_VOLUME:
    case VIEW_IMAGE_NAME:
    case VIEW_RESOURCE:
    case VIEW_KINDS:
        break;
    }
    return false;
}

/* Return: the action, or NULL if the change is only a step of a request. Either stack may be NULL. */
static const char *stack_action(json_t *a, const Swarm__V1__Stack *was, const Swarm__V1__Stack *is)
{
    static const char *const requests[] = { "deploy", "rollback", "remove" };
    enum stack_state state;

    if (is == NULL)
        return was != NULL ? "destroy" : NULL;
    if (is->attempt->revision != 0)
        (void)json_object_set_new(a, "revision",
                                  json_sprintf("%llu", (unsigned long long)is->attempt->revision));
    if (was == NULL || was->serial != is->serial) {
        api_put_string(a, "author", is->attempt->author);
        return (size_t)is->attempt->kind < SW_ARRAY_LEN(requests) ? requests[is->attempt->kind]
                                                                  : NULL;
    }
    state = stack_state(is);
    if (state == stack_state(was) || state < STACK_IS_WITHDRAWING)
        return NULL;
    if (stack_failure(is) != NULL)
        api_put_string(a, "service", stack_failure(is)->service);
    return stack_state_name(state);
}

/* ---- building the event ---------------------------------------------------------------------- */

static bool has_events(enum view_kind kind)
{
    return kind == VIEW_NODE || kind == VIEW_SERVICE || kind == VIEW_NETWORK ||
           kind == VIEW_SECRET || kind == VIEW_CONFIG;
}

static const char *name_of(enum view_kind kind, const void *msg)
{
    const Swarm__V1__Annotations *a = view_annotations(kind, msg);
    const Swarm__V1__Node *n = kind == VIEW_NODE ? msg : NULL;

    if (a != NULL && a->name[0] != '\0')
        return a->name;
    return node_hostname(n);
}

/* @attributes is owned. Return: NULL if @action is. */
static json_t *event_json(const struct view *v, const void *msg, const char *type,
                          const char *action, json_t *attributes)
{
    char id[SW_ID_CHARS + 1];
    struct sw_id raw;

    if (action == NULL) {
        json_decref(attributes);
        return NULL;
    }
    memcpy(raw.b, view_meta(msg)->id.data, sizeof(raw.b));
    sw_id_format(&raw, id);
    return json_pack("{s:s, s:s, s:s, s:I, s:o}", "type", type, "action", action, "id", id, "time",
                     (json_int_t)view_time(v), "attributes", attributes);
}

json_t *event_of(const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Resource *stack = resource_changed(c, RESOURCE_STACK);
    const void *msg = c->after != NULL ? c->after : c->before;
    const char *action = c->before == NULL ? "create" : "remove";
    json_t *attributes;

    if (stack == NULL && (!has_events(c->kind) || revision_owner(c->kind, msg) != 0))
        return NULL;
    attributes = json_object();
    set(attributes, "name", stack != NULL ? stack->name : name_of(c->kind, msg));
    if (stack != NULL)
        action = stack_action(attributes, stack_of(v, c->before), stack_of(v, c->after));
    else if (c->before != NULL && c->after != NULL)
        action = update(attributes, c) ? "update" : NULL;
    return event_json(v, msg, stack != NULL ? "stack" : view_kind_name(c->kind), action,
                      attributes);
}

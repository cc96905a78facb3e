/* SPDX-License-Identifier: Apache-2.0
 * kind.c - what the kinds of object have in common: meta, name, descriptor. */
#include <assert.h>

#include "manager/view/label/list.h"
#include "manager/view/view.h"
#include "manager/view/view_private.h"

struct kind {
    const char *name;
    const ProtobufCMessageDescriptor *desc;
    Swarm__V1__Change__ObjectCase change_case;
};

static const struct kind kinds[VIEW_KINDS] = {
    [VIEW_CLUSTER] = { "cluster", &swarm__v1__cluster__descriptor,
                       SWARM__V1__CHANGE__OBJECT_CLUSTER },
    [VIEW_NODE] = { "node", &swarm__v1__node__descriptor, SWARM__V1__CHANGE__OBJECT_NODE },
    [VIEW_SERVICE] = { "service", &swarm__v1__service__descriptor,
                       SWARM__V1__CHANGE__OBJECT_SERVICE },
    [VIEW_TASK] = { "task", &swarm__v1__task__descriptor, SWARM__V1__CHANGE__OBJECT_TASK },
    [VIEW_NETWORK] = { "network", &swarm__v1__network__descriptor,
                       SWARM__V1__CHANGE__OBJECT_NETWORK },
    [VIEW_SECRET] = { "secret", &swarm__v1__secret__descriptor, SWARM__V1__CHANGE__OBJECT_SECRET },
    [VIEW_CONFIG] = { "config", &swarm__v1__config__descriptor, SWARM__V1__CHANGE__OBJECT_CONFIG },
    [VIEW_VOLUME] = { "volume", &swarm__v1__volume__descriptor, SWARM__V1__CHANGE__OBJECT_VOLUME },
    [VIEW_IMAGE_NAME] = { "image name", &swarm__v1__image_name__descriptor,
                          SWARM__V1__CHANGE__OBJECT_IMAGE_NAME },
    [VIEW_RESOURCE] = { "resource", &swarm__v1__resource__descriptor,
                        SWARM__V1__CHANGE__OBJECT_RESOURCE },
};

/* Every object's message starts with its meta, so that one cast serves all kinds. */
struct any_object {
    ProtobufCMessage base;
    Swarm__V1__Meta *meta;
};

static_assert(offsetof(Swarm__V1__Cluster, meta) == offsetof(struct any_object, meta),
              "meta first");
static_assert(offsetof(Swarm__V1__Node, meta) == offsetof(struct any_object, meta), "meta first");
static_assert(offsetof(Swarm__V1__Service, meta) == offsetof(struct any_object, meta),
              "meta first");
static_assert(offsetof(Swarm__V1__Task, meta) == offsetof(struct any_object, meta), "meta first");
static_assert(offsetof(Swarm__V1__Network, meta) == offsetof(struct any_object, meta),
              "meta first");
static_assert(offsetof(Swarm__V1__Secret, meta) == offsetof(struct any_object, meta), "meta first");
static_assert(offsetof(Swarm__V1__Config, meta) == offsetof(struct any_object, meta), "meta first");
static_assert(offsetof(Swarm__V1__Volume, meta) == offsetof(struct any_object, meta), "meta first");
static_assert(offsetof(Swarm__V1__ImageName, meta) == offsetof(struct any_object, meta),
              "meta first");
static_assert(offsetof(Swarm__V1__Resource, meta) == offsetof(struct any_object, meta),
              "meta first");

const char *view_kind_name(enum view_kind kind)
{
    assert(kind < VIEW_KINDS);
    return kinds[kind].name;
}

const ProtobufCMessageDescriptor *view_descriptor(enum view_kind kind)
{
    assert(kind < VIEW_KINDS);
    return kinds[kind].desc;
}

Swarm__V1__Meta *view_meta(const void *msg)
{
    return ((const struct any_object *)msg)->meta;
}

#define OF_SPEC(T, msg)                                                                            \
    (((const T *)(msg))->spec != NULL ? ((const T *)(msg))->spec->annotations : NULL)

const Swarm__V1__Annotations *view_annotations(enum view_kind kind, const void *msg)
{
    switch (kind) {
    case VIEW_CLUSTER:
        return OF_SPEC(Swarm__V1__Cluster, msg);
    case VIEW_NODE:
        return OF_SPEC(Swarm__V1__Node, msg);
    case VIEW_SERVICE:
        return OF_SPEC(Swarm__V1__Service, msg);
    case VIEW_NETWORK:
        return OF_SPEC(Swarm__V1__Network, msg);
    case VIEW_SECRET:
        return OF_SPEC(Swarm__V1__Secret, msg);
    case VIEW_CONFIG:
        return OF_SPEC(Swarm__V1__Config, msg);
    case VIEW_VOLUME:
        return ((const Swarm__V1__Volume *)msg)->annotations;
    case VIEW_IMAGE_NAME: /* no annotations: their names ignore case, but image tags do not */
    case VIEW_TASK:
    case VIEW_RESOURCE:
    case VIEW_KINDS:
        break;
    }
    return NULL;
}

const char *view_label(const Swarm__V1__Annotations *a, const char *key)
{
    return a != NULL ? label_list_find(a->labels, a->n_labels, key) : NULL;
}

void view_set_change_object(Swarm__V1__Change *c, enum view_kind kind, void *msg)
{
    c->object_case = kinds[kind].change_case;
    c->node = msg; /* one union of pointers */
}

bool view_change_object(const Swarm__V1__Change *c, enum view_kind *kind, void **msg)
{
    for (unsigned k = 0; k < VIEW_KINDS; k++) {
        if (c->object_case == kinds[k].change_case) {
            *kind = (enum view_kind)k;
            *msg = c->node; /* one union of pointers */
            return *msg != NULL;
        }
    }
    return false;
}

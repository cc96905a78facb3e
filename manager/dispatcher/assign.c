/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/assign.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/route.h"
#include "common/rules/service/answer.h"
#include "manager/view/job/one_off.h"
#include "manager/view/names.h"
#include "manager/view/revision.h"
#include "manager/view/status.h"
#include "manager/volume/unknown_image.h"
#include "proto/pb.h"

bool assign_is_for_node(const Swarm__V1__Task *t)
{
    return t->node != 0 && t->status != NULL &&
           t->status->state >= SWARM__V1__TASK_STATE__TASK_ASSIGNED;
}

void assign_view_init(struct assign_view *a)
{
    swarm__v1__assigned_task__init(&a->task);
}

void assign_view_common(struct assign_view *a, const struct view_task *t)
{
    const Swarm__V1__Annotations *service = view_task_service(t);

    /* The generated struct has no const members, but it is only read. */
    a->task.spec = (Swarm__V1__TaskSpec *)(uintptr_t)view_task_spec(t, NULL);
    (void)view_task_service_id(t, a->service_id);
    a->task.service_id = a->service_id;
    if (service == NULL)
        return;
    a->task.service_name = service->name;
    a->task.n_service_labels = service->n_labels;
    a->task.service_labels = service->labels;
}

void assign_view_own(struct assign_view *a, const struct view_task *t)
{
    const Swarm__V1__Task *task = t->t;

    task_name(t, a->name, sizeof(a->name));
    a->task.key = t->o->key;
    a->task.id = t->o->id;
    a->task.name = a->name;
    a->task.service = task->service;
    a->task.slot = task->slot;
    a->task.desired = task->desired;
    a->task.state = task->status->state;
    a->task.spec_version = task->spec_version;
    a->task.in_place = task->in_place;
    a->task.one_off = one_off_of(task) != NULL;
    a->task.restart_wait = task->restart_wait;
    a->task.n_decides_files = task->n_decides_files;
    a->task.decides_files = task->decides_files;
    a->task.default_log_driver = task->default_log_driver;
    a->task.n_networks = task->n_networks;
    a->task.networks = task->networks;
    a->task.n_ports = task->n_ports;
    a->task.ports = task->ports;
    a->task.n_awaited_ports = task->n_awaited_ports;
    a->task.awaited_ports = task->awaited_ports;
    a->task.expectation = task->expectation;
    a->task.question = task->question;
    a->task.n_generic = task->n_assigned_generic;
    a->task.generic = task->assigned_generic;
    if (task->replica != NULL) {
        a->task.hostname = task->replica->hostname;
        if (task->replica->node == task->node) /* a leader of 2.0 may have placed it */
            a->task.first_task = task->replica->first_task;
    }
    if (unknown_image_holds(task)) {
        if (status_wanted(task))
            a->task.desired = SWARM__V1__TASK_STATE__TASK_READY;
    } else if (task->volume != NULL) {
        a->task.expected_volume = task->volume->expected;
        a->task.n_volume_claims = task->volume->n_claims;
        a->task.volume_claims = task->volume->claims;
    }
    if (t->node != NULL)
        a->task.node_id = t->node->o->id;
}

static bool claims_differ(const Swarm__V1__TaskVolume *a, const Swarm__V1__TaskVolume *b)
{
    const size_t n = a != NULL ? a->n_claims : 0;

    if (n != (b != NULL ? b->n_claims : 0) || (n > 0 && strcmp(a->expected, b->expected) != 0))
        return true;
    for (size_t i = 0; i < n; i++) {
        if (!pb_equal(a->claims[i], b->claims[i]))
            return true;
    }
    return false;
}

bool assign_differs(const Swarm__V1__Task *before, const Swarm__V1__Task *after)
{
    if (before == NULL || after == NULL)
        return true;
    if (assign_is_for_node(before) != assign_is_for_node(after))
        return true;
    if (before->desired != after->desired || before->node != after->node ||
        before->n_networks != after->n_networks || before->n_ports != after->n_ports)
        return true;
    if (before->question != after->question || before->n_awaited_ports != after->n_awaited_ports ||
        !pb_equal(before->expectation, after->expectation))
        return true;
    if (strcmp(before->restart_wait, after->restart_wait) != 0 ||
        before->n_decides_files != after->n_decides_files)
        return true;
    for (size_t i = 0; i < after->n_decides_files; i++) {
        if (before->decides_files[i] != after->decides_files[i])
            return true;
    }
    for (size_t i = 0; i < after->n_networks; i++) {
        if (before->networks[i]->addr != after->networks[i]->addr ||
            before->networks[i]->network != after->networks[i]->network)
            return true;
    }
    return claims_differ(before->volume, after->volume);
}

/* A node repeats the check of a route that has no good answer, and must stop when the route is gone. */
static bool lacks_route_of(const Swarm__V1__Annotations *a, const Swarm__V1__Annotations *other)
{
    for (size_t i = 0; i < other->n_labels; i++) {
        const Swarm__V1__Label *l = other->labels[i];
        const char *value;

        if (!sw_route_is_label(l->key) && strcmp(l->key, SW_LABEL_EXPECTED_STATUS) != 0)
            continue;
        value = view_label(a, l->key);
        if (value == nullptr || strcmp(value, l->value) != 0)
            return true;
    }
    return false;
}

static bool checks_differ(const Swarm__V1__Annotations *a, const Swarm__V1__Annotations *b)
{
    if (status_watches_ports(a) != status_watches_ports(b))
        return true;
    return status_watches_ports(a) && (lacks_route_of(a, b) || lacks_route_of(b, a));
}

bool assign_reloads(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    if (before == NULL || after == NULL || before->spec == NULL || after->spec == NULL)
        return false;
    if (checks_differ(before->spec->annotations, after->spec->annotations))
        return true;
    for (size_t i = 0; i < revision_refs(after->spec->task); i++) {
        struct revision_ref ref = revision_ref_at(after->spec->task, i);

        if (*ref.revision != NULL && (*ref.revision)->signal != 0 &&
            revision_ref_to(before->spec->task, ref.key).number != ref.number)
            return true;
    }
    return false;
}

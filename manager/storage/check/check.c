/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/check/check.h"

#include "common/base/alloc.h"
#include "manager/storage/check/parts.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/folder.h"
#include "manager/volume/rename.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

void data_answer_fini(struct data_answer *a)
{
    sw_strs_fini(&a->warnings);
}

const char *check_warn(struct data_answer *a, char *line)
{
    if (a->warnings.n > CHECK_LINES_MAX || sw_strs_has(&a->warnings, line)) {
        sw_free(line);
        return a->warnings.n > CHECK_LINES_MAX ? a->warnings.v[CHECK_LINES_MAX] : NULL;
    }
    if (a->warnings.n == CHECK_LINES_MAX) {
        sw_free(line);
        line = sw_strdup("more data is affected than is listed here: see \"swarm status\"");
    }
    sw_strs_take(&a->warnings, line);
    return line;
}

bool check_is_declared(const Swarm__V1__ServiceSpec *spec, const char *target, bool is_host_path)
{
    const struct sw_labels labels = service_labels(spec);
    enum sw_mount_use use = sw_mount_use(&labels, target);

    return use == SW_MOUNT_DISPOSABLE || (use == SW_MOUNT_SHARED && is_host_path) ||
           !sw_setting_value(SW_LABEL_FOLLOW_VOLUME, sw_label_get(&labels, SW_LABEL_FOLLOW_VOLUME));
}

static bool has_too_many_mounts(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    size_t i = CHECK_MOUNTS_MAX;

    while (i < c->n_mounts && !shared_mount_needs_one_writer(spec, c->mounts[i]))
        i++;
    return i < c->n_mounts;
}

static bool has_same_mounts(const Swarm__V1__ContainerSpec *a, const Swarm__V1__ContainerSpec *b)
{
    for (size_t i = 0; i < a->n_mounts && a->n_mounts == b->n_mounts; i++) {
        if (!pb_equal(a->mounts[i], b->mounts[i]))
            return false;
    }
    return a->n_mounts == b->n_mounts;
}

/* The parts with these bounds warn only of new mounts and of a new placement. */
static void check_bounds(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ServiceSpec *next = c->next;
    const Swarm__V1__ServiceSpec *was = c->service != NULL ? c->service->s->spec : next;
    const bool has_too_many_slots =
        mode_replicas(was) > CHECK_SLOTS_MAX && local_volume_any(next->task);
    const bool moves = !pb_equal(was->task->placement, next->task->placement);

    if (c->service != NULL && !moves &&
        has_same_mounts(was->task->container, next->task->container))
        return;
    if ((moves && has_too_many_slots) || has_too_many_mounts(was) || has_too_many_mounts(next))
        (void)check_warn(
            a, sw_asprintf("only the first %d mounts and %d replicas of service %s were "
                           "checked, so this change may leave or share the data of the others",
                           CHECK_MOUNTS_MAX, CHECK_SLOTS_MAX, next->annotations->name));
}

static void check_service(const struct data_change *request, struct data_answer *a)
{
    Swarm__V1__Annotations named = SWARM__V1__ANNOTATIONS__INIT;
    Swarm__V1__ServiceSpec spec = *request->next;
    Swarm__V1__Service stored = SWARM__V1__SERVICE__INIT;
    struct data_change c = *request;
    char unnamed[] = "(unnamed)";

    if (spec.annotations != NULL)
        named = *spec.annotations;
    if (named.name[0] == '\0')
        named.name = unnamed;
    spec.annotations = &named;
    if (c.service != NULL && spec.mode_case == SWARM__V1__SERVICE_SPEC__MODE__NOT_SET) {
        spec.mode_case = c.service->s->spec->mode_case;
        spec.replicated = c.service->s->spec->replicated; /* or another member of the union */
    }
    c.next = &spec;
    stored.spec = &spec;
    if (c.service == NULL)
        rename_begin(c.view, &stored, c.dropped, c.now_ns);
    else
        rename_continue(c.view, &stored, c.service->s, c.dropped);
    check_former_volumes(&c, a);
    check_sharing(&c, &stored, a);
    check_task_mounts(&c, a);
    check_bounds(&c, a);
    sw_free(stored.renamed_from);
}

void data_check(const struct data_change *c, struct data_answer *out)
{
    *out = (struct data_answer){ 0 };
    if (c->node != NULL)
        (c->next_node != NULL ? check_node_update : check_node_removal)(c, out);
    else if (c->next != NULL)
        check_service(c, out);
    else
        check_service_removal(c, out);
}

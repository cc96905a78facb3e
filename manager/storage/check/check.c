/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/check/check.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/rules/label.h"
#include "common/rules/service/project_files.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

void data_answer_fini(struct data_answer *a)
{
    sw_strs_fini(&a->warnings);
}

void data_facts_fini(struct data_facts *f)
{
    pb_free(sw_steal(f->declared));
    sw_strs_fini(&f->image_volumes);
}

void check_refuse(const struct check_service *s, char *text)
{
    if (s->refusals->n < CHECK_LINES_MAX && !sw_strs_has(s->refusals, text))
        sw_strs_add(s->refusals, text);
    sw_free(text);
}

void check_warn(struct data_answer *a, char *line)
{
    if (a->warnings.n <= CHECK_LINES_MAX && !sw_strs_has(&a->warnings, line))
        sw_strs_add(&a->warnings,
                    a->warnings.n < CHECK_LINES_MAX
                        ? line
                        : "more data is affected than is listed here: see \"swarm status\"");
    sw_free(line);
}

uint64_t check_first_slot(const Swarm__V1__ServiceSpec *spec)
{
    return mode_is_replicated_job(spec) ? 0 : 1;
}

uint64_t check_last_slot(const Swarm__V1__ServiceSpec *spec)
{
    return SW_MAX(check_first_slot(spec), SW_MIN(mode_replicas(spec), (uint64_t)CHECK_SLOTS_MAX));
}

bool check_is_tied_home(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && copy->n_users > 0 && copy->has_data && view_node(v, copy->node) != NULL;
}

const char *check_node_word(const struct view *v, uint64_t node)
{
    return node_argument(v, view_node(v, node));
}

const char *check_stack_of_mount(const Swarm__V1__Mount *m)
{
    return label_list_find(m->volume_labels, m->n_volume_labels, SW_LABEL_STACK);
}

const char *check_project_path(const Swarm__V1__Mount *m)
{
    return label_list_find(m->volume_labels, m->n_volume_labels, SW_LABEL_PROJECT_PATH);
}

char *check_name_at(const struct view *v, const struct check_service *s, const Swarm__V1__Mount *m,
                    const char *target, uint64_t slot)
{
    SW_CLEANUP(sw_free_ptr) char *source = source_of(v, s->spec, m, target);

    return source != nullptr ? source_in_slot(source, slot) : nullptr;
}

bool check_is_plain(const char *text)
{
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                             "_.-/@+{}:")] == '\0';
}

void check_put_word(struct sw_buf *out, const char *text)
{
    const char *quote = check_is_plain(text) ? "" : "'";

    sw_buf_printf(out, " %s", quote);
    for (; *text != '\0'; text++) {
        if (*text == '\'')
            sw_buf_puts(out, "'\\'");
        sw_buf_putc(out, *text);
    }
    sw_buf_puts(out, quote);
}

const struct view_node *check_node_for(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                       uint64_t preferred)
{
    const struct view_node *found = view_node(v, preferred);

    if (found != NULL && volume_drain_allows(spec->task, found->n))
        return found;
    found = NULL;
    view_each_node(node, v)
    {
        found = volume_drain_allows(spec->task, node->n) ? node : found;
        if (!volume_node_is_down(found))
            break;
    }
    return found;
}

bool check_has_same_image(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    const Swarm__V1__ContainerSpec *x = a->task->container, *y = b->task->container;

    return *x->image_digest != '\0' && *y->image_digest != '\0'
               ? strcmp(x->image_digest, y->image_digest) == 0
               : strcmp(x->image, y->image) == 0;
}

/* A shallow copy of a specification, with the name and the mode that a request may omit. */
struct completed {
    Swarm__V1__ServiceSpec spec;
    Swarm__V1__Annotations annotations;
};

static const Swarm__V1__ServiceSpec *
complete(struct completed *out, const Swarm__V1__ServiceSpec *given, const struct view_service *s)
{
    static char unnamed[] = "(unnamed)";

    *out = (struct completed){ *given, SWARM__V1__ANNOTATIONS__INIT };
    if (given->annotations != NULL)
        out->annotations = *given->annotations;
    if (out->annotations.name[0] == '\0')
        out->annotations.name = unnamed;
    out->spec.annotations = &out->annotations;
    if (s != NULL && given->mode_case == SWARM__V1__SERVICE_SPEC__MODE__NOT_SET) {
        out->spec.mode_case = s->s->spec->mode_case;
        out->spec.replicated = s->s->spec->replicated; /* or another member of the union */
    }
    return &out->spec;
}

/* An image that is not known, as in a rollback, may have the VOLUMEs of the service's earlier ones. */
static bool may_have_image_volume(const struct view *v, const struct check_service *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs earlier = {};

    if (!s->facts->knows_image)
        local_volume_slot_paths(v, s->spec, &earlier);
    return s->facts->image_volumes.n + earlier.n > 0;
}

/* False for most updates, which then do not read the other services. */
static bool needs_examination(const struct data_deploy *d, const struct check_service *s)
{
    const Swarm__V1__ServiceSpec *was = s->stored != NULL ? s->stored->s->spec : NULL;
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    if (was == NULL || (!check_has_same_image(s->spec, was) && may_have_image_volume(d->view, s)))
        return true;
    if (c->n_mounts != was->task->container->n_mounts ||
        volume_policy_follows(s->spec) != volume_policy_follows(was))
        return true;
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (!pb_equal(m, was->task->container->mounts[i]) ||
            folder_mount_use(s->spec->annotations, m) != folder_mount_use(was->annotations, m) ||
            (strstr(m->source, "{{") != NULL && !pb_equal(s->spec->annotations, was->annotations)))
            return true;
    }
    return (local_data_any(d->view, s->stored->s, was->task) || replicated_mounts_any(was->task)) &&
           (mode_replicas(s->spec) > mode_replicas(was) ||
            !pb_equal(s->spec->task->placement, was->task->placement) ||
            volume_policy_spreads(s->spec) != volume_policy_spreads(was));
}

static void add_other_services(struct check_cluster *k)
{
    SW_CLEANUP(sw_map_fini) struct sw_map replaced = { 0 };
    const struct view_service *s;

    for (size_t i = 0; i < k->n; i++) {
        if (k->services[i].stored != NULL)
            sw_map_set(&replaced, k->services[i].stored->o->key, k);
    }
    for (const char *rest = k->deploy->dropped;
         k->deploy->prunes && (s = rename_next_dropped(k->view, &rest));)
        sw_map_set(&replaced, s->o->key, k);
    sw_array_grow(k->services, k->n, view_count(k->view, VIEW_SERVICE));
    view_each_service(service, k->view)
    {
        s = service;
        if (sw_map_get(&replaced, s->o->key) == NULL)
            k->services[k->n++] = (struct check_service){ .spec = s->s->spec, .stored = s };
    }
}

static bool has_refusals(const struct sw_strs *refusals, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (refusals[i].n > 0)
            return true;
    }
    return false;
}

void data_refuse(const struct data_deploy *d, struct sw_strs *out)
{
    static const struct data_facts unknown = {};
    SW_CLEANUP(sw_free_ptr) struct completed *specs = sw_calloc(d->n_specs + 1, sizeof(*specs));
    struct check_cluster k = { d, d->view, sw_calloc(d->n_specs + 1, sizeof(*k.services)),
                               d->n_specs };
    bool is_needed = d->n_imports > 0 || d->copy != NULL;

    for (size_t i = 0; i < d->n_specs; i++) {
        const Swarm__V1__Annotations *a = d->specs[i]->annotations;
        struct check_service *s = &k.services[i];

        s->stored =
            a != NULL ? view_as_service(view_by_name(d->view, VIEW_SERVICE, a->name)) : NULL;
        s->spec = complete(&specs[i], d->specs[i], s->stored);
        s->refusals = &out[i];
        s->facts = d->facts != nullptr ? &d->facts[i] : &unknown;
        s->is_examined = needs_examination(d, s);
        is_needed |= s->is_examined;
    }
    if (is_needed) {
        add_other_services(&k);
        refuse_losses(&k);
        refuse_other_stacks_volumes(&k);
        refuse_other_stacks_folders(&k);
        /* Its remedies move or replace data at once, so it must be certain which volumes the services get. */
        if (!has_refusals(out, d->n_specs))
            refuse_apart(&k);
        place_imports(&k);
        if (d->copy != NULL)
            plan_copy(&k);
    }
    sw_free(k.services);
}

void data_check(const struct data_change *c, struct data_answer *out)
{
    struct data_change change = *c;
    struct completed next;

    *out = (struct data_answer){ 0 };
    if (c->node != NULL) {
        (c->next_node != NULL ? check_node_update : check_node_removal)(c, out);
        return;
    }
    change.next = complete(&next, c->next, c->service);
    warn_of_former_volumes(&change, out);
    warn_of_placement(&change, out);
    warn_of_sharing(&change, out);
}

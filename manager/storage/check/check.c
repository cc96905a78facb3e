/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/check/check.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/label.h"
#include "manager/storage/check/parts.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/volume/rename.h"

void data_answer_fini(struct data_answer *a)
{
    sw_strs_fini(&a->warnings);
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
    const struct view_node *n = view_node(v, node);

    return description_hostname_is_plain(node_hostname(n->n)) ? node_hostname(n->n) : n->o->id;
}

const char *check_stack_of_mount(const Swarm__V1__Mount *m)
{
    const Swarm__V1__Annotations labelled = { .labels = m->volume_labels,
                                              .n_labels = m->n_volume_labels };

    return view_label(&labelled, SW_LABEL_STACK);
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

void data_refuse(const struct data_deploy *d, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) struct completed *specs = sw_calloc(d->n_specs + 1, sizeof(*specs));
    SW_CLEANUP(sw_free_ptr)
    struct check_service *all =
        sw_calloc(d->n_specs + view_count(d->view, VIEW_SERVICE) + 1, sizeof(*all));
    SW_CLEANUP(sw_map_fini) struct sw_map replaced = { 0 };
    struct check_cluster k = { d, d->view, all, 0 };
    const struct view_service *s;

    for (size_t i = 0; i < d->n_specs; i++) {
        const Swarm__V1__Annotations *a = d->specs[i]->annotations;

        s = a != NULL ? view_as_service(view_by_name(d->view, VIEW_SERVICE, a->name)) : NULL;
        all[k.n++] = (struct check_service){ complete(&specs[i], d->specs[i], s), s, &out[i] };
        if (s != NULL)
            sw_map_set(&replaced, s->o->key, all);
    }
    for (const char *rest = d->dropped; d->prunes && (s = rename_next_dropped(d->view, &rest));)
        sw_map_set(&replaced, s->o->key, all);
    sw_list_each(l, view_list(d->view, VIEW_SERVICE))
    {
        s = view_as_service(sw_list_entry(l, struct view_object, link));
        if (sw_map_get(&replaced, s->o->key) == NULL)
            all[k.n++] = (struct check_service){ s->s->spec, s, NULL };
    }
    for (size_t i = 0; i < d->n_specs; i++) {
        refuse_other_stacks_volume(&k, &all[i]);
        refuse_empty_start(&k, &all[i]);
    }
    /* Between the requests of a deploy, its services may well contradict each other. */
    if (d->scope != DATA_DEPLOY_PREVIEWED)
        refuse_apart(&k);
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

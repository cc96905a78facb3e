/* SPDX-License-Identifier: Apache-2.0
 * check.c - the plan of a request: what it changes, and all reasons against it. */
#include <string.h>

#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/api/control/label_settings.h"
#include "manager/api/control/refusals.h"
#include "manager/api/control/submit.h"
#include "manager/api/service/label_mistakes.h"
#include "manager/api/service/warnings.h"
#include "manager/api/stack/replicate.h"
#include "manager/api/stack/request.h"
#include "manager/stack/steps.h"
#include "manager/view/cron_job.h"
#include "manager/view/predicates.h"
#include "manager/view/revision.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/port_handover.h"
#include "proto/pb.h"

static const char *const actions[] = { [CONTROL_KEPT] = "keep",
                                       [CONTROL_CREATED] = "create",
                                       [CONTROL_UPDATED] = "update",
                                       [CONTROL_NEW_CONTENT] = "new-content" };

/* Return: for json_decref(). */
static json_t *plan_entry(const struct stack_request *r, enum view_kind kind, const char *name,
                          const char *action)
{
    const struct view_object *o = view_by_name(r->a->view, kind, name);

    return json_pack("{s:s,s:s,s:s*,s:s}", "Kind", view_kind_name(kind), "Name", name, "ID",
                     o != NULL ? o->id : NULL, "Action", action);
}

/* ---- networks, secrets and configs ----------------------------------------------------------- */

static const char *overlapping_subnet(const Swarm__V1__IpamOptions *a,
                                      const Swarm__V1__IpamOptions *b)
{
    struct sw_prefix x, y;

    for (size_t i = 0; a != NULL && b != NULL && i < a->n_configs; i++) {
        for (size_t k = 0; k < b->n_configs; k++) {
            if (sw_prefix_parse(a->configs[i]->subnet, &x) &&
                sw_prefix_parse(b->configs[k]->subnet, &y) && sw_prefix_overlap(x, y))
                return a->configs[i]->subnet;
        }
    }
    return NULL;
}

static int check_network(struct stack_request *r, size_t at, struct sw_err *why)
{
    const Swarm__V1__NetworkSpec *spec = r->draft.networks.v[at]->network;
    const int outcome = control_network_put(r->a->control, NULL, spec, why);

    for (size_t i = 0;
         outcome == CONTROL_CREATED && !spec->node_local && spec->ipam != NULL && i < at; i++) {
        const Swarm__V1__NetworkSpec *other = r->draft.networks.v[i]->network;
        const char *subnet = other->node_local ? NULL : overlapping_subnet(spec->ipam, other->ipam);

        if (subnet != NULL)
            return sw_err_set(why, SW_E_INVALID, "subnet %s overlaps with network %s", subnet,
                              other->annotations->name);
    }
    return outcome;
}

static void plan_file(struct stack_request *r, const struct stack_file *f, int outcome)
{
    json_t *entry = plan_entry(r, f->kind, stack_file_name(f), actions[outcome]);
    const struct view_object *o = view_by_name(r->a->view, f->kind, stack_file_name(f));

    (void)json_array_append_new(r->objects, entry);
    if (outcome != CONTROL_NEW_CONTENT || r->kind != STACK_KIND(ROLLBACK))
        return;
    (void)json_object_set_new(entry, "Revision", json_integer((json_int_t)revision_held(o) + 1));
    sw_map_set(&r->renewed, o->key, r);
}

void stack_check_objects(struct stack_request *r)
{
    const struct stack_draft *d = &r->draft;
    struct sw_err why;

    for (size_t i = 0; i < d->networks.n; i++) {
        const char *name = d->networks.v[i]->network->annotations->name;
        const int outcome = check_network(r, i, &why);

        if (outcome < 0)
            stack_refuse(r, VIEW_NETWORK, name, why.msg);
        (void)json_object_update_new(
            json_array_get(r->objects, i),
            plan_entry(r, VIEW_NETWORK, name, actions[outcome < 0 ? CONTROL_KEPT : outcome]));
    }
    r->files = sw_calloc(d->files.n + 1, sizeof(*r->files));
    for (size_t i = 0; i < d->files.n; i++) {
        const struct stack_file f = stack_file_of(d->files.v[i], d->contents.v[i]);
        struct txn *unused = txn_new(view_next_key(r->a->view), sw_now_ns(), proposer_random());
        const int outcome = control_data_put(r->a->control, unused, &f, &why);

        txn_free(unused);
        r->files[i] = f;
        sw_strmap_set(&r->files_by_name[f.kind], stack_file_name(&f), &r->files[i]);
        r->secrets_change |= f.kind == VIEW_SECRET && outcome != CONTROL_KEPT;
        if (outcome < 0)
            stack_refuse(r, f.kind, stack_file_name(&f), why.msg);
        else
            plan_file(r, &f, outcome);
    }
}

/* ---- one service ----------------------------------------------------------------------------- */

struct subject {
    struct stack_request *r;
    const char *name;
};

static bool is_pending(void *subject, enum view_kind kind, const char *name)
{
    return sw_strmap_get(&((struct subject *)subject)->r->names[kind], name) != NULL;
}

static void refuse(void *subject, enum view_kind kind, const char *name, const char *text)
{
    const struct subject *s = subject;

    stack_refuse(s->r, kind, name != NULL ? name : s->name, text);
}

/* An indented line is a remedy, and belongs to the refusal before it. */
static void refuse_lines(struct subject *s, const char *lines)
{
    for (const char *at = lines; *at != '\0';) {
        SW_CLEANUP(sw_free_ptr) char *text = NULL;
        size_t n = strcspn(at, "\n");

        while (strncmp(at + n, "\n ", 2) == 0)
            n += 1 + strcspn(at + n + 1, "\n");
        text = sw_strndup(at, n);
        refuse(s, VIEW_SERVICE, NULL, text);
        at += n + (at[n] != '\0');
    }
}

static int check_existing(const struct stack_request *r, const Swarm__V1__Service *s,
                          const Swarm__V1__ServiceSpec *spec, struct sw_err *why)
{
    const char *name = spec->annotations->name;
    struct cron_job ignored;

    if (!stack_owns(r->name, s->spec->annotations) || strcmp(name, s->spec->annotations->name) != 0)
        return sw_err_set(why, SW_E_CONFLICT,
                          "name conflicts with an existing object: service %s already exists",
                          name);
    if (r->kind == STACK_KIND(DEPLOY) && s->spec->mode_case != spec->mode_case)
        return sw_err_set(why, SW_E_UNSUPPORTED,
                          "the mode of service %s cannot change; remove the service first, or give "
                          "it another name",
                          name);
    if (s->stopped_ns != 0 && mode_is_job(spec) && !cron_job_read(spec, &ignored))
        return sw_err_set(why, SW_E_CONFLICT, CONTROL_STOPPED_JOB_TEXT, name);
    return 0;
}

/* Return: the entry's "Warnings" and "EvictsTasks", for json_decref(). A dry run has only the warnings about
 * consequences, as "stack diff" shows them. */
static json_t *find_warnings(struct stack_request *r, const struct view_service *s,
                             const Swarm__V1__ServiceSpec *spec, const struct sw_strs *ignored)
{
    const struct api_service_request request = {
        .service = s,
        .spec = spec,
        .ignored = ignored,
        .dropped = sw_buf_str(&r->dropped),
        .prunes = r->prunes,
        .secrets_change = r->secrets_change,
        .omits_reported =
            r->kind == STACK_KIND(ROLLBACK) || json_is_true(json_object_get(r->body, "Project")),
        .files = r->files_by_name
    };

    if (r->is_dry_run)
        return api_service_consequences(
            r->a,
            (struct data_change){ .next = spec, .dropped = request.dropped, .prunes = r->prunes });
    return json_pack("{s:o}", "Warnings", api_service_warnings(r->a, &request));
}

static void prepare(struct subject *subject, const struct view_service *s,
                    Swarm__V1__StackService *item, const struct sw_strs *warnings, json_t *entry)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs reasons = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    struct stack_request *r = subject->r;
    const Swarm__V1__ServiceSpec *was = s != NULL ? s->s->spec : NULL;
    Swarm__V1__ServiceSpec *spec = item->spec;

    if (item->keeps_replicas && mode_is_replicated(spec) && mode_is_replicated(was))
        spec->replicated->replicas = was->replicated->replicas;
    control_service_bind(r->a->view, spec);
    (void)json_object_update_new(entry, find_warnings(r, s, spec, warnings));
    api_put_flag(entry, "StartsAgain",
                 s != NULL && (s->s->stopped_with_stack ||
                               (!item->is_step && control_service_has_ended(s, spec))));
    label_mistakes_find(r->a->view, spec, was, true, &lines);
    refuse_lines(subject, sw_buf_str(&lines));
    control_service_prepare(r->a->control, s, spec, &reasons);
    for (size_t i = 0; i < reasons.n; i++)
        refuse(subject, VIEW_SERVICE, NULL, reasons.v[i]);
}

static bool rollback_changes(const struct stack_request *r, const struct view_service *s,
                             const Swarm__V1__StackService *item)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *now = pb_clone(s->s->spec);

    stack_unbind(r->a->view, now);
    return stack_fingerprint(now, item->keeps_replicas) !=
           stack_fingerprint(item->spec, item->keeps_replicas);
}

static bool uses_renewed_file(const struct stack_request *r, const struct view_service *s)
{
    for (size_t i = 0; i < revision_refs(s->s->spec->task); i++) {
        if (sw_map_get(&r->renewed, revision_ref_at(s->s->spec->task, i).key) != nullptr)
            return true;
    }
    return false;
}

/* The item has its defaults and was valid when it was stored, so only the cluster can have changed. */
static void prepare_restored(struct subject *subject, const struct view_service *s,
                             const Swarm__V1__StackService *item, json_t *entry)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs reasons = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = nullptr;
    struct stack_request *r = subject->r;

    if (s != nullptr && !rollback_changes(r, s, item) && !uses_renewed_file(r, s)) {
        stack_rollback_describe(r, s, item, nullptr, entry);
        return;
    }
    spec = pb_clone(item->spec);
    if (s != nullptr && item->keeps_replicas && mode_is_replicated(spec) &&
        mode_is_replicated(s->s->spec))
        spec->replicated->replicas = s->s->spec->replicated->replicas;
    control_service_prepare_restored(r->a->control, s, spec, &reasons);
    for (size_t i = 0; i < reasons.n; i++)
        refuse(subject, VIEW_SERVICE, nullptr, reasons.v[i]);
    (void)json_object_update_new(entry, find_warnings(r, s, spec, &(struct sw_strs){ 0 }));
    stack_rollback_check_image(r, s, item);
    stack_rollback_describe(r, s, item, spec, entry);
}

static size_t packed_bytes(const ProtobufCMessage *message)
{
    return protobuf_c_message_get_packed_size(message);
}

/* A service is one record, which also has its previous specification and those of its tasks. If that may
 * be too large, the update is tried on a transaction that is discarded. */
static int check_size(const struct stack_request *r, const struct view_service *s,
                      const Swarm__V1__StackService *item, struct sw_err *why)
{
    size_t bytes = packed_bytes(&item->spec->base);

    if (s != nullptr && bytes + packed_bytes(&s->s->base) > PROPOSER_BYTES_MAX / 4) {
        const bool is_deploy = r->kind == STACK_KIND(DEPLOY);
        const bool changes =
            rollback_changes(r, s, item) ||
            (is_deploy && ((item->is_step && docker_json_bool(r->body, "Project", false)) ||
                           control_service_has_ended(s, item->spec)));
        Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
        Swarm__V1__ServiceSpec *next;
        struct txn *unused;

        if (!changes && !is_deploy)
            return 0;
        next = pb_clone(changes ? item->spec : s->s->spec);
        next->task->force_update = s->s->spec->task->force_update + changes;
        change.action = SPEC_ACTION(UPDATE);
        unused = txn_new(view_next_key(r->a->view), sw_now_ns(), proposer_random());
        bytes = packed_bytes(&control_respecify(unused, s, next, &change)->base);
        txn_free(unused);
    }
    if (bytes <= PROPOSER_BYTES_MAX)
        return 0;
    return proposer_refuse_service(item->spec->annotations->name, bytes, s == nullptr, why);
}

void stack_check_service(struct stack_request *r, Swarm__V1__StackService *item,
                         struct sw_strs *warnings)
{
    struct subject subject = { r, item->spec->annotations->name };
    const struct view_service *s = view_service_by_name(r->a->view, subject.name);
    const bool is_deploy = r->kind == STACK_KIND(DEPLOY);
    json_t *entry = plan_entry(r, VIEW_SERVICE, subject.name,
                               s == NULL                                   ? "create"
                               : is_deploy || rollback_changes(r, s, item) ? "update"
                                                                           : "keep");
    struct sw_err why;

    (void)json_array_append_new(r->objects, entry);
    if (is_deploy)
        prepare(&subject, s, item, warnings, entry);
    else
        prepare_restored(&subject, s, item, entry);
    if (s != NULL && check_existing(r, s->s, item->spec, &why) < 0)
        refuse(&subject, VIEW_SERVICE, NULL, why.msg);
    control_service_check_references(r->a->view, item->spec,
                                     &(struct control_missing){ is_pending, refuse, &subject });
    if (control_check_ports(r->a->control, item->spec->endpoint, s != NULL ? s->o->key : 0, r->name,
                            &why) < 0)
        refuse(&subject, VIEW_SERVICE, NULL, why.msg);
    stack_unbind(r->a->view, item->spec);
    stack_claims_describe(r, item->spec, entry);
    if ((s == nullptr || s->s->spec->mode_case == item->spec->mode_case) &&
        check_size(r, s, item, &why) < 0)
        refuse(&subject, VIEW_SERVICE, NULL, why.msg);
}

/* ---- all services together ------------------------------------------------------------------- */

struct port_use {
    const Swarm__V1__PortConfig *port;
    const char *service;
    struct port_use *next; /* with the same number */
};

static void check_ports_of(struct stack_request *r, const Swarm__V1__ServiceSpec *spec,
                           struct sw_map *used)
{
    const char *name = spec->annotations->name;
    struct sw_err why;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        struct port_use *use = sw_malloc(sizeof(*use));
        const Swarm__V1__PortConfig *p = spec->endpoint->ports[i];
        const uint64_t key = p->published != 0 ? p->published : UINT64_MAX;

        *use = (struct port_use){ p, name, sw_map_get(used, key) };
        sw_map_set(used, key, use);
        for (const struct port_use *other = use->next; p->published != 0 && other != NULL;
             other = other->next) {
            if (other->service == name || !stack_ports_clash(p, other->port))
                continue;
            (void)sw_err_set(&why, SW_E_INVALID, "port '%u' is already in use by service '%s'",
                             p->published, other->service);
            stack_refuse(r, VIEW_SERVICE, name, why.msg);
            break;
        }
    }
}

static void check_ports(struct stack_request *r)
{
    SW_CLEANUP(sw_map_fini) struct sw_map used = { 0 };
    struct port_use *use;
    size_t it = 0;

    for (size_t i = 0; i < r->draft.kept.n; i++)
        check_ports_of(r, r->draft.kept.v[i]->service->spec, &used);
    for (size_t i = 0; i < r->draft.services.n; i++)
        check_ports_of(r, r->draft.services.v[i]->service->spec, &used);
    while ((use = sw_map_next(&used, &it)) != NULL) {
        for (struct port_use *next; use != NULL; use = next) {
            next = use->next;
            sw_free(use);
        }
    }
}

/* The view shows a cycle through other services only while no other label of the stack changes. With such changes,
 * a cycle is found when the services are written. */
static void check_cycles(struct stack_request *r)
{
    const struct stack_items *all = &r->draft.services;
    size_t n_changed = r->removed.n;

    for (size_t i = 0; i < all->n; i++)
        n_changed += stack_changes_relations(r->a->view, all->v[i]->service->spec);
    for (size_t i = 0; i < all->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
        const Swarm__V1__ServiceSpec *spec = all->v[i]->service->spec;
        const struct view_service *s = view_service_by_name(r->a->view, spec->annotations->name);

        if (n_changed == stack_changes_relations(r->a->view, spec))
            label_settings_find_cycles(r->a->view, spec, s != NULL ? s->s->spec : NULL, &lines);
        refuse_lines(&(struct subject){ r, spec->annotations->name }, sw_buf_str(&lines));
    }
}

static void plan_import(struct stack_request *r, const struct data_import *im)
{
    if (im->refusal != NULL)
        stack_refuse(r, VIEW_VOLUME, im->volume, im->refusal);
    else
        (void)json_array_append_new(
            r->objects, json_pack("{s:s,s:s,s:s,s:s,s:s,s:b,s:b}", "Kind", "volume", "Name",
                                  im->volume, "Action", "import", "NodeID", im->node->o->id, "Node",
                                  api_node_name(im->node), "HasImport", im->has_import, "Unwritten",
                                  im->is_unwritten));
}

static bool is_unwritten(const void *request, const char *volume, const char *subpath)
{
    const struct stack_request *r = request;

    return json_is_true(
        json_object_get(json_object_get(json_object_get(r->body, "Unwritten"), volume), subpath));
}

static void ask_node(const void *request, const struct data_subpath *s)
{
    const struct stack_request *r = request;

    (void)json_array_append_new(r->subpaths, json_pack("{s:s,s:s,s:s}", "NodeID", s->node->o->id,
                                                       "Volume", s->volume, "Subpath", s->subpath));
}

static void check_data(struct stack_request *r)
{
    const bool is_deploy = r->kind == STACK_KIND(DEPLOY);
    const json_t *names = is_deploy && r->is_dry_run ? json_object_get(r->body, "Imports") : NULL;
    struct data_import imports[STACK_IMPORTS_MAX] = { 0 };
    size_t n_imports = 0;
    /* A rollback restores the kept services too. */
    const size_t n = r->draft.services.n + (is_deploy ? 0 : r->draft.kept.n);
    SW_CLEANUP(sw_free_ptr) Swarm__V1__ServiceSpec **specs = sw_calloc(n + 1, sizeof(void *));
    SW_CLEANUP(sw_free_ptr) struct sw_strs *reasons = sw_calloc(n + 1, sizeof(*reasons));
    SW_CLEANUP(sw_free_ptr) struct data_facts *facts = stack_claims_facts(r);
    SW_CLEANUP(sw_map_fini) struct sw_map without_drbd = { 0 };

    stack_replicate_find_unsupported(r, &without_drbd);
    for (size_t i = 0; i < n; i++)
        specs[i] = stack_draft_service_at(&r->draft, i)->service->spec;
    for (size_t i = 0; i < json_array_size(names); i++) {
        imports[n_imports].volume = json_string_value(json_array_get(names, i));
        n_imports += imports[n_imports].volume != NULL;
    }
    data_refuse(&(struct data_deploy){ .view = r->a->view,
                                       .specs = specs,
                                       .n_specs = n,
                                       .dropped = sw_buf_str(&r->dropped),
                                       .prunes = r->prunes,
                                       .scope = DATA_DEPLOY_WHOLE,
                                       .copy = is_deploy ? stack_copy_begin(r) : nullptr,
                                       .without_drbd = &without_drbd,
                                       .scheduler = r->a->o.scheduler != NULL
                                                        ? r->a->o.scheduler(r->a->o.arg)
                                                        : NULL,
                                       .facts = facts,
                                       .is_rollback = !is_deploy,
                                       .is_preview = r->is_dry_run,
                                       .project_of = stack_claims_project_of,
                                       .is_unwritten = is_unwritten,
                                       .ask_node = ask_node,
                                       .arg = r,
                                       .imports = imports,
                                       .n_imports = n_imports },
                reasons);
    stack_copy_plan(r);
    for (size_t i = 0; i < n_imports; i++) {
        plan_import(r, &imports[i]);
        sw_free(imports[i].refusal);
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < reasons[i].n; k++)
            stack_refuse(r, VIEW_SERVICE, specs[i]->annotations->name, reasons[i].v[k]);
        sw_strs_fini(&reasons[i]);
    }
}

void stack_check_together(struct stack_request *r)
{
    check_ports(r);
    if (r->kind != STACK_KIND(REMOVAL)) {
        check_cycles(r);
        check_data(r);
    }
    if (r->kind == STACK_KIND(DEPLOY))
        stack_replicate_check(r);
    for (size_t i = 0; r->kind == STACK_KIND(DEPLOY) && i < r->draft.kept.n; i++)
        (void)json_array_append_new(
            r->objects, plan_entry(r, VIEW_SERVICE,
                                   r->draft.kept.v[i]->service->spec->annotations->name, "keep"));
    for (size_t i = 0; i < r->removed.n; i++) {
        const struct view_service *s = view_service(r->a->view, r->removed.v[i]);

        if (s != NULL)
            (void)json_array_append_new(
                r->objects, plan_entry(r, VIEW_SERVICE, s->s->spec->annotations->name, "remove"));
    }
}

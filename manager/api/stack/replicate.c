/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/replicate.h"

#include <string.h>

#include "common/rules/label.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/stack/conversions.h"
#include "manager/api/stack/describe.h"
#include "manager/api/status/sections.h"
#include "manager/leader/runner.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/conversion.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define WORKING_MS 500
#define BLOCKED_MS 5000

/* For sw_free(). */
static char *describe_obstacle(const struct conversion *c)
{
    return sw_asprintf("%s %s cannot be %s: %s", folder_noun(c->name), c->name,
                       c->action == CONVERSION_REVERT ? "made local" : "replicated", c->obstacle);
}

/* The replicator copies the files, or cancels that if it keeps failing. */
static bool is_being_copied(const Swarm__V1__ReplicatedVolume *record)
{
    return record != NULL && (record->conversion_requested || record->to_local != 0);
}

/* ---- a request ------------------------------------------------------------------------------- */

static const json_t *option_of(const struct stack_request *r)
{
    const json_t *option = json_object_get(r->body, "Replicate");

    return r->kind == STACK_KIND(DEPLOY) && json_is_boolean(option) ? option : NULL;
}

static Swarm__V1__Stack__Replication setting_of(const struct stack_request *r)
{
    const Swarm__V1__Stack *s = stack_find(r->a->view, r->name);

    if (option_of(r) != NULL)
        return json_is_true(option_of(r)) ? STACK_REPLICATION(ON) : STACK_REPLICATION(UNDOING);
    return s != NULL && r->kind != STACK_KIND(REMOVAL) ? s->replication : STACK_REPLICATION(OFF);
}

static void plan_request(struct stack_request *r, struct conversions *p)
{
    const Swarm__V1__Stack *s = stack_find(r->a->view, r->name);
    const struct stack_draft *d = &r->draft;

    *p = (struct conversions){
        .a = r->a,
        .stack = r->name,
        .setting = setting_of(r),
        .has_failed = option_of(r) == NULL && s != NULL && s->replication_error[0] != '\0',
        .sizes = json_object_get(r->body, "VolumeSizes"),
    };
    for (size_t i = 0; p->setting != STACK_REPLICATION(OFF) && i < d->services.n + d->kept.n; i++)
        conversions_add_service(
            p,
            (i < d->services.n ? d->services.v[i] : d->kept.v[i - d->services.n])->service->spec);
    conversions_plan(p);
}

static bool replicates(const struct stack_request *r)
{
    const bool fills =
        json_object_get(r->body, "Imports") != NULL || json_object_get(r->body, "DataFrom") != NULL;
    bool found = setting_of(r) == STACK_REPLICATION(ON);

    for (size_t i = 0; fills && i < r->draft.services.n; i++)
        found |= replicated_mounts_any(r->draft.services.v[i]->service->spec->task);
    return found && r->kind == STACK_KIND(DEPLOY);
}

bool stack_replicate_awaits_nodes(struct stack_request *r)
{
    return replicates(r) && !replicator_probe(r->a->o.replicator);
}

void stack_replicate_find_unsupported(struct stack_request *r, struct sw_map *out)
{
    if (!replicates(r))
        return;
    view_each(o, r->a->view, VIEW_NODE)
    {
        const uint64_t node = o->key;
        const Swarm__V1__ReplicaReports *reports = replicator_reports(r->a->o.replicator, node);

        if (reports == NULL || reports->unsupported[0] != '\0')
            sw_map_set(out, node, out);
    }
}

static void check_cluster(struct stack_request *r)
{
    struct sw_err why;
    int n_managers;

    if (status_managers_may_fail(r->a, &n_managers) <= 0)
        stack_refuse(
            r, VIEW_CLUSTER, "",
            n_managers >= 3
                ? "--replicate: the managers would lose their quorum with one more machine\n"
                  "  To find the ones that are unreachable, run: swarm node ls"
                : "--replicate needs three managers, because only a quorum can fail over\n"
                  "  To promote workers, run: swarm node promote NODE...\n"
                  "  To add machines, run: swarm node add --manager USER@HOST");
    if (replicated_volume_check_network(r->a->view, &why) < 0)
        stack_refuse(r, VIEW_CLUSTER, "", why.msg);
}

static json_t *conversion_json(const struct conversions *p, const struct conversion *c)
{
    json_t *stops = json_array();

    for (size_t i = 0; conversion_stops_tasks(c) && i < c->users.n; i++)
        (void)json_array_append_new(stops, json_string(p->specs[c->users.v[i]]->annotations->name));
    return json_pack("{s:s,s:s,s:s,s:o}", "Kind", "conversion", "Name", c->name, "Action",
                     c->action == CONVERSION_REVERT ? "local" : REPLICATED_DRIVER, "Stops", stops);
}

/* A stack that only remembers the setting must stay deployable while a node is down. */
void stack_replicate_check(struct stack_request *r)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };
    const bool turns_on = json_is_true(option_of(r));
    json_t *sizes = json_object_get(r->body, "VolumeSizes");

    /* The client has measured the local volumes of the stack that is copied. */
    for (size_t i = 0; r->is_dry_run && i < r->copy.n_volumes; i++) {
        const struct data_copy_volume *v = &r->copy.volumes[i];
        const Swarm__V1__ReplicatedVolume *from = replicated_volume_find(r->a->view, v->from);
        const Swarm__V1__ReplicaReport *copy =
            from != NULL ? replicator_copy(r->a->o.replicator, from->config->primary, from->id)
                         : NULL;

        (void)json_object_set_new(sizes, v->to,
                                  copy != NULL ? json_integer((json_int_t)copy->used_bytes)
                                               : json_incref(json_object_get(sizes, v->from)));
    }
    plan_request(r, &p);
    if (turns_on)
        check_cluster(r);
    for (size_t i = 0; i < p.n; i++) {
        const struct conversion *c = p.v[i];
        SW_CLEANUP(sw_free_ptr) char *text = c->obstacle != NULL ? describe_obstacle(c) : NULL;

        if (text != NULL && turns_on)
            stack_refuse(r, VIEW_VOLUME, c->name, text);
        else if ((text == NULL || c->action == CONVERSION_REVERT) && r->is_dry_run &&
                 c->action != CONVERSION_NONE &&
                 !(c->action == CONVERSION_CREATE && c->has_replicated_mount))
            (void)json_array_append_new(r->objects, conversion_json(&p, c));
    }
}

static void clear_sources(Swarm__V1__Stack *s)
{
    while (s->n_replicated_sources > 0)
        sw_free(s->replicated_sources[--s->n_replicated_sources]);
}

void stack_replicate_commit(struct stack_request *r, Swarm__V1__Stack *s, struct txn *x)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };

    plan_request(r, &p);
    s->replication = p.setting;
    if (!p.has_failed || p.setting == STACK_REPLICATION(OFF))
        pb_set_string(&s->replication_error, "");
    clear_sources(s);
    for (size_t i = 0; i < p.n; i++) {
        const struct conversion *c = p.v[i];

        if (option_of(r) != NULL)
            replicated_conversion_clear_failure(r->a->view, c->name, x);
        if (c->action != CONVERSION_NONE && !conversion_stops_tasks(c) &&
            (c->has_replicated_mount ? c->obstacle == NULL || c->action == CONVERSION_CREATE
                                     : c->obstacle == NULL && conversions_delay(&p, c) == NULL))
            pb_add(&s->n_replicated_sources, &s->replicated_sources, sw_strdup(c->mount->source));
    }
}

/* ---- the loop -------------------------------------------------------------------------------- */

/* Each further attempt would stop the services again, so only the next deploy with the option makes one. */
static void record_failure(struct stack_step *x, const char *volume, const char *why)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("volume %s: %s", volume, why);

    pb_set_string(&x->stack->replication_error, text);
    clear_sources(x->stack);
}

/* Adds the conversion of @first, and of those in its group that have the same action, to @x. */
static int convert_group(const struct conversions *p, const struct conversion *first, struct txn *x,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const bool to_local = first->action == CONVERSION_REVERT;

    for (size_t i = 0; i < p->n; i++) {
        const struct conversion *c = p->v[i];
        const bool is_declared = c->mount != NULL && !slot_mount_is_added(c->mount);
        Swarm__V1__Annotations volume = SWARM__V1__ANNOTATIONS__INIT;
        Swarm__V1__Label label = SWARM__V1__LABEL__INIT, *labels[] = { &label };

        if (c->group != first->group || c->action != first->action)
            continue;
        label.key = (char *)(uintptr_t)SW_LABEL_STACK;
        label.value = (char *)(uintptr_t)p->stack;
        volume.name = (char *)(uintptr_t)c->name;
        volume.labels = is_declared ? c->mount->volume_labels : labels;
        volume.n_labels = is_declared ? c->mount->n_volume_labels : SW_ARRAY_LEN(labels);
        if (replicator_request(p->a->o.replicator,
                               &(struct replicator_request){
                                   .action = to_local ? REPLICATOR_TO_LOCAL : REPLICATOR_FROM_LOCAL,
                                   .volume = &volume },
                               x, err) < 0)
            return err->code;
        sw_strs_add(&names, c->name);
    }
    return control_convert_together(p->a->view, &names, !to_local, x, err);
}

/* A transaction cannot lose changes, so the conversion is tried in another one first. */
static void begin(const struct conversions *p, const struct conversion *c, struct stack_step *x)
{
    struct txn *trial = txn_new(txn_next_key(x->txn), x->now_ns, proposer_random());
    struct sw_err err;
    const int r = convert_group(p, c, trial, &err);

    txn_free(trial);
    if (r == 0) {
        (void)convert_group(p, c, x->txn, &err);
    } else if (r != SW_E_UNAVAILABLE && !p->has_failed) {
        record_failure(x, c->name, err.msg);
        /* Its tasks wait for the conversion, and can run on the local volume instead. */
        if (c->action == CONVERSION_ADOPT && !c->names_driver)
            (void)control_convert_services(x->view, c->name, false, x->txn, &err);
    }
}

static bool group_has_obstacle(const struct conversions *p, size_t group)
{
    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i]->group == group && p->v[i]->obstacle != NULL)
            return true;
    }
    return false;
}

int64_t stack_replicate_step(struct api *a, struct stack_step *x)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };
    const Swarm__V1__StackAttempt__Phase phase = x->stack->attempt->phase;
    int64_t delay_ms = LEADER_LOOP_NEVER;

    if (phase == STACK_PHASE(APPLYING))
        return LEADER_LOOP_NEVER;
    conversions_plan_stored(&p, a, x->name);
    for (size_t i = 0; p.setting != STACK_REPLICATION(OFF) && !p.has_failed && i < p.n; i++) {
        if (*replicated_conversion_failure(x->view, p.v[i]->name) != '\0') {
            record_failure(x, p.v[i]->name, replicated_conversion_failure(x->view, p.v[i]->name));
            return WORKING_MS;
        }
    }
    for (size_t i = 0; i < p.n; i++) {
        const struct conversion *c = p.v[i];

        if (is_being_copied(c->record))
            delay_ms = WORKING_MS;
        /* While a revision is verified, its steps may run, and a stop would count against it. */
        if (c->action <= CONVERSION_CREATE ||
            (conversion_stops_tasks(c) && phase != STACK_PHASE(DONE) && !p.has_failed))
            continue;
        if (!replicator_probe(a->o.replicator) ||
            (conversion_stops_tasks(c) && conversions_delay(&p, c) != NULL)) {
            delay_ms = SW_MIN(delay_ms, group_has_obstacle(&p, c->group) ? BLOCKED_MS : WORKING_MS);
            continue;
        }
        begin(&p, c, x);
        return p.has_failed ? BLOCKED_MS : WORKING_MS;
    }
    if (p.setting == STACK_REPLICATION(UNDOING) && phase == STACK_PHASE(DONE) && !p.has_failed &&
        delay_ms == LEADER_LOOP_NEVER)
        x->stack->replication = STACK_REPLICATION(OFF);
    return delay_ms;
}

int64_t stack_replicate_progress_ns(const struct view *v, const struct view_service *s,
                                    int64_t now_ns)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;
    int64_t at_ns = 0;

    for (size_t i = 0; i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = replicated_mount_name(c->mounts[i], s->s->spec->annotations, s->o->id, 1);
        const Swarm__V1__Resource *r =
            name != NULL ? resource_find(v, RESOURCE_REPLICATED_VOLUME, name) : NULL;
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);

        if (is_being_copied(record))
            return now_ns;
        if (r != NULL && record != NULL && record->imported)
            at_ns = SW_MAX(at_ns, (int64_t)r->meta->updated_ns);
    }
    return at_ns;
}

/* ---- the progress ---------------------------------------------------------------------------- */

/* @text is owned. */
static json_t *line_json(const char *name, const char *state, char *text)
{
    json_t *line = json_pack("{s:s,s:s,s:s}", "Name", name, "State", state, "Text", text);

    sw_free(text);
    return line;
}

/* Nodes do not measure a copy of files, but one to a replicated volume passes its connection, and one to a local
 * volume takes disk space. Without a standby nothing shows it, so it is taken to advance until it fails. */
uint64_t stack_replicate_volume_progress(const struct api *a,
                                         const Swarm__V1__ReplicatedVolume *record, int64_t now_ns)
{
    const uint64_t node = record->config->primary;
    const Swarm__V1__ReplicaReport *copy = replicator_copy(a->o.replicator, node, record->id);

    if (copy == NULL)
        return 0;
    if (!is_being_copied(record))
        return copy->synced_percent;
    if (record->to_local != 0)
        return replicator_reports(a->o.replicator, node)->free_bytes;
    if (record->config->standby != 0)
        return copy->carried_kib;
    return copy->error[0] == '\0' ? (uint64_t)(now_ns / SW_NS_PER_S) : 0;
}

static json_t *with_progress(json_t *line, const struct conversions *p,
                             const Swarm__V1__ReplicatedVolume *record)
{
    const uint64_t progress = stack_replicate_volume_progress(p->a, record, sw_now_ns());

    (void)json_object_set_new(line, "Progress", json_integer((json_int_t)progress));
    return line;
}

static json_t *record_line(const struct conversions *p, const struct conversion *c)
{
    const Swarm__V1__ReplicatedVolume *record = c->record;
    const char *state = replicated_volume_state(p->a->view, record);
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(p->a->o.replicator, record->config->primary, record->id);
    const char *why = record->unavailable[0] != '\0' ? record->unavailable : record->degraded;

    if (is_being_copied(record) && record->config->primary != 0 &&
        volume_node_is_down(view_node(p->a->view, record->config->primary)))
        return line_json(c->name, "waiting",
                         sw_asprintf("waiting for %s, which is down", record->primary_hostname));
    if (is_being_copied(record))
        return with_progress(
            line_json(c->name, "copying",
                      sw_asprintf("copying its files%s%s", copy != NULL && *copy->error ? ": " : "",
                                  copy != NULL ? copy->error : "")),
            p, record);
    if (strcmp(state, "protected") == 0 || strcmp(state, "pinned") == 0)
        return line_json(c->name, "ready",
                         sw_asprintf("replicated on %s and %s", record->primary_hostname,
                                     record->standby_hostname));
    if (record->config->state == REPLICA_STATE(SYNCING) && copy != NULL)
        return line_json(
            c->name, "syncing",
            sw_asprintf("synchronizing %s: %u%%", record->standby_hostname, copy->synced_percent));
    return with_progress(line_json(c->name,
                                   strcmp(state, "unverified") == 0 ? "comparing" : "degraded",
                                   sw_asprintf("%s%s%s", state, *why != '\0' ? ": " : "", why)),
                         p, record);
}

static json_t *volume_line(const struct conversions *p, const struct conversion *c)
{
    const char *delay = conversion_stops_tasks(c) ? conversions_delay(p, c) : NULL;

    if (c->obstacle != NULL && conversion_stops_tasks(c))
        return line_json(c->name, "blocked", describe_obstacle(c));
    if (c->action > CONVERSION_CREATE)
        return line_json(c->name, c->action == CONVERSION_ADOPT ? "copying" : "waiting",
                         sw_strdup(delay != NULL ? delay : "about to be converted"));
    return c->record != NULL ? record_line(p, c) : NULL;
}

void stack_on_replication(struct http_request *req, void *arg)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };
    const char *name = http_arg(req, "name"), *starting = NULL;
    const Swarm__V1__Resource *r;
    struct api *a = arg;
    json_t *o, *lines;

    if (!api_enter(a, req))
        return;
    r = resource_find(a->view, RESOURCE_STACK, name);
    if (stack_of(a->view, r) == NULL) {
        http_reply_error(req, 404, STACK_NOT_FOUND, name);
        return;
    }
    conversions_plan_stored(&p, a, name);
    lines = json_array();
    for (size_t i = 0; i < p.n; i++) {
        const char *failure = replicated_conversion_failure(a->view, p.v[i]->name);

        /* The loop records a cancellation a moment later. */
        (void)json_array_append_new(lines,
                                    *failure != '\0' && !p.has_failed
                                        ? line_json(p.v[i]->name, "waiting", sw_strdup(failure))
                                        : volume_line(&p, p.v[i]));
        for (size_t k = 0; k < p.v[i]->users.n; k++) {
            const char *user = p.specs[p.v[i]->users.v[k]]->annotations->name;

            if (!stack_service_works(view_service_by_name(a->view, user), false))
                starting = user;
        }
    }
    o = stack_describe_state(a, r);
    (void)json_object_update_new(o,
                                 json_pack("{s:o,s:s*,s:s}", "Volumes", lines, "Starting", starting,
                                           "Error", stack_of(a->view, r)->replication_error));
    http_reply_json(req, 200, o);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/replicate.h"

#include <string.h>

#include "common/rules/label.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/stack/describe.h"
#include "manager/api/status/sections.h"
#include "manager/stack/conversions.h"
#include "manager/stack/converter.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/conversion.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

/* For sw_free(). */
static char *describe_obstacle(const struct conversion *c)
{
    return sw_asprintf("%s %s cannot be %s: %s", folder_noun(c->name), c->name,
                       c->action == CONVERSION_REVERT ? "made local" : "replicated", c->obstacle);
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
        .view = r->a->view,
        .replicator = r->a->o.replicator,
        .now_ns = sw_now_ns(),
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

void stack_replicate_commit(struct stack_request *r, Swarm__V1__Stack *s, struct txn *x)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };

    plan_request(r, &p);
    s->replication = p.setting;
    if (!p.has_failed || p.setting == STACK_REPLICATION(OFF))
        pb_set_string(&s->replication_error, "");
    stack_clear_replicated_sources(s);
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
uint64_t stack_replicate_volume_progress(const struct replicator *replicator,
                                         const Swarm__V1__ReplicatedVolume *record, int64_t now_ns)
{
    const uint64_t node = record->config->primary;
    const Swarm__V1__ReplicaReport *copy = replicator_copy(replicator, node, record->id);

    if (copy == NULL)
        return 0;
    if (!stack_volume_is_being_copied(record))
        return copy->synced_percent;
    if (record->to_local != 0)
        return replicator_reports(replicator, node)->free_bytes;
    if (record->config->standby != 0)
        return copy->carried_kib;
    return copy->error[0] == '\0' ? (uint64_t)(now_ns / SW_NS_PER_S) : 0;
}

static json_t *with_progress(json_t *line, const struct conversions *p,
                             const Swarm__V1__ReplicatedVolume *record)
{
    const uint64_t progress = stack_replicate_volume_progress(p->replicator, record, p->now_ns);

    (void)json_object_set_new(line, "Progress", json_integer((json_int_t)progress));
    return line;
}

static json_t *record_line(const struct conversions *p, const struct conversion *c)
{
    const Swarm__V1__ReplicatedVolume *record = c->record;
    const char *state = replicated_volume_state(p->view, record);
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(p->replicator, record->config->primary, record->id);
    const char *why = record->unavailable[0] != '\0' ? record->unavailable : record->degraded;

    if (stack_volume_is_being_copied(record) && record->config->primary != 0 &&
        volume_node_is_down(view_node(p->view, record->config->primary)))
        return line_json(c->name, "waiting",
                         sw_asprintf("waiting for %s, which is down", record->primary_hostname));
    if (stack_volume_is_being_copied(record))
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
    conversions_plan_stored(&p, a->view, a->o.replicator, name, sw_now_ns());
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

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/state.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/route.h"
#include "manager/https/policy/labels.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/redact.h"
#include "manager/status/problems/text.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/view/cron_job.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/state.h"
#include "manager/view/status.h"
#include "manager/view/view.h"
#include "proto/pb.h"

/* ---- words ----------------------------------------------------------------------------------- */

static const char *word(const char *const *words, size_t n, int i)
{
    return i >= 0 && (size_t)i < n ? words[i] : "unknown";
}

const char *state_update_word(int state)
{
    static const char *const words[] = {
        "", "updating", "paused", "completed", "rolling back", "rollback paused", "rolled back",
    };

    return word(words, SW_ARRAY_LEN(words), state);
}

void state_raft(uint64_t raft_id, char out[STATE_RAFT_MAX])
{
    (void)snprintf(out, STATE_RAFT_MAX, "%.0" PRIu64, raft_id);
}

/* ---- objects --------------------------------------------------------------------------------- */

static json_t *object(const Swarm__V1__Meta *meta)
{
    json_t *j = json_object();
    char text[SW_ID_CHARS + 1];
    struct sw_id id = { 0 };

    if (meta->id.len == sizeof(id))
        memcpy(&id, meta->id.data, sizeof(id));
    sw_id_format(&id, text);
    state_put_int(j, "key", (int64_t)meta->key);
    text_put(j, "id", text, SW_ID_CHARS);
    return j;
}

static json_t *disks_json(const Swarm__V1__NodeUsage *used)
{
    json_t *disks = json_array();

    for (size_t i = 0; i < used->n_file_systems; i++) {
        const Swarm__V1__FileSystemUsage *fs = used->file_systems[i];
        json_t *j = json_object();

        text_put(j, "path", fs->mount_point, STATE_IMAGE_MAX);
        state_put_int(j, "size", (int64_t)fs->size_bytes);
        state_put_int(j, "free", (int64_t)fs->available_bytes);
        state_put_int(j, "inodes", (int64_t)fs->inodes);
        state_put_int(j, "freeInodes", (int64_t)fs->available_inodes);
        (void)json_array_append_new(disks, j);
    }
    return disks;
}

json_t *state_node(const Swarm__V1__Node *n, const Swarm__V1__NodeUsage *used)
{
    const Swarm__V1__NodeDescription *d = n->description;
    const Swarm__V1__Resources *r = d != NULL ? d->resources : NULL;
    const Swarm__V1__NodeStatus *s = n->status;
    char raft[STATE_RAFT_MAX];
    json_t *j = object(n->meta);

    text_put(j, "name", d != NULL ? d->hostname : NULL, STATE_NAME_MAX);
    text_put(j, "role", node_role_name(n), STATE_NAME_MAX);
    state_raft(n->manager != NULL ? n->manager->raft_id : 0, raft);
    text_put(j, "raft", raft, STATE_RAFT_MAX);
    text_put(j, "availability", node_availability_name(n), STATE_NAME_MAX);
    text_put(j, "state", node_state_name(node_state(n)), STATE_NAME_MAX);
    text_put(j, "message", s != NULL ? s->message : NULL, STATE_ERROR_MAX);
    text_put(j, "addr", s != NULL ? s->addr : NULL, STATE_NAME_MAX);
    state_put_int(j, "since", s != NULL ? state_ms(s->since_ns) : 0);
    state_put_int(j, "cpus", r != NULL ? r->nano_cpus : 0);
    state_put_int(j, "memory", r != NULL ? r->memory_bytes : 0);
    if (used != NULL) {
        state_put_int(j, "usedCpus", used->nano_cpus);
        state_put_int(j, "usedMemory", used->memory_bytes);
        if (used->n_file_systems > 0)
            (void)json_object_set_new(j, "disks", disks_json(used));
    }
    return j;
}

void state_put_unconfirmed(json_t *node)
{
    text_put(node, "state", node_state_name(SWARM__V1__NODE_STATE__NODE_UNKNOWN), STATE_NAME_MAX);
    text_put(node, "message", "it has not reported yet", STATE_ERROR_MAX);
    state_put_int(node, "unconfirmed", 1);
    (void)json_object_del(node, "since"); /* that of the stored state */
}

static json_t *ports_json(const Swarm__V1__Endpoint *e)
{
    static const char *const protocols[] = { "tcp", "udp", "sctp" };
    json_t *ports = json_array();

    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        bool ip6 = strchr(p->host_ip, ':') != NULL;
        char text[100];

        (void)snprintf(text, sizeof(text), "%s%.45s%s%u\xe2\x86\x92%u/%s", ip6 ? "[" : "",
                       p->host_ip, ip6 ? "]:" : (p->host_ip[0] != '\0' ? ":" : ""), p->published,
                       p->target, word(protocols, SW_ARRAY_LEN(protocols), (int)p->protocol));
        (void)json_array_append_new(ports, json_string(text));
    }
    return ports;
}

#define ROUTES_SHOWN_MAX 20

static void add_routes(json_t *list, const struct view *v, const Swarm__V1__Service *s,
                       bool failing)
{
    struct route_label l;

    l.next = 0;
    for (size_t i = 0; i < s->n_routes && json_array_size(list) < ROUTES_SHOWN_MAX; i++) {
        const Swarm__V1__RouteStatus *r = s->routes[i];
        const bool is_plain = route_label_next(v, s->spec, &l) && l.invalid.code == 0 &&
                              l.route.http == SW_ROUTE_HTTP_ONLY;
        json_t *j;

        if ((r->problem[0] != '\0') != failing)
            continue;
        j = json_object();
        text_put(j, "name", r->name[0] != '\0' ? r->name : r->label, SW_ROUTE_NAME_MAX);
        text_put(j, "issuer", r->issuer, STATE_NAME_MAX);
        state_put_int(j, "expires", r->expires_s * 1000);
        state_put_int(j, "plain", is_plain);
        text_put(j, "problem", r->problem, PROBLEMS_ERROR_MAX);
        (void)json_array_append_new(list, j);
    }
}

/* If @s has routes, set "routeCount" and "routes" in @j. Each has "name", and where
 * available "issuer", "expires" (ms), "problem" and "plain" (1 without TLS). Those with a problem come first. */
static void routes_put(json_t *j, const struct view *v, const Swarm__V1__Service *s)
{
    json_t *list;

    if (s->n_routes == 0)
        return;
    list = json_array();
    add_routes(list, v, s, true);
    add_routes(list, v, s, false);
    (void)json_object_set_new(j, "routes", list);
    state_put_int(j, "routeCount", (int64_t)s->n_routes);
}

/* After a change of the placement, the tasks that its update has left alone are up to date. */
static json_t *specs_json(const Swarm__V1__Service *s)
{
    const struct sw_verdict_service in = verdict_input_service(s);
    const bool is_updating = in.is_updating || in.is_paused || in.awaits_promotion;
    json_t *specs = json_pack("[I]", (json_int_t)s->spec_version);

    for (size_t i = 0; i < s->n_history; i++) {
        if (state_matches_current_spec(s, s->history[i]) ||
            (!is_updating && spec_is_current_but_placement(s->history[i]->task, s->spec) &&
             spec_same_endpoint(s->history[i]->endpoint, s->spec->endpoint)))
            (void)json_array_append_new(specs,
                                        json_integer((json_int_t)s->history[i]->spec_version));
    }
    return specs;
}

/* Authors, commits and failures are only for viewers with full access, who get them from GET /stacks. */
json_t *state_stack(const struct view *v, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = stack_of(v, r);
    const Swarm__V1__StackRevision *target = s != NULL ? stack_revision(s, s->target) : NULL;
    json_t *j;

    if (s == NULL)
        return NULL;
    j = object(r->meta);
    text_put(j, "name", r->name, STATE_NAME_MAX);
    text_put(j, "state", stack_state_name(stack_state(s)), STATE_NAME_MAX);
    state_put_int(j, "since", state_ms(SW_MAX(s->attempt->began_ns, s->attempt->ended_ns)));
    state_put_int(j, "requested", (int64_t)s->attempt->revision);
    state_put_int(j, "revision", (int64_t)s->target);
    state_put_int(j, "time", target != NULL ? state_ms(target->time_ns) : 0);
    state_put_int(
        j, "restores",
        target != NULL && target->origin == STACK_ORIGIN(ROLLBACK) ? (int64_t)target->restores : 0);
    state_put_int(j, "worked", stack_changes_work(s) ? (int64_t)s->target : 0);
    return j;
}

static void put_image(json_t *j, const Swarm__V1__TaskSpec *spec)
{
    if (spec == NULL || spec->container == NULL)
        return;
    text_put(j, "image", spec->container->image, STATE_IMAGE_MAX);
    if (strchr(spec->container->image, '@') == NULL)
        text_put(j, "digest", spec->container->image_digest, STATE_IMAGE_MAX);
}

json_t *state_service(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__ServiceSpec *spec = s->spec;
    const Swarm__V1__UpdateStatus *u = s->update_status;
    json_t *j = object(s->meta);
    uint64_t replicas = mode_replicas(spec);

    if (spec == NULL)
        return j;
    if (mode_is_replicated_job(spec))
        replicas = spec->replicated_job->total_completions;
    text_put(j, "name", state_service_name(s), STATE_NAME_MAX);
    text_put(j, "mode", mode_name(spec), STATE_NAME_MAX);
    state_put_int(j, "replicas", (int64_t)replicas);
    state_put_int(j, "stopped", state_ms(s->stopped_ns));
    text_put(j, "stack", stack_name_of(spec->annotations), STATE_NAME_MAX);
    put_image(j, spec->task);
    (void)json_object_set_new(j, "specs", specs_json(s));
    (void)json_object_set_new(j, "ports", ports_json(s->endpoint));
    routes_put(j, v, s);
    if (s->job_status != NULL)
        state_put_int(j, "iteration", (int64_t)s->job_status->iteration);
    if (s->cron != NULL) {
        text_put(j, "schedule", view_label(spec->annotations, SW_CRON), STATE_NAME_MAX);
        state_put_int(j, "succeeded", state_ms(cron_job_last_success_ns(s->cron)));
    }
    if (u != NULL) {
        state_put_int(j, "canary", u->awaits_promotion);
        text_put(j, "update", state_update_word((int)u->state), STATE_NAME_MAX);
        redact_put(j, "updateMessage", u->message, STATE_ERROR_MAX);
    }
    return j;
}

json_t *state_task(const struct view *v, const Swarm__V1__Task *t, bool output)
{
    const struct view_task linked = { .t = t, .service = view_service(v, t->service) };
    const Swarm__V1__TaskSpec *spec = view_task_spec(&linked, NULL);
    const Swarm__V1__TaskStatus *s = t->status;
    const Swarm__V1__Resources *r =
        spec != NULL && spec->resources != NULL ? spec->resources->reservations : NULL;
    json_t *j = object(t->meta);

    state_put_int(j, "service", (int64_t)t->service);
    state_put_int(j, "slot", (int64_t)t->slot);
    state_put_int(j, "iteration", (int64_t)t->job_iteration);
    state_put_int(j, "spec", (int64_t)t->spec_version);
    state_put_int(j, "node", (int64_t)t->node);
    text_put(j, "state", task_state_name(status_current_state(t)), STATE_NAME_MAX);
    text_put(j, "desired", task_state_name(t->desired), STATE_NAME_MAX);
    put_image(j, spec);
    state_put_int(j, "since", state_task_ms(t));
    state_put_int(j, "created", state_ms(t->meta->created_ns));
    if (s != NULL) {
        redact_put(j, "error", state_task_error(t), STATE_ERROR_MAX);
        text_put(j, "message", s->message, STATE_ERROR_MAX);
        state_put_int(j, "exit", state_task_exit(t));
        state_put_int(j, "halted", s->interrupted);
        text_put(j, "output", output ? s->output : NULL, STATE_OUTPUT_MAX);
    }
    state_put_int(j, "cpus", r != NULL ? r->nano_cpus : 0);
    state_put_int(j, "memory", r != NULL ? r->memory_bytes : 0);
    return j;
}

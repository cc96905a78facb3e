/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/warnings.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/io/hostport.h"
#include "common/rules/host_ip.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"
#include "common/rules/plugin_name.h"
#include "common/rules/port_conflict.h"
#include "common/template/service.h"
#include "manager/api/control/host_ip.h"
#include "manager/api/control/refusals.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/control/templates.h"
#include "manager/api/control/volume_warnings.h"
#include "manager/api/service/label_mistakes.h"
#include "manager/https/policy/labels.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/service/exclusive/labels.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/storage/check/check.h"
#include "manager/view/cron_job.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/rollout.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

#define VISUALIZER_WARNING                                                                         \
    "The service publishes the port of the visualizer, which it hides on the managers. "           \
    "\"swarm visualizer\" still opens the page."
/* An update stores the new and the previous specification in 2 MiB, and one for each task in the history. */
#define SPEC_WARNING_BYTES ((size_t)250 << 10)
#define SSH_PORT           22
#define SSH_WARNING                                                                                \
    "The service publishes port 22. On a node that runs an SSH server, that server keeps the "     \
    "port."
#define AUTOSCALE_WARNING                                                                          \
    "The service is autoscaled, so it keeps its number of replicas, within swarm.autoscale.min "   \
    "and swarm.autoscale.max."

static bool hides_visualizer(const struct api *a, const Swarm__V1__ServiceSpec *spec)
{
    struct sw_hostport page;
    struct sw_err ignored;

    if (spec == NULL || spec->endpoint == NULL || a->o.visualizer_addr == NULL ||
        sw_hostport_parse(a->o.visualizer_addr(a->o.arg), 0, &page, &ignored) < 0)
        return false;
    for (size_t i = 0; i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *p = spec->endpoint->ports[i];

        if (p->published == page.port && p->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP &&
            p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS &&
            sw_host_ip_text_overlap(p->host_ip, page.host))
            return true;
    }
    return false;
}

static bool publishes_ssh(const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; spec != NULL && spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *p = spec->endpoint->ports[i];

        if (p->published == SSH_PORT && p->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP &&
            p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS)
            return true;
    }
    return false;
}

static bool keeps_ports(const Swarm__V1__EndpointSpec *e, const Swarm__V1__EndpointSpec *was)
{
    if (e == NULL || was == NULL || e->n_ports != was->n_ports)
        return false;
    for (size_t i = 0; i < e->n_ports; i++)
        if (!pb_equal(e->ports[i], was->ports[i]))
            return false;
    return e->n_ports > 0;
}

/* Repeats what the first node with such a conflict reports. */
static void warn_of_port_conflict(const struct view *v, const char *service, struct sw_strs *out)
{
    view_each(o, v, VIEW_NODE)
    {
        const Swarm__V1__Node *n = o->msg;
        const Swarm__V1__NodeProblem *p;

        if (n->description == NULL || node_is_down(n))
            continue;
        for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++) {
            if (sw_port_conflict_is_of(p->kind, p->message, service)) {
                sw_strs_take(out, sw_asprintf("node %s: %s", n->description->hostname, p->message));
                return;
            }
        }
    }
}

/* Other services have a pending task at once, but a scheduled job has none until its first run. */
static void warn_of_job_constraints(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    struct sw_strs *out)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    const Swarm__V1__Placement *p = spec->task->placement;
    struct sw_err ignored;
    struct cron_job job;

    if (p == NULL || p->n_constraints == 0 || !cron_job_read(spec, &job) ||
        constraint_parse(p->constraints, p->n_constraints, &set, &ignored) < 0)
        return;
    view_each(o, v, VIEW_NODE)
    {
        if (constraint_match(&set, o->msg))
            return;
    }
    for (size_t i = 0; i < p->n_constraints; i++)
        sw_buf_printf(&list, "%s%s", i > 0 ? ", " : "", p->constraints[i]);
    sw_strs_take(
        out,
        sw_asprintf("no node meets the constraints (%.1000s), so the job cannot run until one does",
                    sw_buf_str(&list)));
}

/* Warns of the first local volume whose name every node would refuse. Templates are expanded
 * for slot 1, and skipped if they depend on the node or on an ID. */
static void volume_names_warn(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const Swarm__V1__Annotations *a = spec->annotations;
    const bool global = mode_is_global(spec);
    const struct sw_template values = { .service_name = a != NULL ? a->name : NULL,
                                        .task_slot = global ? NULL : "1",
                                        .labels = a != NULL ? a->labels : NULL,
                                        .n_labels = a != NULL ? a->n_labels : 0 };

    for (size_t i = 0; i < c->n_mounts && i < SW_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        struct sw_err why;

        if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->source[0] == '\0' || m->replicated ||
            sw_driver_is_plugin(m->volume_driver) ||
            sw_template_expand(m->source, &values, &name, &why) != 0 ||
            sw_name_volume(name, &why) == 0)
            continue;
        sw_strs_take(out, sw_asprintf("tasks will be rejected because of the volume at %.200s: %s",
                                      m->target, why.msg));
        return;
    }
}

static void warn_of_size(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const size_t bytes = protobuf_c_message_get_packed_size(&spec->base);

    if (bytes > SPEC_WARNING_BYTES)
        sw_strs_take(
            out,
            sw_asprintf(
                "The specification has %zu KiB. Above about 250 KiB, a later update, scaling or "
                "rollback may be refused. Move large variables, labels and arguments to configs.",
                bytes / 1024));
}

/* GET /status has these as the problem "port-closed", and as causes for which a stack does not survive. */
static void omit_reported(const struct view *v, const Swarm__V1__ServiceSpec *was,
                          struct sw_strs *found)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs reported = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (closed_ports_find(v, was, &text))
        sw_strs_add(&reported, sw_buf_str(&text));
    replicated_mounts_warn_failover(v, was, &reported);
    for (size_t i = found->n; i-- > 0;) {
        if (sw_strs_has(&reported, found->v[i]))
            sw_strs_remove(found, i);
    }
}

json_t *api_service_warnings(const struct api *a, const struct api_service_request *r)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = pb_clone(r->spec);
    const Swarm__V1__ServiceSpec *was = r->service != NULL ? r->service->s->spec : NULL;
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    SW_CLEANUP(data_answer_fini) struct data_answer data = { 0 };
    struct sw_err refused;

    if (host_ip_resolve(spec, was, &refused) < 0)
        return json_array();
    if (hides_visualizer(a, spec) && !hides_visualizer(a, was))
        sw_strs_add(&found, VISUALIZER_WARNING);
    if (publishes_ssh(spec) && !publishes_ssh(was))
        sw_strs_add(&found, SSH_WARNING);
    if (was != NULL && keeps_ports(spec->endpoint, was->endpoint))
        warn_of_port_conflict(a->view, was->annotations->name, &found);
    if (autoscale_overrides_count(was, spec))
        sw_strs_add(&found, AUTOSCALE_WARNING);
    if (spec->task->container->n_mounts > SW_MOUNTS_MAX)
        sw_strs_take(&found,
                     sw_asprintf("With more than %d mounts, tasks may be slow to start or fail.",
                                 SW_MOUNTS_MAX));
    warn_of_size(spec, &found);
    for (size_t i = 0; i < r->ignored->n; i++)
        sw_strs_add(&found, r->ignored->v[i]);
    exclusive_warn(a->view, spec, &found);
    host_ip_warn(a->view, spec, was, &found);
    route_labels_warn(a->view, spec, was,
                      (struct route_request){ .secrets_change = r->secrets_change,
                                              .removed = r->prunes ? r->dropped : NULL },
                      &found);
    warn_of_job_constraints(a->view, spec, &found);
    templates_warn(a->view, r->files, spec, &found);
    replicated_mounts_resolve(a->view, spec, was, &found);
    replicated_mounts_warn_reserve(a->view, a->o.replicator, spec, &found);
    volume_names_warn(spec, &found);
    volume_warn_of_plugins(a->view, spec->task->container, &found);
    data_check(&(struct data_change){ .view = a->view,
                                      .now_ns = sw_now_ns(),
                                      .service = r->service,
                                      .next = spec,
                                      .dropped = r->dropped,
                                      .deploy = r->deploy,
                                      .prunes = r->prunes },
               &data);
    for (size_t i = 0; i < data.warnings.n; i++)
        sw_strs_add(&found, data.warnings.v[i]);
    if (r->omits_reported && was != NULL && found.n > 0)
        omit_reported(a->view, was, &found);
    return api_warnings_json(&found);
}

static bool restores_content(const struct view *v, const Swarm__V1__Service *s,
                             const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; i < revision_refs(spec->task); i++) {
        if (!rollout_can_restore(v, s, revision_ref_at(spec->task, i)))
            return false;
    }
    return true;
}

static void warn_of_missing_image(const struct api *a, const Swarm__V1__ContainerSpec *c,
                                  struct sw_strs *out)
{
    const char *at = strchr(c->image, '@');
    const char *digest = at != NULL ? at + 1 : c->image_digest;

    if (digest[0] != '\0' && a->o.image_is_missing != NULL &&
        a->o.image_is_missing(a->o.arg, digest))
        sw_strs_take(
            out,
            sw_asprintf("No ready node has the image of that version (%.*s@%s); it may have been "
                        "pruned. Unless a registry has it, the new tasks cannot start.",
                        (int)strcspn(c->image, "@"), c->image, digest));
}

void api_rollback_warn(const struct api *a, struct api_write *w, const struct view_service *s,
                       const Swarm__V1__ServiceSpec *spec)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    if (spec == NULL || spec->task == NULL || spec->task->container == NULL)
        return;
    if (spec != s->s->previous_spec && !restores_content(a->view, s->s, spec))
        sw_strs_add(&found, "The content that a secret or config had in that version is no longer "
                            "kept. The service uses the newest content.");
    if (spec != s->s->previous_spec)
        warn_of_missing_image(a, spec->task->container, &found);
    route_labels_warn(a->view, spec, s->s->spec, (struct route_request){ 0 }, &found);
    api_write_warn(w, api_warnings_json(&found));
    api_write_check_data(w, (struct data_change){ .service = s, .next = spec, .rollback = true });
}

json_t *api_service_consequences(const struct api *a, struct data_change change)
{
    SW_CLEANUP(data_answer_fini) struct data_answer answer = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = pb_clone(change.next);
    const struct view_service *s = view_service_by_name(a->view, service_labels(next).service);
    const Swarm__V1__ServiceSpec *was = s != NULL ? s->s->spec : NULL;
    struct sw_err ignored;

    replicated_mounts_resolve(a->view, next, was, NULL);
    change.view = a->view;
    change.now_ns = sw_now_ns();
    change.service = s;
    change.next = next;
    data_check(&change, &answer);
    if (host_ip_resolve(next, was, &ignored) == 0)
        host_ip_warn_of_defaults(a->view, next, was, &answer.warnings);
    return json_pack("{s:b,s:o}", "EvictsTasks", answer.evicts, "Warnings",
                     api_warnings_json(&answer.warnings));
}

json_t *api_service_preview(const struct api *a, struct data_change change)
{
    const struct view_service *s =
        view_service_by_name(a->view, service_labels(change.next).service);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *prepared = pb_clone(change.next);
    SW_CLEANUP(sw_strs_fini) struct sw_strs all = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *answer = api_service_consequences(a, change);

    /* One line for each refusal, followed by its indented remedies. */
    label_mistakes_find(a->view, change.next, s != NULL ? s->s->spec : NULL, true, &text);
    control_service_prepare(a->control, s, prepared, &all);
    for (size_t i = 0; i < all.n; i++)
        sw_buf_printf(&text, "%s%s", text.len > 0 ? "\n" : "", all.v[i]);
    api_put_string(answer, "Refusal", sw_buf_str(&text));
    return answer;
}

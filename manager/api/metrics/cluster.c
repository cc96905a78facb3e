/* SPDX-License-Identifier: Apache-2.0
 *
 * The text format wants all samples of a metric together, so the services and nodes are visited once
 * for each of their metrics. */
#include "manager/api/metrics/cluster.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/metrics/text.h"
#include "common/rules/label.h"
#include "manager/api/stack/modified.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/https/certs/summary.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/resource/resource.h"
#include "manager/view/stack/state.h"
#include "manager/view/view.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define LABELS_MAX 5

/* One object of one metric. */
struct sample {
    struct cluster_report *report;
    struct sw_buf *out;
    const struct sw_metric *metric;
    const struct view_object *o;
    struct sw_metric_label labels[LABELS_MAX + 1]; /* the first two identify the object */
};

static void put(const struct sample *s, uint64_t value)
{
    sw_metric_sample(s->out, s->metric, s->labels, value);
}

/* ---- services -------------------------------------------------------------------------------- */

static struct tally_service counts(const struct sample *s)
{
    return tally_service(s->report->tally, s->o->key);
}

static void service_info(struct sample *s)
{
    stack_note_service(s->report->view, s->o->msg, s->report->modified, &s->report->work);
    s->labels[2] = (struct sw_metric_label){ "service_id", s->o->id };
    s->labels[3] = (struct sw_metric_label){ "mode", mode_name(view_as_service(s->o)->s->spec) };
    put(s, 1);
}

/* Unlike in "service ls", a job that has completed wants no tasks, and a global service also wants
 * those that wait for their restart delay. Fewer running than desired is then always a shortage. */
static void service_desired(struct sample *s)
{
    const Swarm__V1__Service *service = s->o->msg;

    if (service->stopped_ns != 0 || verdict_input_service(service).is_skipped)
        put(s, 0);
    else if (mode_is_replicated(service->spec))
        put(s, service->spec->replicated->replicas);
    else
        put(s, counts(s).wanted);
}

static void service_running(struct sample *s)
{
    put(s, counts(s).running);
}

static void service_failures(struct sample *s)
{
    put(s, counts(s).failures);
}

static void service_restarts(struct sample *s)
{
    put(s, counts(s).restarts);
}

static void service_updates(struct sample *s)
{
    put(s, counts(s).updates);
}

static void service_rollbacks(struct sample *s)
{
    put(s, counts(s).rollbacks);
}

static void service_update_state(struct sample *s)
{
    const Swarm__V1__UpdateStatus *u = ((const Swarm__V1__Service *)s->o->msg)->update_status;
    const char *name = update_state_name(u);

    if (name[0] != '\0' && u->awaits_promotion)
        name = "awaiting_promotion";
    s->labels[2] = (struct sw_metric_label){ "state", name[0] != '\0' ? name : "none" };
    put(s, 1);
}

static void service_diverged(struct sample *s)
{
    const struct view_service *service = view_as_service(s->o);

    put(s, diverged_find(&s->report->diverged, s->report->view, service, NULL, 0).n_copies);
}

/* ---- scheduled jobs -------------------------------------------------------------------------- */

/* Return: NULL if the service has no schedule. */
static const Swarm__V1__CronStatus *cron_of(const struct sample *s)
{
    return ((const Swarm__V1__Service *)s->o->msg)->cron;
}

static const Swarm__V1__CronRun *last_run(const struct sample *s)
{
    return cron_of(s) != NULL ? cron_job_last_ended(cron_of(s)) : NULL;
}

static void job_runs(struct sample *s)
{
    const Swarm__V1__CronStatus *c = cron_of(s);

    for (Swarm__V1__CronRun__State i = CRON_RUN(COMPLETE); c != NULL && i <= CRON_RUN(MISSED);
         i++) {
        s->labels[2] = (struct sw_metric_label){ "result", cron_job_state_name(i) };
        put(s, i < c->n_totals ? c->totals[i] : 0);
    }
}

static void job_active(struct sample *s)
{
    if (cron_of(s) != NULL)
        put(s, cron_history_running(cron_of(s)));
}

static void job_last_success(struct sample *s)
{
    if (cron_of(s) != NULL)
        sw_metric_sample_nano(s->out, s->metric, s->labels,
                              (int64_t)cron_job_last_success_ns(cron_of(s)));
}

static void job_last_failed(struct sample *s)
{
    const Swarm__V1__CronRun *run = last_run(s);

    if (run != NULL)
        put(s, run->state == CRON_RUN(FAILED));
}

static void job_last_duration(struct sample *s)
{
    const Swarm__V1__CronRun *run = last_run(s);

    if (run != NULL && run->ended_ns >= run->started_ns)
        sw_metric_sample_nano(s->out, s->metric, s->labels,
                              (int64_t)(run->ended_ns - run->started_ns));
}

static void job_next_run(struct sample *s)
{
    const Swarm__V1__Service *service = s->o->msg;
    struct cron_job job;

    if (service->cron != NULL && service->stopped_ns == 0 && cron_job_read(service->spec, &job) &&
        !job.suspended)
        put(s, (uint64_t)cron_job_next(&job, service->cron, service->cron->cursor_s));
}

/* ---- stacks ---------------------------------------------------------------------------------- */

/* Return: NULL if the object is not the record of a stack. */
static const Swarm__V1__Stack *find_stack(struct sample *s)
{
    const Swarm__V1__Resource *r = s->o->msg;

    s->labels[0] = (struct sw_metric_label){ "stack", r->name };
    return r->type == RESOURCE_STACK ? stack_of(s->report->view, r) : NULL;
}

static void stack_state_sample(struct sample *s)
{
    const Swarm__V1__Stack *stack = find_stack(s);

    if (stack == NULL)
        return;
    s->labels[1] = (struct sw_metric_label){ "state", stack_state_name(stack_state(stack)) };
    put(s, 1);
}

static void stack_revision_sample(struct sample *s)
{
    const Swarm__V1__Stack *stack = find_stack(s);

    if (stack != NULL)
        put(s, stack->target);
}

static void stack_modified_sample(struct sample *s)
{
    struct cluster_report *r = s->report;
    json_auto_t *names = NULL;

    if (find_stack(s) == NULL)
        return;
    names = stack_modified_json(r->view, s->o->msg, r->modified, &r->work);
    put(s, json_array_size(names));
}

/* ---- certificates ---------------------------------------------------------------------------- */

/* Return: false if the object is not the record of a certificate that is added or in use. */
static bool find_certificate(struct sample *s, struct cert_summary *out)
{
    const Swarm__V1__Resource *resource = s->o->msg;
    const Swarm__V1__TlsName *r = resource->type == RESOURCE_CERTIFICATE
                                      ? cert_record(s->report->view, resource->name)
                                      : NULL;

    if (r == NULL || (!r->in_use && r->added == NULL))
        return false;
    cert_summary_of_record(s->report->view, r, s->report->now_ns / SW_NS_PER_MS, out);
    s->labels[0] = (struct sw_metric_label){ "name", r->name };
    return true;
}

static void certificate_expiry(struct sample *s)
{
    struct cert_summary status;

    if (!find_certificate(s, &status) || status.pair == NULL)
        return;
    s->labels[1] = (struct sw_metric_label){ "source", status.source };
    put(s, (uint64_t)status.pair->not_after_ms / 1000);
}

static void certificate_problem(struct sample *s)
{
    struct cert_summary status;

    if (find_certificate(s, &status))
        put(s, status.problem[0] != '\0');
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void node_info(struct sample *s)
{
    const Swarm__V1__Node *n = s->o->msg;
    const Swarm__V1__NodeState state = unconfirmed_node_state(s->report->unconfirmed, n);

    s->report->nodes[(size_t)state < CLUSTER_NODE_STATES ? state : 0]++;
    s->labels[2] = (struct sw_metric_label){ "role", node_role_name(n) };
    s->labels[3] = (struct sw_metric_label){ "availability", node_availability_name(n) };
    s->labels[4] = (struct sw_metric_label){ "state", node_state_name(state) };
    put(s, 1);
}

static void node_ready(struct sample *s)
{
    put(s, node_is_ready(s->o->msg) && !unconfirmed_node(s->report->unconfirmed, s->o->msg));
}

/* A node can have problems of one kind for several networks, but a series may appear only once. */
static void node_problems(struct sample *s)
{
    const Swarm__V1__NodeProblem *p;

    for (size_t i = 0; (p = node_problem_at(s->o->msg, i)) != NULL; i++) {
        size_t first = 0;

        while (strcmp(node_problem_at(s->o->msg, first)->kind, p->kind) != 0)
            first++;
        s->labels[2] = (struct sw_metric_label){ "kind", p->kind };
        if (first == i)
            put(s, 1);
    }
}

static void node_drain_blocked(struct sample *s)
{
    if (node_is_drained(s->o->msg))
        put(s, failed_drain_find(s->report->view, view_as_node(s->o), NULL) != NULL);
}

static void node_backups(struct sample *s)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotNode *all = backup_node_volumes(s->report->view, view_as_node(s->o));

    for (size_t i = 0; i < all->n_volumes; i++) {
        s->labels[2] = (struct sw_metric_label){ "volume", all->volumes[i]->name };
        if (all->volumes[i]->excluded[0] == '\0')
            sw_metric_sample_nano(s->out, s->metric, s->labels, all->volumes[i]->saved_ns);
    }
}

static void node_certificate(struct sample *s)
{
    const Swarm__V1__NodeCertificate *c = ((const Swarm__V1__Node *)s->o->msg)->certificate;

    if (c != NULL && c->not_after_ns != 0)
        sw_metric_sample_nano(s->out, s->metric, s->labels,
                              (int64_t)c->not_after_ns - s->report->now_ns);
}

/* ---- the report ------------------------------------------------------------------------------ */

static const struct family {
    enum view_kind kind;
    void (*write)(struct sample *s); /* NULL: the only sample is the number of objects */
    struct sw_metric metric;
} families[] = {
    { VIEW_SERVICE,
      service_info,
      { "swarm_service_info", SW_METRIC_GAUGE, "The ID and mode of a service." } },
    { VIEW_SERVICE,
      service_desired,
      { "swarm_service_replicas_desired", SW_METRIC_GAUGE, "Tasks that should be running." } },
    { VIEW_SERVICE,
      service_running,
      { "swarm_service_replicas_running", SW_METRIC_GAUGE,
        "Tasks that are running on nodes that are not down." } },
    { VIEW_SERVICE,
      service_failures,
      { "swarm_service_task_failures_total", SW_METRIC_COUNTER,
        "Tasks that failed or were rejected while this manager was the leader." } },
    { VIEW_SERVICE,
      service_restarts,
      { "swarm_service_restarts_total", SW_METRIC_COUNTER,
        "Tasks that the restart policy replaced while this manager was the leader." } },
    { VIEW_SERVICE,
      service_updates,
      { "swarm_service_updates_total", SW_METRIC_COUNTER,
        "Rolling updates that began while this manager was the leader." } },
    { VIEW_SERVICE,
      service_rollbacks,
      { "swarm_service_rollbacks_total", SW_METRIC_COUNTER,
        "Rollbacks that began while this manager was the leader." } },
    { VIEW_SERVICE,
      service_update_state,
      { "swarm_service_update_state", SW_METRIC_GAUGE, "The state of the latest update." } },
    { VIEW_SERVICE,
      service_diverged,
      { "swarm_service_diverged_volume_copies", SW_METRIC_GAUGE,
        "Copies of volumes in which the service has left data behind." } },
    { VIEW_SERVICE,
      job_runs,
      { "swarm_job_runs_total", SW_METRIC_COUNTER, "Runs of a scheduled job by result." } },
    { VIEW_SERVICE,
      job_active,
      { "swarm_job_runs_active", SW_METRIC_GAUGE, "Runs that have not ended." } },
    { VIEW_SERVICE,
      job_last_success,
      { "swarm_job_last_success_timestamp_seconds", SW_METRIC_GAUGE,
        "When a run last completed; 0 if none has." } },
    { VIEW_SERVICE,
      job_last_failed,
      { "swarm_job_last_run_failed", SW_METRIC_GAUGE,
        "1 if the latest run that ended has failed." } },
    { VIEW_SERVICE,
      job_last_duration,
      { "swarm_job_last_run_duration_seconds", SW_METRIC_GAUGE,
        "Duration of the latest run that ended." } },
    { VIEW_SERVICE,
      job_next_run,
      { "swarm_job_next_run_timestamp_seconds", SW_METRIC_GAUGE, "When the next run is due." } },
    { VIEW_RESOURCE,
      stack_state_sample,
      { "swarm_stack_state", SW_METRIC_GAUGE, "The state of the last deploy or rollback." } },
    { VIEW_RESOURCE,
      stack_revision_sample,
      { "swarm_stack_revision", SW_METRIC_GAUGE,
        "The revision that the services have or are getting." } },
    { VIEW_RESOURCE,
      stack_modified_sample,
      { "swarm_stack_modified_services", SW_METRIC_GAUGE,
        "Services that were changed, added or removed by hand." } },
    { VIEW_RESOURCE,
      certificate_expiry,
      { "swarm_certificate_expiry_timestamp_seconds", SW_METRIC_GAUGE,
        "When a TLS certificate expires." } },
    { VIEW_RESOURCE,
      certificate_problem,
      { "swarm_certificate_problem", SW_METRIC_GAUGE, "1 if a TLS certificate needs attention." } },
    { VIEW_NODE,
      node_info,
      { "swarm_cluster_node_info", SW_METRIC_GAUGE,
        "The role, availability and state of a node." } },
    { VIEW_NODE,
      node_ready,
      { "swarm_cluster_node_ready", SW_METRIC_GAUGE, "1 if the node is ready." } },
    { VIEW_NODE,
      node_problems,
      { "swarm_cluster_node_problem", SW_METRIC_GAUGE,
        "Present while the node has a problem of this kind." } },
    { VIEW_NODE,
      node_drain_blocked,
      { "swarm_cluster_node_drain_blocked", SW_METRIC_GAUGE,
        "1 if the drain of the node cannot move a volume." } },
    { VIEW_NODE,
      node_backups,
      { "swarm_backup_volume_timestamp_seconds", SW_METRIC_GAUGE,
        "When the volume was last backed up; 0 if never." } },
    { VIEW_NODE,
      node_certificate,
      { "swarm_cluster_node_certificate_remaining_seconds", SW_METRIC_GAUGE,
        "Time until the node's certificate expires." } },
    { VIEW_SERVICE, NULL, { "swarm_manager_services_total", SW_METRIC_UNTYPED, "Services." } },
    { VIEW_NETWORK, NULL, { "swarm_manager_networks_total", SW_METRIC_UNTYPED, "Networks." } },
    { VIEW_SECRET, NULL, { "swarm_manager_secrets_total", SW_METRIC_UNTYPED, "Secrets." } },
    { VIEW_CONFIG, NULL, { "swarm_manager_configs_total", SW_METRIC_UNTYPED, "Configs." } },
};

static void write_object(struct cluster_report *r, const struct family *f,
                         const struct view_object *o, struct sw_buf *out)
{
    struct sample s = { .report = r, .out = out, .metric = &f->metric, .o = o };

    if (o->kind == VIEW_SERVICE) {
        const Swarm__V1__Annotations *a = view_annotations(o->kind, o->msg);

        s.labels[0] = (struct sw_metric_label){ "service", a->name };
        s.labels[1] = (struct sw_metric_label){ "stack", view_label(a, SW_LABEL_STACK) };
    } else if (o->kind == VIEW_NODE) {
        const Swarm__V1__Node *n = o->msg;

        s.labels[0] = (struct sw_metric_label){ "node", node_hostname(n) };
        s.labels[1] = (struct sw_metric_label){ "node_id", o->id };
    }
    f->write(&s);
}

/* There are no samples without a schedule. */
static void backup_metrics_write(const struct view *v, int64_t now_ns, struct sw_buf *out)
{
    static const struct sw_metric problem = {
        "swarm_backup_problem", SW_METRIC_GAUGE,
        "1 if the last backup failed or is partial, or the next one is late."
    };
    static const struct sw_metric complete = {
        "swarm_backup_last_complete_timestamp_seconds", SW_METRIC_GAUGE,
        "When the newest complete backup began; 0 if there is none."
    };
    static const struct sw_metric duration = { "swarm_backup_last_duration_seconds",
                                               SW_METRIC_GAUGE,
                                               "Duration of the run that made the newest backup." };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (backup_schedule(v) == NULL) {
        sw_metric_header(out, &problem);
        sw_metric_header(out, &complete);
        sw_metric_header(out, &duration);
        return;
    }
    sw_metric_single(out, &problem, backup_problem(v, now_ns, &text) != 0);
    sw_metric_single_nano(out, &complete, backup_status(v)->complete_ns);
    sw_metric_single_nano(out, &duration, backup_status(v)->duration_ns);
}

static const struct sw_metric volume_metrics[] = {
    { "swarm_replicated_volume_protected", SW_METRIC_GAUGE,
      "1 if the volume has two current, connected copies." },
    { "swarm_replicated_volume_available", SW_METRIC_GAUGE,
      "1 if tasks can use the volume and its writes are not frozen." },
    { "swarm_replicated_volume_nearly_full", SW_METRIC_GAUGE,
      "1 from when the volume is 90% full until it is less than 85% full." },
    { "swarm_replicated_volume_size_bytes", SW_METRIC_GAUGE, "Size of the volume." },
};

static void write_states(const struct view *v, const struct unconfirmed *u, struct sw_buf *out)
{
    static const struct sw_metric metric = { "swarm_replicated_volume_state", SW_METRIC_GAUGE,
                                             "1 for the state that the volume is in." };

    sw_metric_header(out, &metric);
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);

        if (record->config->state != REPLICA_STATE(REMOVING))
            sw_metric_sample(out, &metric,
                             SW_METRIC_LABELS({ "volume", r->name },
                                              { "state", unconfirmed_volume_state(u, v, record) }),
                             1);
    }
}

/* Write the metrics of all replicated volumes, with their headers. */
static void replicated_metrics_write(const struct view *v, const struct unconfirmed *u,
                                     struct sw_buf *out)
{
    write_states(v, u, out);
    for (size_t i = 0; i < SW_ARRAY_LEN(volume_metrics); i++) {
        sw_metric_header(out, &volume_metrics[i]);
        replicated_volume_each(r, v)
        {
            const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);
            const uint64_t values[SW_ARRAY_LEN(volume_metrics)] = {
                replicated_volume_is_paired(record) && record->degraded[0] == '\0' &&
                    strcmp(replicated_volume_state(v, record), "differing") != 0 &&
                    !unconfirmed_volume(u, v, record),
                record->unavailable[0] == '\0' && !record->frozen && !record->damaged &&
                    !unconfirmed_node(u, view_node_msg(view_node(v, record->config->primary))),
                record->nearly_full_ns != 0,
                record->size_bytes,
            };

            if (record->config->state != REPLICA_STATE(REMOVING))
                sw_metric_sample(out, &volume_metrics[i], SW_METRIC_LABELS({ "volume", r->name }),
                                 values[i]);
        }
    }
}

/* The names are Docker's. */
static void write_totals(const struct cluster_report *r, struct sw_buf *out)
{
    static const struct sw_metric nodes = { "swarm_manager_nodes", SW_METRIC_GAUGE,
                                            "Nodes by state." };
    static const struct sw_metric tasks = { "swarm_manager_tasks_total", SW_METRIC_UNTYPED,
                                            "Tasks in the store by state." };
    static const struct sw_metric delay = {
        "swarm_dispatcher_scheduling_delay_seconds", SW_METRIC_HISTOGRAM,
        "Time from the creation of a task until it runs, without its restart delay."
    };

    sw_metric_header(out, &nodes);
    for (size_t i = 0; i < CLUSTER_NODE_STATES; i++)
        sw_metric_sample(out, &nodes,
                         SW_METRIC_LABELS({ "state", node_state_name((Swarm__V1__NodeState)i) }),
                         r->nodes[i]);
    sw_metric_header(out, &tasks);
    for (size_t i = 0; i < TALLY_TASK_STATES; i++) {
        const char *state;
        uint64_t n = tally_tasks(r->tally, i, &state);

        sw_metric_sample(out, &tasks, SW_METRIC_LABELS({ "state", state }), n);
    }
    sw_metric_histogram(out, &delay, sw_histogram_buckets(tally_start_delay(r->tally)));
}

void cluster_report_init(struct cluster_report *r, const struct view *v, struct tally *tally,
                         const struct unconfirmed *u, int64_t now_ns)
{
    *r = (struct cluster_report){
        .view = v,
        .tally = tally,
        .unconfirmed = u,
        .now_ns = now_ns,
        .end_key = view_next_key(v),
        .modified = json_object(),
    };
}

void cluster_report_fini(struct cluster_report *r)
{
    view_cursor_close(&r->cursor);
    diverged_index_fini(&r->diverged);
    json_decref(sw_steal(r->modified));
}

int cluster_report_step(struct cluster_report *r, struct sw_buf *out)
{
    const struct family *f = &families[r->family];
    const struct view_object *o;

    if (tally_count(r->tally) != TALLY_COMPLETE) /* it may start again between any two steps */
        return CLUSTER_REPORT_MORE;
    if (!diverged_index_load(&r->diverged, r->view))
        return CLUSTER_REPORT_MORE;
    if (r->cursor.view == NULL) {
        sw_metric_header(out, &f->metric);
        view_cursor_open(&r->cursor, r->view, f->kind);
    }
    o = view_cursor_next(&r->cursor);
    if (o != NULL && o->key < r->end_key) {
        if (f->write != NULL)
            write_object(r, f, o, out);
        r->named += o->name[0] != '\0'; /* earlier revisions of a secret or config have no name */
        return CLUSTER_REPORT_MORE;
    }
    if (f->write == NULL)
        sw_metric_sample(out, &f->metric, NULL, r->named);
    r->named = 0;
    view_cursor_close(&r->cursor);
    if (++r->family < SW_ARRAY_LEN(families))
        return CLUSTER_REPORT_MORE;
    backup_metrics_write(r->view, r->now_ns, out);
    replicated_metrics_write(r->view, r->unconfirmed, out);
    write_totals(r, out);
    return CLUSTER_REPORT_END;
}

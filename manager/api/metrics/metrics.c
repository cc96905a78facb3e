/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/metrics.h"

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/loop.h"
#include "common/metrics/text.h"
#include "manager/api/list.h"
#include "manager/api/metrics/cluster.h"
#include "manager/api/metrics/problems.h"
#include "manager/api/metrics/target.h"
#include "manager/state/consensus/consensus.h"
#include "manager/status/problems/monitor.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

#define WORK_PER_BYTE 4 /* of text; see API_WORK_SLICE */

struct metrics {
    struct metrics_options o;
    struct tally *tally; /* NULL before the first scrape */
    struct sw_histogram transactions;
    struct sw_histogram rounds;
};

/* Return: true if the request has been answered with an error. */
static bool refuse_while_starting(const struct metrics *m, struct http_request *req)
{
    if (*m->o.consensus != NULL)
        return false;
    http_reply_error(req, 503, "this manager has not loaded its state");
    return true;
}

/* ---- GET /metrics ---------------------------------------------------------------------------- */

struct scrape {
    struct api_list list;
    const struct metrics *metrics;
    struct sw_id self;
    bool leading;      /* when the scrape began */
    bool has_problems; /* they have been written */
    struct cluster_report report;
};

static void start_measuring(struct metrics *m)
{
    if (m->tally != NULL)
        return;
    m->tally = tally_new(m->o.view, m->o.leading);
    proposer_measure(m->o.proposer, &m->transactions);
    driver_measure(m->o.driver, &m->rounds);
}

static const struct sw_metric has_leader = { "swarm_raft_has_leader", SW_METRIC_GAUGE,
                                             "1 if this manager knows a leader." };
static const struct sw_metric term = { "swarm_raft_term", SW_METRIC_GAUGE,
                                       "The current term, which grows with each election." };
static const struct sw_metric commit_index = { "swarm_raft_commit_index", SW_METRIC_GAUGE,
                                               "The last log entry known to be committed." };
static const struct sw_metric applied_index = { "swarm_raft_applied_index", SW_METRIC_GAUGE,
                                                "The last log entry applied to the store." };
static const struct sw_metric voters = { "swarm_raft_voters", SW_METRIC_GAUGE,
                                         "Managers whose vote counts." };
static const struct sw_metric election_timeout = {
    "swarm_raft_election_timeout_seconds", SW_METRIC_GAUGE,
    "The current election timeout, which grows with measured delays."
};
static const struct sw_metric reachable = {
    "swarm_raft_member_reachable", SW_METRIC_GAUGE,
    "1 if the leader has heard from the manager within an election timeout."
};
static const struct sw_metric lag = {
    "swarm_raft_member_lag_entries", SW_METRIC_GAUGE,
    "Committed log entries that the manager is not known to have."
};

static void write_member(struct sw_buf *out, const struct sw_metric *metric, const struct view *v,
                         uint64_t raft_id, uint64_t value)
{
    view_each_manager(n, v)
    {
        if (n->n->manager != NULL && n->n->manager->raft_id == raft_id)
            sw_metric_sample(
                out, metric,
                SW_METRIC_LABELS({ "node", node_hostname(n->n) }, { "node_id", n->o->id }), value);
    }
}

static void write_members(struct sw_buf *out, const struct consensus *c, const struct view *v,
                          uint64_t committed)
{
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n = consensus_members(c, members, CONSENSUS_MEMBERS_MAX);
    const struct consensus_member *end = members + SW_MIN(n, (size_t)CONSENSUS_MEMBERS_MAX);

    sw_metric_header(out, &reachable);
    for (const struct consensus_member *m = members; m < end; m++)
        write_member(out, &reachable, v, m->member, m->self || m->reachable);
    sw_metric_header(out, &lag);
    for (const struct consensus_member *m = members; m < end; m++)
        write_member(out, &lag, v, m->member,
                     m->self || m->match_index > committed ? 0 : committed - m->match_index);
}

/* Append the state of @c to @out. With @leading, also append that of each
 * member, under the name that it has in @v. */
static void metrics_write_raft(struct sw_buf *out, const struct consensus *c, const struct view *v,
                               bool leading)
{
    struct consensus_status s;

    consensus_status(c, &s);
    sw_metric_single(out, &has_leader, s.leader != 0);
    sw_metric_single(out, &term, s.term);
    sw_metric_single(out, &commit_index, s.commit_index);
    sw_metric_single(out, &applied_index, s.applied_index);
    sw_metric_single(out, &voters, s.n_voters);
    sw_metric_single_nano(out, &election_timeout, s.election_ms * SW_NS_PER_MS);
    if (leading)
        write_members(out, c, v, s.commit_index);
}

static void write_own_series(const struct metrics *m, struct sw_buf *out)
{
    static const struct sw_metric leader = { "swarm_manager_leader", SW_METRIC_GAUGE,
                                             "1 if this manager is the leader." };
    static const struct sw_metric transactions = {
        "swarm_raft_transaction_latency_seconds", SW_METRIC_HISTOGRAM,
        "Time from the proposal of a change until it is committed and applied."
    };
    static const struct sw_metric rounds = {
        "swarm_manager_control_round_seconds", SW_METRIC_HISTOGRAM,
        "Duration of one round of the orchestrator, allocator and scheduler."
    };
    static const struct sw_metric turns = {
        "swarm_manager_loop_turn_seconds", SW_METRIC_HISTOGRAM,
        "Duration of one iteration of the event loop of swarm-manager."
    };
    const struct sw_loop_histogram *wall = &sw_loop_stats()->wall;

    sw_metric_single(out, &leader, *m->o.leading);
    metrics_write_raft(out, *m->o.consensus, m->o.view, *m->o.leading);
    sw_metric_histogram(out, &transactions, sw_histogram_buckets(&m->transactions));
    sw_metric_histogram(out, &rounds, sw_histogram_buckets(&m->rounds));
    sw_metric_histogram(
        out, &turns,
        (struct sw_buckets){ sw_loop_bounds_ns, wall->turns, SW_LOOP_BUCKETS, wall->total_ns });
}

static void step_problems(struct scrape *s)
{
    const struct metrics_options *o = &s->metrics->o;

    s->list.work += API_WORK_SLICE;
    if (problem_monitor_update(o->problems, sw_now_ms()) == PROBLEMS_MORE)
        return;
    problem_metrics_write(o->view, problem_monitor_list(o->problems),
                          view_node_by_id(o->view, s->self.b), s->leading, &s->list.out);
    s->has_problems = true;
}

static int scrape_step(struct api_list *list, struct sw_err *err)
{
    struct scrape *s = sw_container_of(list, struct scrape, list);
    size_t before = list->out.len;
    int r;

    (void)err;
    if (!s->has_problems) {
        step_problems(s);
        return API_LIST_MORE;
    }
    r = s->leading ? cluster_report_step(&s->report, &list->out) : CLUSTER_REPORT_END;
    list->work += (list->out.len - before) * WORK_PER_BYTE + s->report.work;
    s->report.work = 0;
    return r == CLUSTER_REPORT_END ? API_LIST_END : API_LIST_MORE;
}

static void scrape_fini(struct api_list *list)
{
    cluster_report_fini(&sw_container_of(list, struct scrape, list)->report);
}

static void on_metrics(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct scrape), NULL, scrape_step,
                                             scrape_fini };
    struct metrics *m = arg;
    const struct view *v = m->o.view;
    struct scrape *s;
    size_t n_objects = 0;

    if (refuse_while_starting(m, req))
        return;
    start_measuring(m);
    s = api_list_new(m->o.api, req, &ops);
    if (s == NULL)
        return;
    api_list_set_text(&s->list, SW_METRICS_CONTENT_TYPE);
    /* Counting all tasks can take seconds, and swarmd reports a manager that stays silent as down. */
    s->list.send_bytes = 1;
    write_own_series(m, &s->list.out);
    s->metrics = m;
    s->self = m->o.self(m->o.arg);
    s->leading = *m->o.leading;
    if (s->leading) {
        cluster_report_init(&s->report, v, m->tally, problem_monitor_unconfirmed(m->o.problems),
                            sw_now_ns());
        n_objects = view_count(v, VIEW_SERVICE) + view_count(v, VIEW_NODE) +
                    view_count(v, VIEW_VOLUME) +
                    (tally_is_complete(m->tally) ? 0 : view_count(v, VIEW_TASK));
    }
    api_list_start(&s->list, n_objects);
}

/* ---- GET /metrics/targets -------------------------------------------------------------------- */

struct targets {
    struct api_list list;
    uint64_t self; /* the key of this node */
};

static int targets_step(struct api_list *list, struct sw_err *err)
{
    const struct targets *t = sw_container_of(list, struct targets, list);
    const struct view_node *n = view_as_node(api_list_next(list, VIEW_NODE));
    char address[METRICS_TARGET_MAX];

    (void)err;
    if (n == NULL)
        return API_LIST_END;
    if (metrics_target_address(n->n, n->o->key == t->self, address))
        api_list_add(list, metrics_target_json(n, address));
    return API_LIST_MORE;
}

static void on_targets(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct targets), NULL, targets_step, NULL };
    const struct metrics *m = arg;
    const struct view_node *self;
    struct targets *t;
    struct sw_id id;

    if (refuse_while_starting(m, req) || !api_await_state(m->o.api, req))
        return;
    id = m->o.self(m->o.arg);
    self = view_node_by_id(m->o.view, id.b);
    /* After an error Prometheus keeps its targets, but after an empty list it drops them. */
    if (self == NULL) {
        http_reply_error(req, 503, "this manager has not received the list of nodes yet");
        return;
    }
    t = api_list_new(m->o.api, req, &ops);
    if (t == NULL)
        return;
    t->self = self->o->key;
    api_list_start(&t->list, view_count(m->o.view, VIEW_NODE));
}

/* ---- lifetime -------------------------------------------------------------------------------- */

int metrics_new(struct metrics **out, const struct metrics_options *o, struct http_router *router,
                struct sw_err *err)
{
    static const struct http_route routes[] = {
        { "GET", "/metrics", on_metrics, HTTP_BODY_WHOLE, 0 },
        { "GET", "/metrics/targets", on_targets, HTTP_BODY_WHOLE, 0 },
    };
    SW_CLEANUP(sw_free_ptr) struct metrics *m = sw_calloc(1, sizeof(*m));

    m->o = *o;
    if (http_router_add(router, routes, SW_ARRAY_LEN(routes), m, err) < 0)
        return err->code;
    *out = sw_steal(m);
    return 0;
}

void metrics_free(struct metrics *m)
{
    if (m == NULL)
        return;
    tally_free(m->tally);
    sw_free(m);
}

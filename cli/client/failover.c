/* SPDX-License-Identifier: Apache-2.0
 * failover.c - select a manager, and notice when it stops answering.
 *
 * How it works: each candidate gets a client of its own, the probe, which asks for /info. The
 * connection of the selected probe is then moved into the caller's client, so a command logs in only
 * once as long as its first manager works. */
#include "cli/client/failover.h"

#include <string.h>

#include "cli/client/client_priv.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define CONNECT_S       3                 /* allows for one lost SYN */
#define ANSWER_MS       4000              /* for /info and /_ping, after the login */
#define SLOW_ANSWER_MS  30000             /* for the last attempt, on a slow link */
#define WRITE_ANSWER_MS 15000             /* for /_ping during a request that cannot be repeated */
#define IDLE_NS         SW_NS_PER_S       /* without an answer, until the manager is checked */
#define SEARCH_NS       (5 * SW_NS_PER_S) /* between two searches for a manager with a leader */

struct failover {
    struct failover_options o;
    int64_t answered_ns; /* monotonic; 0 after a failure, so that the manager is checked */
    int64_t searched_ns; /* when the last selection ended; 0 before the first that succeeded */
    bool lost;           /* the manager in use is silent, so it is tried last */
    bool busy;           /* a request is in progress, and its connection must stay */
};

enum state {
    STATE_READY,
    STATE_NO_LEADER,
    STATE_UNREACHABLE,
    STATE_LOCKED,
    STATE_NOT_MANAGER,
    STATE_OTHER_NODE,
    STATE_LEFT,
    STATE_OTHER_CLUSTER,
};

static const char *const state_texts[] = {
    [STATE_READY] = "is ready",
    [STATE_NO_LEADER] = "is not ready",
    [STATE_UNREACHABLE] = "cannot be reached",
    [STATE_LOCKED] = "is locked",
    [STATE_NOT_MANAGER] = "is not a working manager",
    [STATE_OTHER_NODE] = "has been replaced by another node",
    [STATE_LEFT] = "has left the cluster",
    [STATE_OTHER_CLUSTER] = "belongs to another cluster",
};

struct candidate {
    const json_t *entry; /* of the list; borrowed */
    bool is_first;
    bool timed_out;
    enum state state;
    struct client *probe;
    json_t *info;
    struct sw_err error; /* with STATE_UNREACHABLE */
};

static const json_t *managers_of(const struct client *c)
{
    return js_get(c->failover->o.list, "Managers");
}

static bool has_others(const struct client *c)
{
    return json_array_size(managers_of(c)) > 1;
}

static const char *name_of(const struct candidate *k)
{
    return js_str(k->entry, *js_str(k->entry, "Hostname") != '\0' ? "Hostname" : "Host");
}

/* ---- one candidate --------------------------------------------------------------------------- */

/* A restored copy of a cluster may have the same cluster ID, so a learned address must also lead to
 * the same node. The first host may be a floating address. */
static enum state state_of(const struct candidate *k, const char *cluster)
{
    const json_t *swarm = js_get(k->info, "Swarm");
    const char *its_cluster = js_str(swarm, "Cluster.ID");
    bool same_node = strcmp(js_str(swarm, "NodeID"), js_str(k->entry, "ID")) == 0;

    if (strcmp(js_str(swarm, "LocalNodeState"), "locked") == 0)
        return STATE_LOCKED;
    if (!js_bool(swarm, "ControlAvailable"))
        return same_node ? STATE_NOT_MANAGER : STATE_LEFT;
    if (*its_cluster == '\0') /* it is still loading its store */
        return same_node || *cluster == '\0' ? STATE_NO_LEADER : STATE_OTHER_NODE;
    if (*cluster != '\0' && strcmp(its_cluster, cluster) != 0)
        return STATE_OTHER_CLUSTER;
    if (!same_node && !k->is_first)
        return STATE_OTHER_NODE;
    return *js_str(swarm, "Error") == '\0' ? STATE_READY : STATE_NO_LEADER;
}

static void candidate_fini(struct candidate *k)
{
    client_free(sw_steal(k->probe));
    json_decref(sw_steal(k->info));
}

/* @reuse: use the login of @c. @slow: wait as long as a client without failover does. */
static void probe(struct client *c, struct candidate *k, bool reuse, bool slow)
{
    const struct client_options opt = { js_str(k->entry, "Host"), c->product, c->version, c->tls };
    const struct ssh_policy policy = { .connect_timeout_s = slow ? 0 : CONNECT_S,
                                       .known_host_only = !k->is_first };
    int64_t start_ns = sw_mono_ns();
    int r;

    candidate_fini(k);
    r = client_create(&k->probe, &opt, reuse ? &c->policy : &policy, reuse ? c->ssh : NULL,
                      &k->error);
    if (r == 0) {
        k->probe->timeout_ms = c->timeout_ms;
        k->probe->silence_ms = !has_others(c) ? 0 : slow ? SLOW_ANSWER_MS : ANSWER_MS;
        r = client_get_unversioned(k->probe, "/info", &k->info, &k->error);
    }
    k->timed_out = r < 0 && sw_mono_ns() - start_ns >= CONNECT_S * SW_NS_PER_S;
    k->state = r < 0 ? STATE_UNREACHABLE : state_of(k, js_str(c->failover->o.list, "ClusterID"));
}

static void describe(const struct candidate *k, struct sw_buf *out)
{
    sw_buf_printf(out, "%s %s", name_of(k), state_texts[k->state]);
    if (k->state == STATE_UNREACHABLE)
        sw_buf_printf(out, ": %.*s", (int)strcspn(k->error.msg, "\n"), k->error.msg);
}

int failover_check(struct client *c, size_t index, struct sw_err *err)
{
    SW_CLEANUP(candidate_fini)
    struct candidate k = { .entry = json_array_get(managers_of(c), index), .is_first = index == 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    probe(c, &k, strcmp(js_str(k.entry, "Host"), c->host) == 0, false);
    if (k.state <= STATE_NO_LEADER)
        return 0;
    describe(&k, &text);
    return sw_err_set(err, SW_E_UNAVAILABLE, "%s", sw_buf_str(&text));
}

struct client *failover_try_node(const struct client *c, const char *host, const char *id)
{
    const struct client_options opt = { host, c->product, c->version, c->tls };
    const struct ssh_policy policy = { .connect_timeout_s = CONNECT_S, .unattended = true };
    SW_CLEANUP(client_free_ptr) struct client *node = NULL;
    json_auto_t *info = NULL;
    struct sw_err ignored;

    if (client_create(&node, &opt, &policy, NULL, &ignored) < 0)
        return NULL;
    node->timeout_ms = c->timeout_ms;
    node->silence_ms = ANSWER_MS;
    if (client_get_unversioned(node, "/info", &info, &ignored) < 0 ||
        !js_is(info, "Swarm.NodeID", id) || !js_is(info, "Swarm.LocalNodeState", "active") ||
        *js_str(info, "Swarm.Error") != '\0')
        return NULL;
    node->silence_ms = 0; /* that limit was for the check */
    return sw_steal(node);
}

/* ---- selection ------------------------------------------------------------------------------- */

struct selection {
    struct client *c;
    json_t *entries; /* a copy, because the callback may change the list */
    struct candidate *all;
    size_t n;
    struct candidate *current; /* NULL if the list no longer has the host in use */
};

static void selection_init(struct selection *s, struct client *c)
{
    *s = (struct selection){ .c = c, .entries = json_deep_copy(managers_of(c)) };
    s->n = json_array_size(s->entries);
    s->all = cli_alloc(s->n * sizeof(*s->all));
    for (size_t i = 0; i < s->n; i++) {
        s->all[i] = (struct candidate){ .entry = json_array_get(s->entries, i),
                                        .is_first = i == 0,
                                        .state = STATE_UNREACHABLE };
        if (s->current == NULL && strcmp(js_str(s->all[i].entry, "Host"), c->host) == 0)
            s->current = &s->all[i];
    }
}

static void selection_fini(struct selection *s)
{
    for (size_t i = 0; i < s->n; i++)
        candidate_fini(&s->all[i]);
    sw_free(s->all);
    json_decref(s->entries);
}

static struct candidate *find_ready(struct selection *s)
{
    const struct failover *f = s->c->failover;
    struct candidate *current = s->current;
    bool is_new = f->searched_ns == 0;
    bool is_last_choice = s->n > 1;
    bool waits_long;

    if (current != NULL && !f->lost) {
        probe(s->c, current, true, false);
        if (current->state == STATE_READY || (current->state == STATE_NO_LEADER && !is_new &&
                                              sw_mono_ns() - f->searched_ns < SEARCH_NS))
            return current;
    }
    for (struct candidate *k = s->all; k < s->all + s->n; k++) {
        if (k == current)
            continue;
        probe(s->c, k, false, false);
        if (k->state == STATE_READY)
            return k;
        is_last_choice &= k->state != STATE_NO_LEADER;
    }
    if (current == NULL || !(f->lost || current->timed_out))
        return NULL;
    /* If all of them fail, the cause may be a slow link or busy machines. A new login takes longer still. */
    if (!is_new && is_last_choice && s->c->ssh != NULL && ssh_proxy_is_logged_in(s->c->ssh)) {
        probe(s->c, current, true, true);
        if (current->state != STATE_UNREACHABLE)
            return current->state == STATE_READY ? current : NULL;
    }
    /* TLS has no session to reuse, so its last attempt is a new connection. */
    waits_long = is_new || s->n == 1 || (is_last_choice && s->c->ssh == NULL);
    if (f->lost || (waits_long && s->n > 1))
        probe(s->c, current, false, waits_long);
    return current->state == STATE_READY ? current : NULL;
}

/* Without a manager that has a leader, one without is used. Failing that, the first host answers for
 * itself, as it would without failover. It may have become a manager of a new cluster only if
 * nothing is left of the old one. */
static struct candidate *find_fallback(const struct selection *s)
{
    struct candidate *first = s->all;
    bool is_gone = s->c->failover->searched_ns == 0;

    if (s->current != NULL && s->current->state == STATE_NO_LEADER)
        return s->current;
    for (struct candidate *k = s->all; k < s->all + s->n; k++) {
        if (k->state == STATE_NO_LEADER)
            return k;
        is_gone &= k == first || k->state == STATE_LEFT || k->state == STATE_OTHER_CLUSTER;
    }
    if (first->state == STATE_OTHER_CLUSTER || first->state == STATE_OTHER_NODE)
        return is_gone ? first : NULL;
    return first->state != STATE_UNREACHABLE ? first : NULL;
}

static int fail_selection(const struct selection *s, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct candidate *first = s->all;

    if (s->n == 1 && first->state == STATE_UNREACHABLE)
        return client_fail(s->c, err, first->error.code, cli_strdup(first->error.msg));
    sw_buf_puts(&text, "no manager of the context is available");
    for (size_t i = 0; i < s->n; i++) {
        sw_buf_puts(&text, "\n  ");
        describe(&s->all[i], &text);
    }
    if (first->state == STATE_OTHER_CLUSTER)
        sw_buf_puts(&text, "\nTo use that other cluster, create a new context for it.");
    return client_fail(s->c, err, SW_E_UNAVAILABLE, cli_take(&text));
}

static void announce(const struct selection *s, const struct candidate *k)
{
    (void)fflush(stdout);
    if (k->state == STATE_OTHER_CLUSTER)
        escape_printf(stderr, "WARNING: %s now belongs to a new cluster\n", name_of(k));
    else if (s->current == NULL)
        escape_printf(stderr, "WARNING: using %s\n", name_of(k));
    else if (k != s->current)
        escape_printf(stderr, "WARNING: %s %s; using %s instead\n", name_of(s->current),
                      state_texts[s->current->state], name_of(k));
}

static void swap_text(char **a, char **b)
{
    char *was = *a;

    *a = *b;
    *b = was;
}

/* @from gets the former connection of @c, and closes it when it is freed. */
static void take_connection(struct client *c, struct client *from)
{
    CURL *curl = c->curl;
    struct ssh_proxy *ssh = c->ssh;

    c->curl = from->curl;
    c->ssh = from->ssh;
    c->ssh_runs_swarm = from->ssh_runs_swarm;
    c->policy = from->policy;
    from->curl = curl;
    from->ssh = ssh;
    swap_text(&c->host, &from->host);
    swap_text(&c->base, &from->base);
    swap_text(&c->socket, &from->socket);
    swap_text(&c->server_version, &from->server_version);
    swap_text(&c->server, &from->server);
    swap_text(&c->release, &from->release);
    if (c->version == NULL)
        c->version = sw_steal(from->version);
}

int failover_connect(struct client *c, struct sw_err *err)
{
    struct failover *f = c->failover;
    SW_CLEANUP(selection_fini) struct selection s = { 0 };
    struct candidate *k;

    if (f == NULL || f->busy || (f->answered_ns != 0 && sw_mono_ns() - f->answered_ns < IDLE_NS))
        return 0;
    selection_init(&s, c);
    k = find_ready(&s);
    if (k == NULL)
        k = find_fallback(&s);
    if (k == NULL)
        return fail_selection(&s, err);
    announce(&s, k);
    if (f->searched_ns == 0 || k != s.current)
        f->o.on_selected(f->o.arg, k->probe, k->probe->host, k->info);
    take_connection(c, k->probe);
    f->lost = false;
    f->answered_ns = sw_mono_ns();
    if (f->searched_ns == 0 || k != s.current || f->answered_ns - f->searched_ns >= SEARCH_NS)
        f->searched_ns = f->answered_ns;
    return 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

void failover_note_answer(struct client *c)
{
    if (c->failover != NULL)
        c->failover->answered_ns = sw_mono_ns();
}

static bool is_read(const struct client_stream *s)
{
    return strcmp(s->method, "GET") == 0 || strcmp(s->method, "HEAD") == 0;
}

static bool answers_ping(struct client *c, unsigned silence_ms)
{
    SW_CLEANUP(client_free_ptr) struct client *other = NULL;
    struct sw_err err;

    if (client_clone(&other, c, &err) < 0)
        return true;
    other->silence_ms = silence_ms;
    return client_get_unversioned(other, "/_ping", NULL, &err) != SW_E_UNAVAILABLE;
}

/* An answer may take long, so only a failed ping on a second connection shows that the manager is
 * gone. Uploads are not watched, because the ping would wait behind their data. Neither are streams
 * that have begun: they cannot move to another manager, and should outlast a short outage. */
bool failover_is_silent(struct transfer *t)
{
    const struct client_stream *s = t->s;
    bool answers;

    if (!has_others(t->c) || s->upload_fd >= 0 || s->on_upload != NULL || t->delivered ||
        sw_mono_ns() - t->progress_ns < IDLE_NS)
        return false;
    answers = answers_ping(t->c, is_read(s) && s->on_data == NULL ? ANSWER_MS : WRITE_ANSWER_MS);
    t->progress_ns = sw_mono_ns();
    return !answers;
}

int failover_perform(struct transfer *t, bool *may_repeat, struct sw_err *err)
{
    struct client *c = t->c;
    struct failover *f = c->failover;
    long sent = 0, status = 0;
    CURLcode rc;
    int r;

    /* libcurl sends any request again if a connection that it has reused closes without an answer. */
    if (!is_read(t->s))
        curl_easy_setopt(c->curl, CURLOPT_FRESH_CONNECT, 1L);
    f->busy = true;
    rc = curl_easy_perform(c->curl);
    f->busy = false;
    r = client_outcome(t, rc, err);
    f->answered_ns = r == SW_E_UNAVAILABLE ? 0 : sw_mono_ns();
    curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &status);
    if (r != SW_E_UNAVAILABLE || rc == CURLE_OK || t->sink_failed || status >= 400)
        return r;
    f->lost = t->silent || (c->ssh != NULL && !ssh_proxy_is_logged_in(c->ssh));
    *may_repeat = has_others(c) && is_read(t->s) && !t->delivered && rc != CURLE_OPERATION_TIMEDOUT;
    curl_easy_getinfo(c->curl, CURLINFO_REQUEST_SIZE, &sent);
    if (is_read(t->s) || sent == 0)
        return r;
    return client_fail(
        c, err, r,
        cli_printf("%s; the request may have been executed, so it was not repeated", err->msg));
}

int failover_client_new(struct client **out, const struct client_options *opt,
                        const struct failover_options *failover, struct sw_err *err)
{
    const struct ssh_policy policy = { .connect_timeout_s =
                                           js_len(failover->list, "Managers") > 1 ? CONNECT_S : 0 };

    if (client_create(out, opt, &policy, NULL, err) < 0)
        return err->code;
    (*out)->failover = cli_alloc(sizeof(*(*out)->failover));
    (*out)->failover->o = *failover;
    json_incref(failover->list);
    return 0;
}

void failover_free(struct failover *f)
{
    if (f != NULL)
        json_decref(f->o.list);
    sw_free(f);
}

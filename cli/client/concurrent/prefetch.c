/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/concurrent/prefetch.h"

#include <string.h>
#include <sys/resource.h>

#include "cli/client/client_priv.h"
#include "cli/client/concurrent/streams.h"
#include "cli/client/failover.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define CHEAP_CONNECTIONS_MAX  400u /* a daemon accepts 1024 from all clients */
#define COSTLY_CONNECTIONS_MAX 8u   /* more sessions of OpenSSH would log in again */
#define COSTLY_REQUESTS_MIN    4u   /* fewer take less time than a handshake and a request */
#define TURN_MS                1000

struct prefetch {
    struct prefetch *next;
    struct client *c;
    char *method, *path, *registry_auth;
    json_t *json;
    unsigned concurrent_max;
    unsigned timeout_ms; /* of the client, when it was announced */
    bool is_sent;
    struct sw_err outcome;
    struct sw_buf body;
};

static void drop(struct prefetch **at)
{
    struct prefetch *p = *at;

    *at = p->next;
    sw_free(p->method);
    sw_free(p->path);
    sw_free(p->registry_auth);
    json_decref(p->json);
    sw_buf_fini(&p->body);
    sw_free(p);
}

void prefetch_drop_all(struct client *c)
{
    while (c->prefetches != NULL)
        drop(&c->prefetches);
}

/* Return: the link to the request, or the last link, which is NULL. */
static struct prefetch **find(struct client *c, const char *method, const char *path,
                              const json_t *json)
{
    struct prefetch **at = &c->prefetches;

    while (*at != NULL && !(strcmp((*at)->path, path) == 0 && strcmp((*at)->method, method) == 0 &&
                            ((*at)->json == json || json_equal((*at)->json, json))))
        at = &(*at)->next;
    return at;
}

void client_prefetch_request(struct client *c, const struct prefetch_request *r)
{
    struct prefetch **at = find(c, r->method, r->path, r->json);

    if (*at != NULL || c->refuses_stale)
        return;
    *at = cli_alloc(sizeof(**at));
    **at = (struct prefetch){
        .c = c,
        .method = cli_strdup(r->method),
        .path = cli_strdup(r->path),
        .registry_auth = r->registry_auth != NULL ? cli_strdup(r->registry_auth) : NULL,
        .json = json_deep_copy(r->json),
        .timeout_ms = c->timeout_ms,
        .concurrent_max = r->concurrent_max != 0 ? r->concurrent_max : CHEAP_CONNECTIONS_MAX,
    };
}

void client_prefetch(struct client *c, const char *path)
{
    client_prefetch_request(c, &(struct prefetch_request){ .method = "GET", .path = path });
}

/* ---- sending --------------------------------------------------------------------------------- */

/* Whether a new connection needs neither a handshake nor a process. */
static bool has_cheap_connections(const struct client *c)
{
    return c->socket != NULL || c->ssh_runs_swarm;
}

static size_t connections_max(const struct client *c)
{
    struct rlimit files;

    if (!has_cheap_connections(c) || getrlimit(RLIMIT_NOFILE, &files) < 0)
        return COSTLY_CONNECTIONS_MAX;
    return (size_t)SW_MIN(files.rlim_cur / 2, (rlim_t)CHEAP_CONNECTIONS_MAX);
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct prefetch *p = arg;

    (void)err;
    sw_buf_add(&p->body, data, n);
    failover_note_answer(p->c);
    return 0;
}

/* Return: the number of open requests. */
static size_t send_more(struct client *c, struct streams *streams)
{
    const size_t max = connections_max(c);
    size_t n_open = 0;

    for (const struct prefetch *p = c->prefetches; p != NULL; p = p->next)
        n_open += p->outcome.code == STREAMS_OPEN;
    for (struct prefetch *p = c->prefetches; p != NULL && n_open < max; p = p->next) {
        /* Hundreds of idle connections would keep other clients waiting. */
        const struct client_stream s = { .method = p->method,
                                         .path = p->path,
                                         .upload_fd = -1,
                                         .json = p->json,
                                         .registry_auth = p->registry_auth,
                                         .header = has_cheap_connections(c) ? "Connection" : NULL,
                                         .value = "close",
                                         .on_data = on_data,
                                         .arg = p };

        if (p->is_sent || n_open >= p->concurrent_max)
            continue;
        p->is_sent = true;
        if (client_check_release(c, p->path, &p->outcome) == 0 &&
            streams_add(streams, c, &s, &p->outcome, &p->outcome) == 0)
            n_open++;
    }
    return n_open;
}

/* With failover, client_negotiate() checks the manager after each second without data. If it then has another
 * one or a new login, the open requests are given up, as they are at its timeout.
 * Return: 0; as client_negotiate(). */
static int send_all(struct client *c, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *host = cli_strdup(c->host);
    struct ssh_proxy *login = ssh_proxy_ref(c->ssh);
    struct streams *streams = streams_new();
    const int64_t end_ms = c->timeout_ms != 0 ? sw_mono_ms() + c->timeout_ms : INT64_MAX;
    int r = 0;

    while (r == 0 && c->ssh == login && strcmp(c->host, host) == 0 && sw_mono_ms() < end_ms &&
           send_more(c, streams) > 0) {
        streams_turn(streams, TURN_MS);
        r = client_negotiate(c, err);
    }
    streams_free(streams);
    ssh_proxy_unref(login);
    /* The ordinary request can fail over, and has the whole text of an error. */
    for (struct prefetch **at = &c->prefetches; *at != NULL;) {
        const struct sw_err *outcome = &(*at)->outcome;

        if (outcome->code == STREAMS_OPEN || outcome->code == SW_E_UNAVAILABLE ||
            (outcome->code < 0 && strlen(outcome->msg) + 1 >= sizeof(outcome->msg)))
            drop(at);
        else
            at = &(*at)->next;
    }
    return r;
}

/* The release of the daemon must be known, to check it before each request. */
static bool saves_time(const struct client *c)
{
    size_t n = 0;

    for (const struct prefetch *p = c->prefetches; p != NULL; p = p->next)
        n += !p->is_sent;
    return client_has_answered(c) && n >= (has_cheap_connections(c) ? 2 : COSTLY_REQUESTS_MIN);
}

int prefetch_take(struct client *c, const struct client_stream *s, struct sw_buf *body,
                  struct sw_err *err)
{
    struct prefetch **at = find(c, s->method, s->path, s->json);
    const struct prefetch *p = *at;
    int r = 0;

    if (p == NULL || c->refuses_stale || c->timeout_ms != p->timeout_ms)
        return PREFETCH_ABSENT;
    if (!p->is_sent && (client_negotiate(c, err) < 0 || (saves_time(c) && send_all(c, err) < 0)))
        return err->code;
    at = find(c, s->method, s->path, s->json);
    p = *at;
    if (p == NULL)
        return PREFETCH_ABSENT;
    if (!p->is_sent)
        r = PREFETCH_ABSENT;
    else if (p->outcome.code < 0)
        r = client_fail(c, err, p->outcome.code, cli_strdup(p->outcome.msg));
    else if (s->on_data != NULL)
        r = s->on_data(s->arg, sw_buf_str(&p->body), p->body.len, err);
    else
        sw_buf_add(body, sw_buf_str(&p->body), p->body.len);
    sw_free(sw_steal(c->warning)); /* it is of an earlier response */
    drop(at);
    return r;
}

/* SPDX-License-Identifier: Apache-2.0
 * retry.h - registry requests with endpoint fallback, authentication and retries.
 *
 * How it works: the endpoints are tried in order, and one that is abandoned is not used again. A
 * mirror is abandoned after any failure, any other endpoint only if it has never responded. A 401
 * response is answered with credentials, using a bearer token if the challenge names a token
 * server. Transient failures (a broken connection, 429, 5xx) are retried with exponential backoff,
 * and an interrupted download resumes at its offset. Each lane belongs to one thread. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_RETRY_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_RETRY_H

#include "agent/image/registry/helper/http.h"

#define LANE_TRIES 6 /* attempts without progress */

struct lane {
    const struct endpoints *endpoints;
    struct http_client http_client;
    size_t end;                 /* index of the current endpoint */
    bool answered;              /* that endpoint has responded */
    char *pass;                 /* value of the Authorization header, or NULL */
    struct challenge challenge; /* the one that @pass was obtained for */
    int64_t renew_ns;           /* monotonic time at which the token is renewed; 0: never */
    /* a server that the registry redirects to and that wants a token of its own, or NULL */
    char *redirect_url, *redirect_pass;
    bool connected;      /* a connection to the current endpoint has been established */
    int report;          /* report pipe of the current request */
    int64_t reported_ns; /* time of the last write to it */
    /* errors[0].code of the registry's response that made the call fail; "" if there is none */
    char error_code[32];
};

struct lane_call {
    const char *method;
    const char *path; /* "/v2/library/web/manifests/1", or an absolute URL */
    const char *accept;
    const char *type;
    const char *actions; /* token scope: "pull" or "pull,push" */
    const char *repo;    /* repository for the token scope, or NULL */
    const char *also;    /* a second repository that needs pull access, or NULL */
    const char *form;
    int file;
    uint64_t file_from, file_size;
    bool ranged;              /* as http_client_call.ranged */
    struct gzip_stream *gzip; /* as http_client_call.gzip */
    uint64_t from;            /* GET: offset to start at */
    uint64_t size;            /* GET: expected total size; 0 if unknown */
    /** take() - as http_client_call.take. No byte is delivered twice, even after a retry. */
    int (*take)(void *arg, const void *data, size_t n);
    void *arg;
    struct sw_buf *text; /* if not NULL, receives the body in place of take() */
    size_t text_max;     /* a longer body fails the call with SW_E_CANCELED */
    char **refresh;      /* receives a refresh token if the server issues one; may be NULL */
    bool once;           /* do not retry transient failures; the caller handles them */
    struct http_client_call http_client; /* the last response, without its refusal */
};

/** lane_ask() - make a request, and block until it has succeeded or finally failed
 *
 * Return: 0 for a 2xx response; SW_E_NOT_FOUND, SW_E_UNAUTHORIZED or SW_E_PERMISSION with the
 * registry's message as Docker shows it ("manifest unknown: manifest unknown"); -EHOSTUNREACH if no
 * connection to the registry could be established; SW_E_UNAVAILABLE; SW_E_DEADLINE; SW_E_PROTOCOL;
 * SW_E_CANCELED. */
[[nodiscard]] int lane_ask(struct lane *l, struct lane_call *c, struct sw_err *err);
/** lane_next_page() - the URL of the page after the response to @c, borrowed from @c; "" if there is
 * none on the same server. */
const char *lane_next_page(const struct lane *l, const struct lane_call *c);
/** lane_forget() - discard the authorization, because the next request needs a wider scope. */
void lane_forget(struct lane *l);
/** lane_skip_mirrors() - use only the registry itself from now on. */
void lane_skip_mirrors(struct lane *l);
/** lane_report_alive() - send swarmd a keepalive frame if one is due.
 * Return: 0; < 0 if swarmd no longer waits for the request. */
[[nodiscard]] int lane_report_alive(struct lane *l);

/** token_get() - obtain the authorization that the 401 response to @c asks for, and store it in
 * l->pass.
 * Return: 0; SW_E_UNAUTHORIZED; an error from the token server. */
[[nodiscard]] int token_get(struct lane *l, const struct lane_call *c, struct sw_err *err);
/** token_explain() - report the refused login in @err if it may have caused the failure @r of @c.
 * Return: the error. */
[[nodiscard]] int token_explain(struct lane *l, const struct lane_call *c, int r,
                                struct sw_err *err);
/** token_renew() - replace l->pass before the request @c if it is about to expire. If that fails,
 * the old token stays, and the registry's 401 leads to token_get(). */
void token_renew(struct lane *l, const struct lane_call *c);
/** token_get_for_redirect() - like token_get(), for a 401 from a server that the registry
 * redirected @c to. The token is requested anonymously and stored in l->redirect_pass. */
[[nodiscard]] int token_get_for_redirect(struct lane *l, const struct lane_call *c,
                                         struct sw_err *err);
/** refusal_err() - turn a non-2xx response into an error with the registry's message, and set
 * l->error_code.
 * Return: < 0. */
[[nodiscard]] int refusal_err(struct lane *l, const struct http_client_call *c, struct sw_err *err);

#endif

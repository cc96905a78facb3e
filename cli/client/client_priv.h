/* SPDX-License-Identifier: Apache-2.0
 * client_priv.h - internals of the HTTP client, shared by the files that send requests. */
#ifndef SWARM_CLI_CLIENT_CLIENT_PRIV_H
#define SWARM_CLI_CLIENT_CLIENT_PRIV_H

#include <curl/curl.h>
#include <sys/types.h>

#include "cli/client/client.h"
#include "cli/client/ssh_proxy.h"

#define CLIENT_AGENT "swarm-cli"

struct client {
    CURL *curl;
    char *host;            /* as given, for messages */
    char *socket;          /* path of the unix socket, NULL for TCP */
    char *base;            /* "http://localhost" or "http://host:port" */
    struct client_tls tls; /* the paths are owned copies */
    struct ssh_proxy *ssh; /* shared with clones; NULL for other transports */
    bool ssh_runs_swarm;   /* the remote command is "swarm", not "docker" */
    unsigned timeout_ms;   /* of each request; 0: none */
    bool refuses_stale;    /* an answer that is marked as stale is an error; see poll.h */
    unsigned
        silence_ms; /* a request fails without progress for so long after the login; 0: never */
    struct ssh_policy policy;    /* its timeout also applies to TCP */
    struct failover *failover;   /* NULL if there is only @host */
    struct prefetch *prefetches; /* the announced requests, in order */
    char *product;
    char *version; /* negotiated, NULL before */
    char *server_version;
    char *server;     /* the Server header of the last response, or NULL */
    char *release;    /* likewise its header with swarmd's release */
    bool any_release; /* see client_allow_any_release() */
    char *path_stat;  /* path stat header of the last response, or NULL */
    char *warning;    /* Warning header of the last response, or NULL */
    char *message;
    char curl_error[CURL_ERROR_SIZE];
};

/* The state of one HTTP request. */
struct transfer {
    struct client *c;
    const struct client_stream *s; /* if on_data is NULL, the response is collected in @body */
    struct sw_buf body;            /* the body of an error, or the collected response */
    struct sw_err *err;
    bool sink_failed;
    bool delivered;      /* on_data has been called */
    bool silent;         /* it was aborted because the daemon does not answer */
    int64_t progress_ns; /* monotonic; when @moved last changed */
    curl_off_t moved;    /* bytes, in both directions */
    struct sw_buf sent;  /* the JSON body of the request */
    struct curl_slist *headers;
};

/** client_create() - client_new() with @policy (copied).
 * @ssh: a login to share, or NULL; the client takes its own reference. */
[[nodiscard]] int client_create(struct client **out, const struct client_options *opt,
                                const struct ssh_policy *policy, struct ssh_proxy *ssh,
                                struct sw_err *err);
/** client_get_unversioned() - GET @path without an API version, and negotiate the version from the
 * answer. @out and the result are those of client_call(). */
[[nodiscard]] int client_get_unversioned(struct client *c, const char *path, json_t **out,
                                         struct sw_err *err);
/** client_release_header() - the request header with this client's release, as "Name: value". */
const char *client_release_header(void);
/** client_check_release() - check that the daemon that has last answered is near enough to this client's
 * release for a request for @path. Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int client_check_release(const struct client *c, const char *path,
                                       struct sw_err *err);
/** client_fail() - set @err, and keep the whole @text (owned) for client_message(). Return: @code. */
[[nodiscard]] int client_fail(struct client *c, struct sw_err *err, int code, char *text);

/** client_prepare() - set up the curl handle for @s. @t and @s must outlive the transfer. */
[[nodiscard]] int client_prepare(struct client *c, struct transfer *t,
                                 const struct client_stream *s, struct sw_err *err);
/** client_outcome() - convert @rc and the HTTP status of a finished transfer into 0 or an error. */
[[nodiscard]] int client_outcome(struct transfer *t, CURLcode rc, struct sw_err *err);
void transfer_fini(struct transfer *t);

/** client_parse_host() - parse @c->host into @c->base and @c->socket or @c->ssh.
 * Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int client_parse_host(struct client *c, struct sw_err *err);
/** client_ssh_error() - describe why the SSH connection failed. Waits briefly for ssh to exit.
 * Return: release with sw_free(). */
char *client_ssh_error(struct client *c);
/** client_set_transport() - reset the curl handle and set @url and the transport options on it. */
void client_set_transport(struct client *c, const char *url);
[[nodiscard]] int client_fail_transport(struct client *c, CURLcode rc, struct sw_err *err);
/** client_fail_status() - turn an HTTP status of 400 or above into an error with Docker's
 * wording. */
[[nodiscard]] int client_fail_status(struct client *c, long status, const struct sw_buf *body,
                                     struct sw_err *err);

/* ---- prefetch.c ------------------------------------------------------------------------------ */

#define PREFETCH_ABSENT 1

/** prefetch_take() - answer @s if it was announced. The response goes to its on_data, or else to @body.
 * Return: as client_stream(); PREFETCH_ABSENT if the caller must send the request. */
[[nodiscard]] int prefetch_take(struct client *c, const struct client_stream *s,
                                struct sw_buf *body, struct sw_err *err);
void prefetch_drop_all(struct client *c);

/* ---- failover.c ------------------------------------------------------------------------------ */

/** failover_connect() - select a manager, unless one has just answered or @c has no failover.
 * Return: 0; SW_E_UNAVAILABLE; the error of the only host. */
[[nodiscard]] int failover_connect(struct client *c, struct sw_err *err);
/** failover_perform() - run the prepared transfer. @may_repeat: set if it has failed and can safely be
 * sent to another manager. Return: as client_outcome(). */
[[nodiscard]] int failover_perform(struct transfer *t, bool *may_repeat, struct sw_err *err);
/** failover_is_silent() - whether to abort @t. It may block for a ping. */
bool failover_is_silent(struct transfer *t);
/** failover_free() - also drops the reference to the manager list. NULL is legal. */
void failover_free(struct failover *f);

#endif

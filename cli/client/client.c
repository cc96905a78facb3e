/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/text.h"
#include "cli/client/api_fields.h"
#include "cli/client/client_priv.h"

#include <errno.h>
#include <grp.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/node/release.h"

#define STREAM_BUFFER_BYTES (128L << 10) /* libcurl polls once for each buffer */
#define ERROR_BODY_MAX      (1u << 20)
#define REPEATS_MAX         2 /* of a request, on other managers */

int client_create(struct client **out, const struct client_options *opt,
                  const struct ssh_policy *policy, struct ssh_proxy *ssh, struct sw_err *err)
{
    SW_CLEANUP(client_free_ptr) struct client *c = cli_alloc(sizeof(*c));

    c->ssh = ssh_proxy_ref(ssh);
    c->policy = *policy;
    c->host = cli_strdup(opt->host);
    c->product = cli_strdup(opt->product);
    c->server_version = cli_strdup("");
    c->message = cli_strdup("");
    if (opt->version != NULL && *opt->version != '\0')
        c->version = cli_strdup(opt->version[0] == 'v' ? opt->version + 1 : opt->version);
    c->tls = opt->tls;
    c->tls.ca = opt->tls.ca != NULL ? cli_strdup(opt->tls.ca) : NULL;
    c->tls.cert = opt->tls.cert != NULL ? cli_strdup(opt->tls.cert) : NULL;
    c->tls.key = opt->tls.key != NULL ? cli_strdup(opt->tls.key) : NULL;
    if (client_parse_host(c, err) < 0)
        return err->code;
    c->curl = curl_easy_init();
    if (c->curl == NULL)
        return sw_err_set(err, SW_E_INTERNAL, "cannot set up the HTTP client");
    *out = sw_steal(c);
    return 0;
}

int client_new(struct client **out, const struct client_options *opt, struct sw_err *err)
{
    return client_create(out, opt, &(struct ssh_policy){ 0 }, NULL, err);
}

int client_clone(struct client **out, struct client *c, struct sw_err *err)
{
    if (failover_connect(c, err) < 0 ||
        client_create(out, &(struct client_options){ c->host, c->product, c->version, c->tls },
                      &c->policy, c->ssh, err) < 0)
        return err->code;
    (*out)->any_release = c->any_release;
    return 0;
}

void client_free(struct client *c)
{
    if (c == NULL)
        return;
    if (c->curl != NULL)
        curl_easy_cleanup(c->curl);
    sw_free(c->host);
    sw_free(c->socket);
    sw_free(c->base);
    ssh_proxy_unref(c->ssh);
    failover_free(c->failover);
    prefetch_drop_all(c);
    sw_free((char *)(uintptr_t)c->tls.ca);
    sw_free((char *)(uintptr_t)c->tls.cert);
    sw_free((char *)(uintptr_t)c->tls.key);
    sw_free(c->product);
    sw_free(c->version);
    sw_free(c->server_version);
    sw_free(c->server);
    sw_free(c->release);
    sw_free(c->path_stat);
    sw_free(c->warning);
    sw_free(c->message);
    sw_free(c);
}

void client_set_timeout(struct client *c, unsigned timeout_ms)
{
    c->timeout_ms = timeout_ms;
}

const char *client_api_version(const struct client *c)
{
    return c->version != NULL ? c->version : CLIENT_API_VERSION;
}

bool client_is_remote(const struct client *c)
{
    return c->socket == NULL;
}

bool client_has_answered(const struct client *c)
{
    return c->server_version[0] != '\0';
}

bool client_may_be_dockerd(const struct client *c)
{
    return !client_has_answered(c) ||
           (c->release == NULL && c->server != NULL && text_prefix(c->server, "Docker/"));
}

bool client_daemon_is_older(const struct client *c)
{
    return c->release != nullptr && sw_uint_or(c->release, SW_RELEASE) < SW_RELEASE;
}

void client_allow_any_release(struct client *c)
{
    c->any_release = true;
}

const char *client_release_header(void)
{
    static char text[sizeof(SW_RELEASE_HEADER) + 12];

    if (text[0] == '\0')
        (void)snprintf(text, sizeof(text), SW_RELEASE_HEADER ": %u", SW_RELEASE);
    return text;
}

int client_check_release(const struct client *c, const char *path, struct sw_err *err)
{
    const char *version =
        c->server != NULL && text_prefix(c->server, "Docker/") ? c->server + strlen("Docker/") : "";

    if (c->any_release || strcmp(path, "/version") == 0 || strcmp(path, "/info") == 0)
        return 0;
    if (c->release != NULL)
        return sw_release_check_client(SW_RELEASE, (uint32_t)sw_uint_or(c->release, SW_RELEASE),
                                       err);
    /* A swarmd before 2.0 has only its version, which no dockerd has had in this form. */
    if ((strstr(version, "+git") != NULL || text_prefix(version, "0.1.0 ")) &&
        sw_release_of_version(version) < SW_RELEASE)
        return sw_release_check_client(SW_RELEASE, sw_release_of_version(version), err);
    return 0;
}

const char *client_message(const struct client *c)
{
    return c->message;
}

int client_fail(struct client *c, struct sw_err *err, int code, char *text)
{
    sw_free(c->message);
    c->message = text;
    return sw_err_set(err, code, "%s", text);
}

/* Returns the text that follows "run the command as root": a hint about the group that may use the
 * socket, or "" if there is none. Release with sw_free(). */
static char *socket_group_hint(const char *path)
{
    struct stat st;
    const struct group *g = NULL;

    if (stat(path, &st) == 0 && st.st_gid != 0 && (st.st_mode & S_IWGRP) != 0)
        g = getgrgid(st.st_gid);
    if (g == NULL)
        return cli_strdup("");
    return cli_printf(", or as a member of the group %s ('sudo usermod -aG %s $USER', then log in "
                      "again)",
                      g->gr_name, g->gr_name);
}

int client_fail_transport(struct client *c, CURLcode rc, struct sw_err *err)
{
    long os_errno = 0;
    const char *why = c->curl_error[0] != '\0' ? c->curl_error : curl_easy_strerror(rc);

    curl_easy_getinfo(c->curl, CURLINFO_OS_ERRNO, &os_errno);
    if (c->socket != NULL && access(c->socket, F_OK) == 0 && access(c->socket, W_OK) < 0 &&
        errno == EACCES) {
        SW_CLEANUP(sw_free_ptr) char *members = socket_group_hint(c->socket);

        return client_fail(
            c, err, SW_E_PERMISSION,
            cli_printf("permission denied while trying to connect to the daemon socket at %s: "
                       "run the command as root%s",
                       c->host, members));
    }
    if (c->ssh != NULL && rc != CURLE_OPERATION_TIMEDOUT)
        return client_fail(c, err, SW_E_UNAVAILABLE, client_ssh_error(c));
    if (rc != CURLE_COULDNT_CONNECT && rc != CURLE_COULDNT_RESOLVE_HOST)
        return client_fail(c, err, SW_E_UNAVAILABLE,
                           cli_printf("error during connect to %s: %s", c->host, why));
    if (strcmp(c->product, "docker") == 0)
        return client_fail(
            c, err, SW_E_UNAVAILABLE,
            cli_printf("Cannot connect to the Docker daemon at %s. Is the docker daemon running?",
                       c->host));
    return client_fail(
        c, err, SW_E_UNAVAILABLE,
        cli_printf("Cannot connect to the swarm daemon at %s. Is swarmd running?\n"
                   "Start it with 'systemctl start swarmd', or name another daemon with "
                   "--host or SWARM_HOST.\nTo create a cluster on another machine, run "
                   "'swarm init USER@HOST'.",
                   c->host));
}

static int code_of_status(long status)
{
    switch (status) {
    case 400:
        return SW_E_INVALID;
    case 401:
        return SW_E_UNAUTHORIZED;
    case 403:
        return SW_E_FORBIDDEN;
    case 404:
        return SW_E_NOT_FOUND;
    case 409:
        return SW_E_CONFLICT;
    case 501:
        return SW_E_UNSUPPORTED;
    case 503:
        return SW_E_UNAVAILABLE;
    default:
        return SW_E_INTERNAL;
    }
}

int client_fail_status(struct client *c, long status, const struct sw_buf *body, struct sw_err *err)
{
    json_auto_t *j = json_loadb(sw_buf_str(body), body->len, 0, NULL);
    const char *message = js_str(j, "message");

    size_t len = strlen(message);

    while (len > 0 && strchr(" \t\r\n", message[len - 1]) != NULL)
        len--;
    if (len > 0)
        return client_fail(c, err, code_of_status(status),
                           cli_printf("Error response from daemon: %.*s", (int)len, message));
    if (body->len > 0)
        return client_fail(
            c, err, code_of_status(status),
            cli_printf("Error response from daemon: %.*s", (int)body->len, body->data));
    return client_fail(
        c, err, code_of_status(status),
        cli_printf(
            "request returned %ld and no message, check if the daemon supports API version %s",
            status, client_api_version(c)));
}

static size_t on_write(char *data, size_t size, size_t n, void *arg)
{
    struct transfer *t = arg;
    long status = 0;

    n *= size;
    curl_easy_getinfo(t->c->curl, CURLINFO_RESPONSE_CODE, &status);
    if (t->s->on_data == NULL || status >= 400) {
        if (status < 400 || t->body.len < ERROR_BODY_MAX)
            sw_buf_add(&t->body, data, n);
        return n;
    }
    t->delivered = true;
    if (t->s->on_data(t->s->arg, data, n, t->err) < 0) {
        t->sink_failed = true;
        return 0;
    }
    return n;
}

static size_t on_read(char *out, size_t size, size_t n, void *arg)
{
    const struct client_stream *s = arg;
    ssize_t r;

    do
        r = s->on_upload != NULL ? s->on_upload(s->arg, out, size * n)
                                 : read(s->upload_fd, out, size * n);
    while (r < 0 && errno == EINTR);
    return r < 0 ? CURL_READFUNC_ABORT : (size_t)r;
}

static size_t on_header(char *line, size_t size, size_t n, void *arg)
{
    struct client *c = arg;
    const struct {
        const char *name;
        char **value;
    } known[] = { { "Api-Version:", &c->server_version },
                  { "X-Docker-Container-Path-Stat:", &c->path_stat },
                  { "Warning:", &c->warning },
                  { "Server:", &c->server },
                  { SW_RELEASE_HEADER ":", &c->release } };

    n *= size;
    if (n > 5 && strncmp(line, "HTTP/", 5) == 0) { /* the daemon may have been replaced */
        sw_free(sw_steal(c->server));
        sw_free(sw_steal(c->release));
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        size_t from = strlen(known[i].name);

        if (n <= from || strncasecmp(line, known[i].name, from) != 0)
            continue;
        while (from < n && line[from] == ' ')
            from++;
        sw_free(*known[i].value);
        *known[i].value = cli_strndup(line + from, strcspn(line + from, "\r\n"));
    }
    return n;
}

/* libcurl calls this about once a second while it waits. */
static int on_progress(void *arg, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                       curl_off_t sent)
{
    struct transfer *t = arg;
    const struct client *c = t->c;

    (void)to_receive;
    (void)to_send;
    /* ssh has its own timeout for connecting, and may be asking for a password. */
    if (received + sent != t->moved || (c->ssh != NULL && !ssh_proxy_is_logged_in(c->ssh)))
        t->progress_ns = sw_mono_ns();
    t->moved = received + sent;
    if (!t->silent)
        t->silent = c->failover != NULL
                        ? failover_is_silent(t)
                        : sw_mono_ns() - t->progress_ns >= c->silence_ms * SW_NS_PER_MS;
    return t->silent;
}

json_t *client_path_stat(const struct client *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (c->path_stat == NULL || !base64_decode(c->path_stat, &text))
        return NULL;
    return json_loadb(sw_buf_str(&text), text.len, 0, NULL);
}

static void set_common(struct client *c, struct transfer *t, const char *url)
{
    client_set_transport(c, url);
    curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_write);
    curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(c->curl, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(c->curl, CURLOPT_HEADERDATA, c);
    curl_easy_setopt(c->curl, CURLOPT_USERAGENT, CLIENT_AGENT);
    if (c->failover == NULL && c->silence_ms == 0)
        return;
    t->progress_ns = sw_mono_ns();
    curl_easy_setopt(c->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(c->curl, CURLOPT_XFERINFODATA, t);
    curl_easy_setopt(c->curl, CURLOPT_NOPROGRESS, 0L);
}

static void set_header(struct transfer *t, const char *name, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *h = cli_printf("%s: %s", name, value);

    t->headers = curl_slist_append(t->headers, h);
}

static void set_body(struct transfer *t)
{
    const struct client_stream *s = t->s;
    CURL *curl = t->c->curl;

    t->headers = curl_slist_append(t->headers, "Expect:");
    t->headers = curl_slist_append(t->headers, client_release_header());
    if (s->registry_auth != NULL)
        set_header(t, "X-Registry-Auth", s->registry_auth);
    if (s->header != NULL)
        set_header(t, s->header, s->value);
    if (s->registry_config != NULL)
        set_header(t, "X-Registry-Config", s->registry_config);
    if ((s->upload_fd >= 0 || s->on_upload != NULL) && s->json == NULL) {
        set_header(t, "Content-Type", s->content_type);
        set_header(t, "Transfer-Encoding", "chunked");
        curl_easy_setopt(curl, CURLOPT_POST, 1L);
        curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_read);
        curl_easy_setopt(curl, CURLOPT_READDATA, s);
        curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, STREAM_BUFFER_BYTES);
    } else if (s->json != NULL) {
        gojson_compact(&t->sent, s->json, false);
        set_header(t, "Content-Type", "application/json");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, sw_buf_str(&t->sent));
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)t->sent.len);
    } else if (strcmp(s->method, "POST") == 0) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, "");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, 0L);
        t->headers = curl_slist_append(t->headers, "Content-Type:");
    }
    if (s->on_data != NULL)
        curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, STREAM_BUFFER_BYTES);
    if (strcmp(s->method, "HEAD") == 0)
        curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    else
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, s->method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, t->headers);
}

static void prepare(struct client *c, struct transfer *t, const struct client_stream *s,
                    const char *prefix, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = cli_printf("%s%s%s", c->base, prefix, s->path);

    sw_free(c->path_stat);
    c->path_stat = NULL;
    sw_free(sw_steal(c->warning));
    t->c = c;
    t->s = s;
    t->err = err;
    set_common(c, t, url);
    set_body(t);
}

void transfer_fini(struct transfer *t)
{
    curl_slist_free_all(t->headers);
    sw_buf_fini(&t->body);
    sw_buf_fini(&t->sent);
    t->headers = NULL;
}

int client_outcome(struct transfer *t, CURLcode rc, struct sw_err *err)
{
    long status = 0;

    if (t->sink_failed)
        return err->code;
    if (t->silent && rc != CURLE_OK)
        return client_fail(t->c, err, SW_E_UNAVAILABLE,
                           cli_printf("the daemon at %s does not answer", t->c->host));
    curl_easy_getinfo(t->c->curl, CURLINFO_RESPONSE_CODE, &status);
    if (rc != CURLE_OK && status < 400)
        return client_fail_transport(t->c, rc, err);
    /* 110 is "Response is Stale" (RFC 7234, section 5.5.1). */
    if (t->c->refuses_stale && t->c->warning != NULL && strncmp(t->c->warning, "110 ", 4) == 0)
        return client_fail(t->c, err, SW_E_UNAVAILABLE, cli_strdup("the manager has no leader"));
    return status >= 400 ? client_fail_status(t->c, status, &t->body, err) : 0;
}

static void choose_version(struct client *c)
{
    const char *theirs = c->server_version[0] != '\0' ? c->server_version : "1.24";

    c->version =
        cli_strdup(api_version_less(theirs, CLIENT_API_VERSION) ? theirs : CLIENT_API_VERSION);
}

static int parse_answer(struct transfer *t, json_t **out, struct sw_err *err)
{
    json_error_t at;
    json_t *j = t->body.len == 0
                    ? json_null()
                    : json_loadb(sw_buf_str(&t->body), t->body.len, JSON_DECODE_ANY, &at);

    if (j == NULL)
        return client_fail(t->c, err, SW_E_PROTOCOL,
                           cli_printf("the daemon's answer is not JSON: %s", at.text));
    *out = j;
    return 0;
}

int client_get_unversioned(struct client *c, const char *path, json_t **out, struct sw_err *err)
{
    const struct client_stream s = { .method = "GET", .path = path, .upload_fd = -1 };
    SW_CLEANUP(transfer_fini) struct transfer t = { 0 };

    prepare(c, &t, &s, "", err);
    if (client_outcome(&t, curl_easy_perform(c->curl), err) < 0)
        return err->code;
    if (c->version == NULL && client_has_answered(c))
        choose_version(c);
    return out != NULL ? parse_answer(&t, out, err) : 0;
}

int client_negotiate(struct client *c, struct sw_err *err)
{
    struct client_stream ping = { .method = "HEAD", .path = "/_ping", .upload_fd = -1 };
    struct transfer t = { 0 };
    int r;

    if (failover_connect(c, err) < 0)
        return err->code;
    if (c->version != NULL)
        return 0;
    prepare(c, &t, &ping, "", err);
    r = client_outcome(&t, curl_easy_perform(c->curl), err);
    transfer_fini(&t);
    if (r < 0 && r != SW_E_UNAVAILABLE) { /* a response to HEAD has no error message */
        ping.method = "GET";
        prepare(c, &t, &ping, "", err);
        r = client_outcome(&t, curl_easy_perform(c->curl), err);
        transfer_fini(&t);
    }
    if (r < 0 && c->server_version[0] == '\0')
        return r;
    choose_version(c);
    return 0;
}

int client_prepare(struct client *c, struct transfer *t, const struct client_stream *s,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;

    t->c = c;
    if (client_negotiate(c, err) < 0 || client_check_release(c, s->path, err) < 0)
        return err->code;
    prefix = cli_printf("/v%s", s->version != NULL ? s->version : c->version);
    prepare(c, t, s, prefix, err);
    return 0;
}

/* An older daemon would ignore the fields that it does not know. */
static int check_fields(struct client *c, const char *path, const json_t *body, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv warnings = { 0 };

    if (client_negotiate(c, err) < 0 ||
        api_fields_check(c->version, path, body, &warnings, err) < 0)
        return err->code;
    /* Docker's client prints no warnings here, so neither do we when called as "docker". */
    for (size_t i = 0; i < warnings.n && strcmp(c->product, "docker") != 0; i++)
        fprintf(stderr, "WARNING: %s\n", warnings.v[i]);
    return 0;
}

static int request(struct client *c, struct transfer *t, const struct client_stream *s,
                   struct sw_err *err)
{
    int r = prefetch_take(c, s, &t->body, err);

    t->c = c;
    if (r != PREFETCH_ABSENT)
        return r;
    if (s->json != NULL && check_fields(c, s->path, s->json, err) < 0)
        return err->code;
    for (unsigned repeats = 0;; repeats++) {
        bool may_repeat = false;

        if (client_prepare(c, t, s, err) < 0)
            return err->code;
        if (c->failover == NULL)
            return client_outcome(t, curl_easy_perform(c->curl), err);
        r = failover_perform(t, &may_repeat, err);
        if (!may_repeat || repeats == REPEATS_MAX)
            return r;
        transfer_fini(t);
        *t = (struct transfer){ 0 };
    }
}

/* For answers without a body. 299 is "Miscellaneous Persistent Warning" (RFC 7234, section 5.5.7). */
static void print_warning(const struct client *c)
{
    const char *text =
        c->warning != NULL && strncmp(c->warning, "299 ", 4) == 0 ? strchr(c->warning, '"') : NULL;

    if (text != NULL)
        escape_printf(stderr, "WARNING: %.*s\n", (int)strcspn(text + 1, "\""), text + 1);
}

int client_call(struct client *c, const char *method, const char *path, const json_t *body,
                json_t **out, struct sw_err *err)
{
    struct client_stream s = { .method = method, .path = path, .upload_fd = -1, .json = body };
    struct transfer t = { 0 };
    int r;

    r = request(c, &t, &s, err);
    if (r == 0)
        print_warning(c);
    if (r == 0 && out != NULL)
        r = parse_answer(&t, out, err);
    transfer_fini(&t);
    return r;
}

int client_raw(struct client *c, const char *path, struct sw_buf *out, struct sw_err *err)
{
    struct client_stream s = { .method = "GET", .path = path, .upload_fd = -1 };
    struct transfer t = { 0 };
    int r = request(c, &t, &s, err);

    if (r == 0)
        sw_buf_add(out, t.body.data, t.body.len);
    transfer_fini(&t);
    return r;
}

int client_stream(struct client *c, const struct client_stream *s, struct sw_err *err)
{
    struct transfer t = { .s = s };
    int r = request(c, &t, s, err);

    transfer_fini(&t);
    return r;
}

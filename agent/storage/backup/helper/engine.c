/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/engine.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "common/base/buf.h"
#include "common/base/time.h"
#include "common/crypto/backup.h"
#include "common/json/member.h"

#define IDLE_S             120
#define RELEASE_NS         (2 * SW_NS_PER_S)
#define TOTAL_S            (48 * 3600L) /* also ends the response of a node that keeps sending */
#define BUFFER_BYTES       (512 * 1024L)
#define RESPONSE_MAX_BYTES ((size_t)32 << 20)

struct transfer {
    struct operation *op;
    const struct engine_request *req;
    CURL *curl;
    struct curl_slist *headers;
    struct sw_buf response;
    int64_t active_ns;     /* when a callback last returned; the time within one does not count */
    struct sw_err failure; /* of a callback */
    bool failed;
};

static void transfer_fini(struct transfer *t)
{
    curl_easy_cleanup(t->curl);
    curl_slist_free_all(t->headers);
    sw_buf_fini(&t->response);
}

static long status_of(const struct transfer *t)
{
    long status = 0;

    (void)curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static int collect(struct transfer *t, const char *data, size_t len)
{
    sw_buf_add(&t->response, data, len);
    if (sw_buf_failed(&t->response) || t->response.len > RESPONSE_MAX_BYTES)
        return sw_err_set(&t->failure, -EFBIG, "the response is too large");
    return 0;
}

static size_t on_write(char *data, size_t size, size_t n, void *arg)
{
    struct transfer *t = arg;

    if (t->req->write != NULL && status_of(t) == 200)
        t->failed = t->req->write(t->req->arg, data, size * n, &t->failure) < 0;
    else
        t->failed = collect(t, data, size * n) < 0;
    t->active_ns = sw_mono_ns();
    return t->failed ? 0 : size * n;
}

static size_t on_read(char *data, size_t size, size_t n, void *arg)
{
    struct transfer *t = arg;
    ssize_t len = t->req->read(t->req->arg, data, size * n, &t->failure);

    t->failed = len < 0;
    t->active_ns = sw_mono_ns();
    return t->failed ? CURL_READFUNC_ABORT : (size_t)len;
}

/* A DELETE releases something on a node, so it gets a moment even if the operation was canceled. */
static bool may_cancel(const struct transfer *t)
{
    return strcmp(t->req->method, "DELETE") != 0 || sw_mono_ns() - t->active_ns > RELEASE_NS;
}

static int on_tick(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                   curl_off_t up)
{
    struct transfer *t = arg;
    int idle_s = t->req->idle_s != 0 ? t->req->idle_s : IDLE_S;

    (void)down_total;
    (void)down;
    (void)up_total;
    (void)up;
    if (!t->failed && sw_mono_ns() - t->active_ns > idle_s * SW_NS_PER_S)
        t->failed = sw_err_set(&t->failure, SW_E_DEADLINE, "no response for %d s", idle_s) < 0;
    if (!t->failed && may_cancel(t))
        t->failed = operation_tick(t->op, &t->failure) < 0;
    return t->failed;
}

static void add_header(struct transfer *t, const char *name, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *line = sw_asprintf("%s:%s", name, value);

    t->headers = sw_allocated(curl_slist_append(t->headers, line));
}

static void set_body(struct transfer *t)
{
    if (t->req->read != NULL) {
        add_header(t, "Content-Type", "application/x-tar");
        (void)curl_easy_setopt(t->curl, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(t->curl, CURLOPT_UPLOAD_BUFFERSIZE, BUFFER_BYTES);
        (void)curl_easy_setopt(t->curl, CURLOPT_READFUNCTION, on_read);
        (void)curl_easy_setopt(t->curl, CURLOPT_READDATA, t);
    } else if (t->req->body != NULL) {
        char *text = sw_allocated(json_dumps(t->req->body, JSON_COMPACT));

        add_header(t, "Content-Type", "application/json");
        (void)curl_easy_setopt(t->curl, CURLOPT_COPYPOSTFIELDS, text);
        sw_free(text);
    }
}

static CURLcode perform(struct transfer *t)
{
    SW_CLEANUP(sw_free_ptr) char *url = sw_asprintf("http://localhost%s", t->req->path);
    CURLcode code = curl_easy_setopt(t->curl, CURLOPT_UNIX_SOCKET_PATH, t->op->api_socket);
    char key[SW_UNLOCK_KEY_CHARS + 1];

    if (t->req->with_state_key) {
        operation_state_key(t->op, key);
        add_header(t, SW_BACKUP_KEY_HEADER, key);
    }
    add_header(t, "Expect", "");
    set_body(t);
    (void)curl_easy_setopt(t->curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(t->curl, CURLOPT_PATH_AS_IS, 1L);
    (void)curl_easy_setopt(t->curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(t->curl, CURLOPT_CUSTOMREQUEST, t->req->method);
    (void)curl_easy_setopt(t->curl, CURLOPT_USERAGENT, "swarm-snapshot");
    (void)curl_easy_setopt(t->curl, CURLOPT_HTTPHEADER, t->headers);
    (void)curl_easy_setopt(t->curl, CURLOPT_TIMEOUT, TOTAL_S);
    (void)curl_easy_setopt(t->curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(t->curl, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
    (void)curl_easy_setopt(t->curl, CURLOPT_WRITEFUNCTION, on_write);
    (void)curl_easy_setopt(t->curl, CURLOPT_WRITEDATA, t);
    (void)curl_easy_setopt(t->curl, CURLOPT_XFERINFOFUNCTION, on_tick);
    (void)curl_easy_setopt(t->curl, CURLOPT_XFERINFODATA, t);
    (void)curl_easy_setopt(t->curl, CURLOPT_NOPROGRESS, 0L);
    return code != CURLE_OK ? code : curl_easy_perform(t->curl);
}

static json_t *decode(const struct sw_buf *response)
{
    const char *text = sw_buf_str(response);
    const char *last_line = response->len > 0 ? memrchr(text, '\n', response->len - 1) : NULL;
    json_t *whole = json_loads(text, JSON_DECODE_ANY, NULL);

    return whole != NULL || last_line == NULL ? whole : json_loads(last_line, 0, NULL);
}

static int code_of(long status)
{
    switch (status) {
    case 400:
        return SW_E_INVALID;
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

int engine_send(struct operation *op, const struct engine_request *req, json_t **out,
                struct sw_err *err)
{
    SW_CLEANUP(transfer_fini)
    struct transfer t = {
        .op = op, .req = req, .curl = sw_allocated(curl_easy_init()), .active_ns = sw_mono_ns()
    };
    CURLcode code = perform(&t);
    json_auto_t *response = decode(&t.response);
    long status = status_of(&t);

    if (t.failed)
        return sw_err_set(err, t.failure.code, "%s", t.failure.msg);
    if (status >= 300 && *sw_json_text(response, "message") != '\0')
        return sw_err_set(err, code_of(status), "%s", sw_json_text(response, "message"));
    if (status >= 300)
        return sw_err_set(err, code_of(status), "the daemon responded with status %ld", status);
    if (code == CURLE_PARTIAL_FILE)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the transfer from the node was interrupted");
    if (code != CURLE_OK)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the transfer was interrupted: %s",
                          curl_easy_strerror(code));
    if (out != NULL)
        *out = json_incref(response);
    return 0;
}

int engine_call(struct operation *op, const char *method, const char *path, const json_t *body,
                json_t **out, struct sw_err *err)
{
    return engine_send(op, &(struct engine_request){ .method = method, .path = path, .body = body },
                       out, err);
}

char *engine_escape(const char *s)
{
    char *escaped = sw_allocated(curl_easy_escape(NULL, s, 0));
    char *copy = sw_strdup(escaped);

    curl_free(escaped);
    return copy;
}

/* SPDX-License-Identifier: Apache-2.0
 * JSON in and out, with the leniency docker's clients rely on. */
#include <stdint.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/json_limit.h"
#include "common/http/docker.h"
#include "common/http/request.h"

void http_reply_json(struct http_request *req, int status, json_t *value)
{
    struct sw_buf b = SW_BUF_INIT;
    size_t len;

    http_json_append(&b, value);
    sw_buf_putc(&b, '\n');
    if (sw_buf_failed(&b)) {
        sw_buf_fini(&b);
        http_abort(req);
        return;
    }
    len = b.len;
    http_reply_owned(req, status, "application/json", sw_buf_steal(&b), len);
}

size_t http_stream_json(struct http_request *req, json_t *value)
{
    struct sw_buf b = SW_BUF_INIT;
    size_t waiting = 0;

    if (json_object_get(value, "errorDetail") != NULL)
        req->stream_error = true;
    http_json_append(&b, value);
    sw_buf_puts(&b, "\r\n");
    if (sw_buf_failed(&b))
        req->incomplete = true; /* without its error message, a failed pull would look successful */
    else
        waiting = http_stream_write(req, b.data, b.len);
    sw_buf_fini(&b);
    return waiting;
}

int http_body_json(const struct http_request *req, bool may_be_empty, json_t **out,
                   struct sw_err *err)
{
    size_t len;
    const char *body = http_body(req, &len);
    json_error_t je;
    json_t *v;

    if (len == 0 && may_be_empty) {
        *out = NULL;
        return 0;
    }
    if (sw_json_check_size(body, len, "the request", err) < 0)
        return err->code;
    v = json_loadb(body, len, JSON_DECODE_ANY, &je);
    if (v == NULL && json_error_code(&je) == json_error_out_of_memory)
        return sw_err_set(err, SW_E_INTERNAL, "out of memory");
    if (v == NULL && (json_error_code(&je) == json_error_premature_end_of_input || len == 0))
        return sw_err_set(err, SW_E_INVALID, len == 0 ? "EOF" : "unexpected EOF");
    if (v == NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid JSON at line %d column %d: %s", je.line,
                          je.column, je.text);
    if (!json_is_object(v)) {
        json_decref(v);
        return sw_err_set(err, SW_E_INVALID, "invalid JSON: an object is expected");
    }
    *out = v;
    return 0;
}

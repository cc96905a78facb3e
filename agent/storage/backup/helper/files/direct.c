/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/direct.h"

#include <string.h>

#include "agent/storage/backup/helper/engine.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/json/member.h"
#include "common/rules/service/backup.h"

#define LINE_MAX_BYTES ((size_t)2 << 20)

struct call {
    struct operation *op;
    struct sw_buf pending; /* an incomplete line */
    json_t *last;          /* the line with the result or the error */
};

/* Another node may have a different directory at the same path. */
bool direct_is_possible(const struct operation *op, const json_t *node, const char *self)
{
    const json_t *spec = json_object_get(node, "Spec");

    if (backup_key_backend(op->key) == BACKUP_DIRECTORY &&
        strcmp(sw_json_text(node, "ID"), self) != 0)
        return false;
    return sw_backup_is_direct(
        sw_json_text(json_object_get(spec, "Labels"), SW_LABEL_BACKUP_DIRECT),
        strcmp(sw_json_text(spec, "Role"), "manager") == 0);
}

static void call_fini(struct call *c)
{
    sw_buf_fini(&c->pending);
    json_decref(c->last);
}

static void take_line(struct call *c, json_t *object)
{
    const struct backup_line line = backup_line_read(object);

    if (line.result != NULL || line.error != NULL) {
        json_decref(c->last);
        c->last = json_incref(object);
    } else if (line.has_progress) {
        operation_progress(c->op, line.id, line.status, line.current, line.total);
    }
}

static int on_data(void *arg, const void *data, size_t len, struct sw_err *err)
{
    struct call *c = arg;
    const char *end;

    sw_buf_add(&c->pending, data, len);
    if (sw_buf_failed(&c->pending) || c->pending.len > LINE_MAX_BYTES)
        return sw_err_set(err, SW_E_PROTOCOL, "the node's response is too large");
    while ((end = memchr(sw_buf_str(&c->pending), '\n', c->pending.len)) != NULL) {
        const size_t n = (size_t)(end - sw_buf_str(&c->pending)) + 1;
        json_auto_t *line = json_loadb(sw_buf_str(&c->pending), n, 0, NULL);

        take_line(c, line);
        sw_buf_consume(&c->pending, n);
    }
    return 0;
}

int direct_send(struct operation *op, struct engine_request req, json_t **result,
                struct sw_err *err)
{
    SW_CLEANUP(call_fini) struct call c = { .op = op };
    struct backup_line last;

    req.write = on_data;
    req.arg = &c;
    if (engine_send(op, &req, NULL, err) < 0)
        return err->code;
    if (c.last == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the response of the node ended without a result");
    last = backup_line_read(c.last);
    if (last.error == NULL) {
        if (result != NULL)
            *result = json_incref(last.result);
        return 0;
    }
    /* Callers take SW_E_CANCELED for the end of this operation. */
    return sw_err_set(err,
                      last.code != 0 && last.code != SW_E_CANCELED ? last.code : SW_E_UNAVAILABLE,
                      "%s", last.error);
}

int direct_call(struct operation *op, const char *path, Swarm__V1__BackupRequest *request,
                json_t **result, struct sw_err *err)
{
    json_auto_t *body = NULL;

    request->timeout_ns = op->timeout_ns;
    body = backup_request_json(request, (json_t *)(uintptr_t)op->key);
    return direct_send(op, (struct engine_request){ .method = "POST", .path = path, .body = body },
                       result, err);
}

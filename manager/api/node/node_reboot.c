/* SPDX-License-Identifier: Apache-2.0
 * node_reboot.c - the record of a planned reboot (manager/view/node/reboot.h) in the API. No request
 * reboots a machine; the client does that over SSH. */

#include <string.h>

#include "common/base/time.h"
#include "common/http/object_name.h"
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/view/node/reboot.h"
#include "proto/pb.h"

#define TIMEOUT_MAX_NS (86400 * SW_NS_PER_S)

/* @out: returned, release with pb_free() */
static int read_plan(struct http_request *req, Swarm__V1__NodeReboot **out, struct sw_err *err)
{
    json_auto_t *body = NULL;
    int64_t timeout_ns;

    if (http_body_json(req, false, &body, err) < 0 ||
        docker_json_check(body, "BootID", JSON_STRING, "BootID", err) < 0)
        return err->code;
    timeout_ns = sw_json_int(body, "Timeout");
    if (timeout_ns <= 0 || timeout_ns > TIMEOUT_MAX_NS)
        return sw_err_set(err, SW_E_INVALID, "Timeout must be from 1 ns to 24 hours");
    if (json_object_get(body, "Stop") != NULL && !json_is_boolean(json_object_get(body, "Stop")))
        return sw_err_set(err, SW_E_INVALID, "Stop must be true or false");
    *out = pb_new(&swarm__v1__node_reboot__descriptor);
    pb_set_string(&(*out)->boot_id, sw_json_text(body, "BootID"));
    if (json_is_true(json_object_get(body, "Stop")))
        (*out)->stage = REBOOT_STAGE(STOPPING);
    (*out)->since_ns = (uint64_t)sw_now_ns();
    (*out)->until_ns = (*out)->since_ns + (uint64_t)timeout_ns;
    return 0;
}

static void change(struct api *a, struct http_request *req, bool plans)
{
    Swarm__V1__NodeReboot *plan = NULL;
    struct view_object *o;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (api_find_node(a->view, http_arg(req, "id"), false, &o, &err) < 0 ||
        (plans && read_plan(req, &plan, &err) < 0)) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, api_node_name(view_as_node(o)));
    w = api_write_new(a, req, api_ok_no_content);
    if (control_node_reboot(a->control, o->id, plan, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

void api_on_node_reboot_plan(struct http_request *req, void *arg)
{
    change(arg, req, true);
}

void api_on_node_reboot_end(struct http_request *req, void *arg)
{
    change(arg, req, false);
}

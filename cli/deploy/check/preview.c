/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/check/preview.h"

#include "cli/deploy/submit/subpaths.h"

static int send_dry_run(const struct deploy_command *c, const json_t *body, json_t **response,
                        struct sw_err *err)
{
    json_decref(sw_steal(*response));
    return cmd_call(c->cli, "POST /stacks/{}/deploy?dry-run=1", c->stack, body, response, err);
}

int preview_read(const struct deploy_request *r, struct deploy_preview *out, struct sw_err *err)
{
    const struct deploy_command *c = r->plan->command;
    SW_CLEANUP(request_body_fini) struct request_body body = { 0 };
    json_auto_t *response = nullptr;
    json_t *each;
    size_t i;

    if (request_make(r, true, &body, err) < 0 || send_dry_run(c, body.json, &response, err) < 0 ||
        (subpaths_examine(c->cli, response, body.json) &&
         send_dry_run(c, body.json, &response, err) < 0))
        return err->code;
    request_take_refusals(r->plan->cluster, response);
    preview_fini(out);
    out->objects = json_object();
    json_array_foreach(js_get(response, "Objects"), i, each)
        json_object_set(js_obj(out->objects, js_str(each, "Kind")), js_str(each, "Name"), each);
    return 0;
}

void preview_fini(struct deploy_preview *p)
{
    json_decref(p->objects);
}

json_t *preview_kind(const struct deploy_preview *p, const char *kind)
{
    return js_get(p->objects, kind);
}

const json_t *preview_object(const struct deploy_preview *p, const char *kind, const char *name)
{
    return json_object_get(preview_kind(p, kind), name);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/submit/submit.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/client/poll.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/generated.h"
#include "cli/deploy/submit/subpaths.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/escape.h"

#define MIGRATION_MS  1000 /* between two requests while one runs */
#define UPLOAD_ROUNDS 3    /* the leader may collect content before the request names it */

static char *url_of(const struct deploy_plan *p, const char *action)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/stacks/", p->command->stack, action);
    return cli_take(&url);
}

static int upload_missing(const struct deploy_plan *p, const struct request_body *body,
                          const json_t *plan, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = url_of(p, "/content");
    const json_t *digest;
    size_t i;

    json_array_foreach(js_get(plan, "Missing"), i, digest)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
        const struct client_stream s = { .method = "POST",
                                         .path = url,
                                         .upload_fd = -1,
                                         .on_upload = cmd_upload_buffer,
                                         .content_type = "application/octet-stream",
                                         .arg = &data };

        (void)base64_decode(js_text(json_object_get(body->content, js_text(digest))), &data);
        if (client_stream(p->cluster->client, &s, err) < 0)
            return sw_err_wrap(err, "failed to send a secret or config");
    }
    return 0;
}

struct sending {
    struct cli *cli;
    const char *url;
    json_t *body;
    json_t *answer;  /* the last one */
    json_t *awaited; /* the names of the migrations that have been printed */
};

static int try_to_deploy(void *arg, struct sw_err *err)
{
    struct sending *s = arg;
    const json_t *refusal;
    size_t i;

    json_decref(sw_steal(s->answer));
    if (stack_send(s->cli, "POST", s->url, s->body, &s->answer, err) < 0)
        return err->code;
    if (subpaths_examine(s->cli, s->answer, s->body)) {
        json_decref(sw_steal(s->answer));
        if (stack_send(s->cli, "POST", s->url, s->body, &s->answer, err) < 0)
            return err->code;
    }
    if (!js_bool(json_array_get(js_get(s->answer, "Refusals"), 0), "IsRunning"))
        return 0;
    json_array_foreach(js_get(s->answer, "Refusals"), i, refusal)
    {
        const char *name = js_str(refusal, "Name");

        if (json_object_get(s->awaited, name) == NULL)
            escape_print_line(stdout, "Waiting for the end of %s: %s", name,
                              js_str(refusal, "Message"));
        json_object_set_new(s->awaited, name, json_true());
    }
    (void)fflush(stdout);
    return POLL_PENDING;
}

/* The leader accepts no deploy while a migration runs. After the timeout, @answer has that refusal. */
static int send_after_migrations(const struct deploy_plan *p, const char *url, json_t *body,
                                 json_t **answer, struct sw_err *err)
{
    json_auto_t *awaited = json_object();
    struct sending s = { .cli = p->command->cli, .url = url, .body = body, .awaited = awaited };
    const int r = poll_until(&(struct poll_options){ .check = try_to_deploy,
                                                     .arg = &s,
                                                     .interval_ms = MIGRATION_MS,
                                                     .deadline_ns = poll_deadline(
                                                         verdict_timeout_ns(p->command->args)) },
                             err);

    *answer = s.answer;
    return r == SW_E_DEADLINE && s.answer != NULL ? 0 : r;
}

/* @plan: returned; it has no "Missing" unless it has "Refusals". */
static int send_request(const struct deploy_request *r, const struct deploy_origin *origin,
                        json_t **plan, struct sw_err *err)
{
    const struct deploy_plan *p = r->plan;
    SW_CLEANUP(request_body_fini) struct request_body body = { 0 };
    SW_CLEANUP(sw_free_ptr) char *url = url_of(p, "/deploy");

    images_prefetch(r->images, true);
    if (request_make(r, false, &body, err) < 0 || upload_files(p->cluster, r->files, err) < 0)
        return err->code;
    js_set_str(body.json, "Commit", origin->commit);
    js_set_str(body.json, "Folder", origin->folder);
    for (unsigned round = 0; round < UPLOAD_ROUNDS; round++) {
        json_auto_t *answer = NULL;

        if (send_after_migrations(p, url, body.json, &answer, err) < 0)
            return err->code;
        if (js_len(answer, "Missing") == 0 || js_len(answer, "Refusals") > 0) {
            *plan = sw_steal(answer);
            return 0;
        }
        if (upload_missing(p, &body, answer, err) < 0)
            return err->code;
    }
    return sw_err_set(err, SW_E_UNAVAILABLE,
                      "the leader lacks content that was sent; nothing was deployed");
}

/* @generated: the specifications of the generated secrets, by name. */
static void print_object(const struct deploy_plan *p, const json_t *object, const json_t *generated)
{
    const char *kind = js_str(object, "Kind");
    const char *name = js_str(object, "Name");
    const bool is_service = strcmp(kind, "service") == 0;
    const json_t *spec = strcmp(kind, "secret") == 0 ? json_object_get(generated, name) : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *difference =
        spec != NULL ? stack_generated_difference(spec, cluster_object(p->cluster, "secrets", name))
                     : NULL;
    const bool is_listed = p->command->mode->prints_differences;
    const json_t *warning;
    size_t i;

    if (!is_listed && js_is(object, "Action", "create"))
        escape_print_line(stdout, "%s %s %s", spec != NULL ? "Generating" : "Creating", kind, name);
    else if (!is_listed && (js_is(object, "Action", "new-content") ||
                            (is_service && js_is(object, "Action", "update"))))
        escape_print_line(stdout, "Updating %s %s (id: %s)", kind, name, js_str(object, "ID"));
    fflush(stdout);
    if (difference != NULL)
        compose_warn(&stack_world, "secret %s: %s", name, difference);
    json_array_foreach(js_get(object, "Warnings"), i, warning)
    {
        const char *place =
            is_service ? deploy_position(p->command, kind, name, js_text(warning)) : "";

        if (*place != '\0')
            compose_warn(&stack_world, "%s: %s", place, js_text(warning));
        else
            compose_warn(&stack_world, "%s %s: %s", kind, name, js_text(warning));
    }
}

static bool starts_no_task(const struct deploy_plan *p, const struct deploy_preview *preview,
                           const json_t *plan)
{
    const json_t *service;
    const char *name;

    json_object_foreach(p->cluster->services, name, service)
    {
        if (source_has_step(p->source, name) || js_get(service, "JobStatus") != NULL ||
            js_bool(preview_object(preview, "service", name), "StartsAgain"))
            return false;
    }
    return js_is(p->cluster->record, "State", "done") &&
           js_len(p->cluster->record, "Modified") == 0 &&
           js_int(plan, "Revision") == js_int(p->cluster->record, "Revision");
}

int submit_to_leader(const struct deploy_request *r, const struct deploy_preview *preview,
                     const struct deploy_origin *origin, struct deploy_submitted *out,
                     struct sw_err *err)
{
    const struct deploy_plan *p = r->plan;
    json_auto_t *generated = json_object();
    json_t *each;
    size_t i;

    if (send_request(r, origin, &out->response, err) < 0)
        return err->code;
    request_take_refusals(p->cluster, out->response);
    if (deploy_print_refusals(p->command) != 0)
        return 1;
    out->starts_no_task = starts_no_task(p, preview, out->response);
    json_array_foreach(p->source->secrets, i, each)
    {
        if (stack_is_generated(each))
            json_object_set(generated, js_str(each, "Name"), each);
    }
    json_array_foreach(js_get(out->response, "Objects"), i, each) print_object(p, each, generated);
    return 0;
}

void submitted_fini(struct deploy_submitted *s)
{
    json_decref(s->response);
}

/* SPDX-License-Identifier: Apache-2.0
 * stack_request.c - a deploy as one request to the leader (manager/api/stack/README.md).
 *
 * The request is sent twice: as a dry run before the build, and then with the images that were built. Both have
 * the Base that was read first, so the leader refuses them once another deploy has come in between. */
#include <string.h>

#include "cli/base/base64.h"
#include "cli/client/digest.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/deploy_replicate.h"
#include "cli/cmd/stack/project_parts.h"
#include "cli/cmd/stack/stack_watch.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "cli/spec/imageref.h"

#define REPLICAS          "Mode.Replicated.Replicas"
#define INLINE_BYTES_MAX  ((size_t)2 << 20)
#define REQUEST_BYTES_MAX ((size_t)4 << 20)
#define UPLOAD_ROUNDS     3 /* the leader may collect content before the request names it */

struct request {
    json_t *body;
    json_t *content; /* digest -> the base64 that it replaces */
};

static void request_fini(struct request *r)
{
    json_decref(r->body);
    json_decref(r->content);
}

static json_t *service_entry(struct deploy *d, const json_t *spec, json_t *auths)
{
    const char *name = js_str(spec, "Name");
    const char *image = js_str(spec, "TaskTemplate.ContainerSpec.Image");
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    /* No registry has the images that a project builds. */
    const char *registry = args_bool(d->args, "with-registry-auth") &&
                                   !(d->as_project && json_object_get(d->builds, name) != NULL) &&
                                   imageref_parse(image, &ref)
                               ? ref.domain
                               : "";
    json_t *copy = json_deep_copy(spec);

    if (json_object_get(d->keep_replicas, name) != NULL)
        js_del(copy, REPLICAS);
    else if (js_get(copy, "Mode.Replicated") != NULL && js_get(copy, REPLICAS) == NULL)
        js_set_int(copy, REPLICAS, 1); /* as in Docker */
    if (*registry != '\0' && json_object_get(auths, registry) == NULL) {
        SW_CLEANUP(sw_free_ptr) char *auth = service_auth(spec); /* it may run a helper program */

        json_object_set_new(auths, registry, auth != NULL ? js_string(auth) : json_null());
    }
    return json_pack("{s:o,s:b,s:O*,s:s*}", "Spec", copy, "IsStep", stack_is_step(d, name),
                     "RestartsWith", json_object_get(js_get(d->wanted, "restart_with"), name),
                     "RegistryAuth", json_string_value(json_object_get(auths, registry)));
}

static size_t size_of(const json_t *body)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, body, false);
    return text.len;
}

/* Adds the @section of the files as @member. Content that exceeds @room bytes is named by its digest. */
static void add_files(struct request *r, const json_t *section, const char *member, size_t *room)
{
    json_t *spec;
    size_t i;

    json_array_foreach(section, i, spec)
    {
        const size_t len = strlen(js_str(spec, "Data"));
        SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr) char *digest = NULL;
        json_t *file = json_copy(spec);

        json_array_append_new(js_arr(r->body, member), file);
        if (len <= *room) {
            *room -= len;
            continue;
        }
        (void)base64_decode(js_str(spec, "Data"), &data);
        digest = digest_hex_of(data.data, data.len);
        json_object_set(r->content, digest, js_get(spec, "Data"));
        json_object_del(file, "Data");
        js_set_str(file, "Digest", digest);
    }
}

static int make_request(struct deploy *d, bool is_dry, struct request *r, struct sw_err *err)
{
    json_auto_t *auths = json_object();
    const char *name;
    json_t *each;
    size_t i, size, room;

    r->content = json_object();
    r->body = json_pack("{s:I,s:O*,s:[],s:b,s:b,s:I,s:O*}", "Base",
                        (json_int_t)js_int(d->record, "Serial"), "Networks",
                        js_get(d->wanted, "networks"), "Services", "Prune",
                        d->as_project || args_bool(d->args, "prune"), "Project", d->as_project,
                        "Patience", (json_int_t)stack_patience_ns(d->args), "Inputs", d->inputs);
    if (d->as_project && args_set(d->args, "data-from"))
        js_set_str(r->body, "DataFrom", args_str(d->args, "data-from"));
    json_array_foreach(js_get(d->wanted, "services"), i, each)
    {
        /* The check needs no registry for a new service, unless its platforms decide where data goes. */
        if (!is_dry || js_len(d->wanted, "imports") > 0 || js_get(r->body, "DataFrom") != NULL ||
            json_object_get(d->services, js_str(each, "Name")) != NULL)
            stack_pin_image(d, each);
        json_array_append_new(js_get(r->body, "Services"), service_entry(d, each, auths));
    }
    json_object_foreach(d->inactive, name, each)
    {
        if (!args_bool(d->args, "prune"))
            js_append_str(js_arr(r->body, "Keep"), name);
    }
    for (i = 0; is_dry && i < json_array_size(d->parts); i++)
        js_append_str(js_arr(r->body, "Files"), js_str(json_array_get(d->parts, i), "Name"));
    for (i = 0; is_dry && i < js_len(d->wanted, "imports"); i++)
        js_append_str(js_arr(r->body, "Imports"),
                      js_str(json_array_get(js_get(d->wanted, "imports"), i), "Name"));
    if (deploy_replicate_request(d, r->body, err) < 0)
        return err->code;
    size = size_of(r->body);
    room = size < INLINE_BYTES_MAX ? INLINE_BYTES_MAX - size : 0;
    add_files(r, js_get(d->wanted, "secrets"), "Secrets", &room);
    add_files(r, js_get(d->wanted, "configs"), "Configs", &room);
    size = size_of(r->body);
    if (size > REQUEST_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the specifications of the stack have %zu KiB, and the limit is %zu KiB. "
                          "Split the stack, or move large values into configs",
                          size >> 10, REQUEST_BYTES_MAX >> 10);
    return 0;
}

static char *url_of(const struct deploy *d, const char *action)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/stacks/", d->stack, action);
    return cli_take(&url);
}

static void take_refusals(struct deploy *d, const json_t *plan)
{
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(plan, "Refusals"), i, each)
    {
        const char *text = js_str(each, "Message");

        /* The leader does not know the networks of this node. */
        if (js_is(each, "Kind", "network") &&
            stack_existing(d, "local", js_str(each, "Name")) != NULL &&
            strstr(text, "could not be found") != NULL)
            stack_refuse_scope(d, js_str(each, "Name"), "local");
        else
            stack_refuse_at(d, js_str(each, "Kind"), js_str(each, "Name"), "%s", text);
    }
}

int stack_dry_request(struct deploy *d, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(request_fini) struct request r = { 0 };

    if (make_request(d, true, &r, err) < 0)
        return err->code;
    *out = sw_steal(r.body);
    return 0;
}

int stack_dry_run(struct deploy *d, struct sw_err *err)
{
    json_auto_t *body = NULL;
    json_auto_t *plan = NULL;
    json_t *each;
    size_t i;

    if (stack_dry_request(d, &body, err) < 0 ||
        cmd_call(d->cli, "POST /stacks/{}/deploy?dry-run=1", d->stack, body, &plan, err) < 0)
        return err->code;
    take_refusals(d, plan);
    json_decref(d->plan);
    d->plan = json_object();
    json_array_foreach(js_get(plan, "Objects"), i, each)
        json_object_set(js_obj(d->plan, js_str(each, "Kind")), js_str(each, "Name"), each);
    return 0;
}

/* ---- the deploy itself ----------------------------------------------------------------------- */

static int upload_missing(struct deploy *d, const struct request *r, const json_t *plan,
                          struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = url_of(d, "/content");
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

        (void)base64_decode(js_text(json_object_get(r->content, js_text(digest))), &data);
        if (client_stream(d->client, &s, err) < 0)
            return sw_err_wrap(err, "failed to send a secret or config");
    }
    return 0;
}

/* @plan: returned; it has no "Missing" unless it has "Refusals". */
static int submit(struct deploy *d, json_t **plan, struct sw_err *err)
{
    SW_CLEANUP(request_fini) struct request r = { 0 };
    SW_CLEANUP(sw_free_ptr) char *url = url_of(d, "/deploy");
    SW_CLEANUP(sw_free_ptr) char *folder = stack_folder(d->project_dir);

    stack_prefetch_images(d, true);
    if (make_request(d, false, &r, err) < 0 || parts_upload(d, err) < 0)
        return err->code;
    js_set_str(r.body, "Commit", d->commit);
    js_set_str(r.body, "Folder", folder);
    for (unsigned round = 0; round < UPLOAD_ROUNDS; round++) {
        json_auto_t *answer = NULL;

        if (stack_send(d->cli, "POST", url, r.body, &answer, err) < 0)
            return err->code;
        if (js_len(answer, "Missing") == 0 || js_len(answer, "Refusals") > 0) {
            *plan = sw_steal(answer);
            return 0;
        }
        if (upload_missing(d, &r, answer, err) < 0)
            return err->code;
    }
    return sw_err_set(err, SW_E_UNAVAILABLE,
                      "the leader lacks content that was sent; nothing was deployed");
}

/* @generated: the specifications of the generated secrets, by name. */
static void print_object(const struct deploy *d, const json_t *object, const json_t *generated)
{
    const char *kind = js_str(object, "Kind");
    const char *name = js_str(object, "Name");
    const bool is_service = strcmp(kind, "service") == 0;
    const json_t *spec = strcmp(kind, "secret") == 0 ? json_object_get(generated, name) : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *difference =
        spec != NULL ? stack_generated_difference(spec, stack_existing(d, "secrets", name)) : NULL;
    const json_t *warning;
    size_t i;

    if (js_is(object, "Action", "create"))
        escape_print_line(stdout, "%s %s %s", spec != NULL ? "Generating" : "Creating", kind, name);
    /* The diff of "swarm deploy" has named the services that really change. */
    else if (js_is(object, "Action", "new-content") ||
             (is_service && !d->as_project && js_is(object, "Action", "update")))
        escape_print_line(stdout, "Updating %s %s (id: %s)", kind, name, js_str(object, "ID"));
    fflush(stdout);
    if (difference != NULL)
        compose_warn(&stack_world, "secret %s: %s", name, difference);
    json_array_foreach(js_get(object, "Warnings"), i, warning)
    {
        const char *place = is_service ? stack_position(d, kind, name, js_text(warning)) : "";

        if (*place != '\0')
            compose_warn(&stack_world, "%s: %s", place, js_text(warning));
        else
            compose_warn(&stack_world, "%s %s: %s", kind, name, js_text(warning));
    }
}

static bool starts_no_task(const struct deploy *d, const json_t *plan)
{
    const json_t *service;
    const char *name;

    json_object_foreach(d->services, name, service)
    {
        if (stack_is_step(d, name) || js_get(service, "JobStatus") != NULL ||
            js_bool(json_object_get(js_get(d->plan, "service"), name), "StartsAgain"))
            return false;
    }
    return js_is(d->record, "State", "done") && js_len(d->record, "Modified") == 0 &&
           js_int(plan, "Revision") == js_int(d->record, "Revision");
}

int stack_apply(struct deploy *d, struct sw_err *err)
{
    const bool as_in_docker = !verdict_is_requested(d->args) && args_set(d->args, "detach") &&
                              !args_bool(d->args, "detach"); /* it has no timeout */
    json_auto_t *generated = json_object();
    json_auto_t *plan = NULL;
    json_t *each;
    size_t i;

    if (!d->uses_leader)
        return stack_plain_apply(d, err);
    if (submit(d, &plan, err) < 0)
        return err->code;
    take_refusals(d, plan);
    if (stack_print_refusals(d) != 0)
        return 1;
    d->starts_no_task = starts_no_task(d, plan);
    json_array_foreach(js_get(d->wanted, "secrets"), i, each)
    {
        if (stack_is_generated(each))
            json_object_set(generated, js_str(each, "Name"), each);
    }
    json_array_foreach(js_get(plan, "Objects"), i, each) print_object(d, each, generated);
    return deploy_replicate_watch(
        d,
        &(struct stack_watch){ .stack = d->stack,
                               .plan = plan,
                               .request = STACK_DEPLOY,
                               .waits = as_in_docker || verdict_is_requested(d->args),
                               .is_quiet = args_bool(d->args, "quiet"),
                               .shows_survival = d->as_project && verdict_is_requested(d->args) &&
                                                 !args_bool(d->args, "quiet"),
                               .timeout_ns = as_in_docker ? 0 : verdict_timeout_ns(d->args) });
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/submit/request.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/client/digest.h"
#include "cli/cmd/service/service.h"
#include "cli/deploy/data/replicate.h"
#include "cli/render/gojson.h"
#include "cli/spec/imageref.h"

#define REPLICAS          "Mode.Replicated.Replicas"
#define INLINE_BYTES_MAX  ((size_t)2 << 20)
#define REQUEST_BYTES_MAX ((size_t)4 << 20)

void request_body_fini(struct request_body *b)
{
    json_decref(b->json);
    json_decref(b->content);
}

static json_t *service_entry(const struct deploy_plan *p, const json_t *spec, json_t *auths)
{
    const char *name = js_str(spec, "Name");
    const char *image = js_str(spec, "TaskTemplate.ContainerSpec.Image");
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    /* No registry has the images that a project builds. */
    const char *registry =
        args_bool(p->command->args, "with-registry-auth") &&
                !(p->command->mode->is_project && source_builds(p->source, name)) &&
                imageref_parse(image, &ref)
            ? ref.domain
            : "";
    json_t *copy = json_deep_copy(spec);

    if (strv_has(&p->keep_replicas, name))
        js_del(copy, REPLICAS);
    else if (js_get(copy, "Mode.Replicated") != NULL && js_get(copy, REPLICAS) == NULL)
        js_set_int(copy, REPLICAS, 1); /* as in Docker */
    if (*registry != '\0' && json_object_get(auths, registry) == NULL) {
        SW_CLEANUP(sw_free_ptr) char *auth = service_auth(spec); /* it may run a helper program */

        json_object_set_new(auths, registry, auth != NULL ? js_string(auth) : json_null());
    }
    return json_pack("{s:o,s:b,s:O*,s:s*}", "Spec", copy, "IsStep",
                     source_has_step(p->source, name), "RestartsWith",
                     json_object_get(p->source->restart_with, name), "RegistryAuth",
                     json_string_value(json_object_get(auths, registry)));
}

static size_t size_of(const json_t *body)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, body, false);
    return text.len;
}

/* Adds the @section of the files as @member. Content that exceeds @room bytes is named by its digest. */
static void add_files(struct request_body *out, const json_t *section, const char *member,
                      size_t *room)
{
    json_t *spec;
    size_t i;

    json_array_foreach(section, i, spec)
    {
        const size_t len = strlen(js_str(spec, "Data"));
        SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr) char *digest = NULL;
        json_t *file = json_copy(spec);

        json_array_append_new(js_arr(out->json, member), file);
        if (len <= *room) {
            *room -= len;
            continue;
        }
        (void)base64_decode(js_str(spec, "Data"), &data);
        digest = digest_hex_of(data.data, data.len);
        json_object_set(out->content, digest, js_get(spec, "Data"));
        json_object_del(file, "Data");
        js_set_str(file, "Digest", digest);
    }
}

int request_make(const struct deploy_request *r, bool is_dry, struct request_body *out,
                 struct sw_err *err)
{
    const struct deploy_plan *p = r->plan;
    const struct strv *inactive = &p->source->project.inactive;
    json_auto_t *auths = json_object();
    const json_t *each;
    size_t i, size, room;

    out->content = json_object();
    out->json = json_pack("{s:I,s:O*,s:[],s:b,s:b,s:I,s:O*}", "Base",
                          (json_int_t)js_int(p->cluster->record, "Serial"), "Networks", p->networks,
                          "Services", "Prune",
                          p->command->mode->prunes || args_bool(p->command->args, "prune"),
                          "Project", p->command->mode->is_project, "Patience",
                          (json_int_t)stack_patience_ns(p->command->args), "Inputs", p->inputs);
    if (r->ties != nullptr && p->inputs != nullptr) {
        js_set(out->json, "Inputs", json_copy(p->inputs));
        js_set_str(out->json, "Inputs.Ties", r->ties);
    }
    if (args_set(p->command->args, "data-from"))
        js_set_str(out->json, "DataFrom", args_str(p->command->args, "data-from"));
    json_array_foreach(p->services, i, each)
    {
        /* The check needs no registry for a new service, unless its platforms decide where data goes. */
        const bool pins = !is_dry || r->imports->n > 0 || js_get(out->json, "DataFrom") != NULL ||
                          cluster_spec(p->cluster, each) != NULL;
        json_auto_t *pinned = pins ? images_pin(r->images, each) : NULL;

        json_array_append_new(js_get(out->json, "Services"),
                              service_entry(p, pins ? pinned : each, auths));
    }
    for (i = 0; i < inactive->n && !args_bool(p->command->args, "prune"); i++)
        js_append_str(js_arr(out->json, "Keep"), inactive->v[i]);
    for (i = 0; is_dry && i < json_array_size(r->files->parts); i++)
        js_append_str(js_arr(out->json, "Files"),
                      js_str(json_array_get(r->files->parts, i), "Name"));
    for (i = 0; is_dry && i < r->imports->n; i++)
        js_append_str(js_arr(out->json, "Imports"), r->imports->v[i].name);
    replicate_add_members(r, out->json);
    size = size_of(out->json);
    room = size < INLINE_BYTES_MAX ? INLINE_BYTES_MAX - size : 0;
    add_files(out, p->source->secrets, "Secrets", &room);
    add_files(out, p->source->configs, "Configs", &room);
    size = size_of(out->json);
    if (size > REQUEST_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the specifications of the stack have %zu KiB, and the limit is %zu KiB. "
                          "Split the stack, or move large values into configs",
                          size >> 10, REQUEST_BYTES_MAX >> 10);
    return 0;
}

void request_take_refusals(const struct deploy_cluster *cluster, const json_t *response)
{
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(response, "Refusals"), i, each)
    {
        const char *text = js_str(each, "Message");

        /* The leader does not know the networks of this node. */
        if (js_is(each, "Kind", "network") &&
            cluster_object(cluster, "local", js_str(each, "Name")) != NULL &&
            strstr(text, "could not be found") != NULL)
            deploy_refuse_scope(cluster->command, js_str(each, "Name"), "local");
        else
            deploy_refuse_at(cluster->command, js_str(each, "Kind"), js_str(each, "Name"), "%s",
                             text);
    }
}

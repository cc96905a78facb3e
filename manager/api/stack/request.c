/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/request.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/label.h"
#include "manager/api/service/posted.h"
#include "manager/service/autoscaler/policy.h"
#include "proto/pb.h"

#define INPUTS_BYTES_MAX 65536
#define TEXT_BYTES_MAX   128 /* of "Commit" and "Folder" */

void stack_request_init(struct stack_request *r)
{
    r->refusals = json_array();
    r->missing = json_array();
    r->objects = json_array();
    r->subpaths = json_array();
    r->held = json_object();
}

void stack_request_fini(struct stack_request *r)
{
    for (size_t i = 0; i < VIEW_KINDS; i++) {
        sw_map_fini(&r->names[i]);
        sw_map_fini(&r->files_by_name[i]);
    }
    sw_free(r->files);
    sw_map_fini(&r->renewed);
    stack_claims_fini(r);
    stack_draft_fini(&r->draft);
    sw_buf_fini(&r->dropped);
    keys_fini(&r->removed);
    data_copy_fini(&r->copy);
    sw_strs_fini(&r->generated);
    json_decref(r->body);
    json_decref(r->refusals);
    json_decref(r->missing);
    json_decref(r->objects);
    json_decref(r->subpaths);
    json_decref(r->held);
}

void stack_refuse(struct stack_request *r, enum view_kind kind, const char *name, const char *text)
{
    const char *start = strncmp(text, "rpc error: ", 11) == 0 ? strstr(text, " desc = ") : NULL;

    (void)json_array_append_new(
        r->refusals, json_pack("{s:s,s:s,s:s}", "Kind", view_kind_name(kind), "Name", name,
                               "Message", start != NULL ? start + strlen(" desc = ") : text));
}

int stack_check_base(const struct stack_request *r, bool may_repeat, struct sw_err *err)
{
    const Swarm__V1__Stack *s = stack_find(r->a->view, r->name);
    const uint64_t base = (uint64_t)sw_json_int(r->body, "Base");

    if (s == NULL || s->serial == base || (may_repeat && s->attempt->base_serial == base) ||
        (r->kind != STACK_KIND(DEPLOY) && json_object_get(r->body, "Base") == NULL))
        return 0;
    return sw_err_set(
        err, SW_E_CONFLICT,
        "stack %s has been %s%s%.200s since this command began, so nothing was changed\n"
        "  To see that change: swarm stack history %s\n"
        "  To go on from it, repeat this command",
        r->name,
        s->attempt->kind == STACK_KIND(DEPLOY)     ? "deployed"
        : s->attempt->kind == STACK_KIND(ROLLBACK) ? "rolled back"
                                                   : "removed",
        s->attempt->author[0] != '\0' ? " by " : "", s->attempt->author, r->name);
}

/* ---- a deploy -------------------------------------------------------------------------------- */

/* @name is borrowed from r->body or r->draft. */
static int add_name(struct stack_request *r, enum view_kind kind, const char *name,
                    struct sw_err *err)
{
    if (name == NULL || name[0] == '\0' || sw_strmap_get(&r->names[kind], name) != NULL)
        return sw_err_set(err, SW_E_INVALID, "each %s must have a name of its own",
                          view_kind_name(kind));
    sw_strmap_set(&r->names[kind], name, r);
    return 0;
}

static int check_form(json_t *body, struct sw_err *err)
{
    static const char *const lists[] = { "Networks", "Secrets", "Configs", "Services" };
    const json_t *inputs = json_object_get(body, "Inputs");

    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        const json_t *list = json_object_get(body, lists[i]);

        if ((list != NULL && !json_is_array(list)) || json_array_size(list) > STACK_OBJECTS_MAX)
            return sw_err_set(err, SW_E_INVALID, "%s must be a list of at most %d objects",
                              lists[i], STACK_OBJECTS_MAX);
    }
    if (json_array_size(json_object_get(body, "Imports")) > STACK_IMPORTS_MAX)
        return sw_err_set(err, SW_E_INVALID, "a deploy can import at most %d volumes",
                          STACK_IMPORTS_MAX);
    if (strlen(sw_json_text(body, "Commit")) > TEXT_BYTES_MAX ||
        strlen(sw_json_text(body, "Folder")) > TEXT_BYTES_MAX ||
        json_dumpb(inputs, NULL, 0, JSON_COMPACT) > INPUTS_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "Commit and Folder may have %d bytes, and Inputs %d",
                          TEXT_BYTES_MAX, INPUTS_BYTES_MAX);
    return 0;
}

static int read_network(struct stack_request *r, const json_t *body, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ignored = { 0 };
    const char *name = docker_json_str(body, "Name");
    Swarm__V1__NetworkSpec *spec;
    struct sw_err why;

    if (add_name(r, VIEW_NETWORK, name, err) < 0)
        return err->code;
    if (api_read_network(body, &spec, &ignored, &why) < 0) {
        stack_refuse(r, VIEW_NETWORK, name, why.msg);
        return 0;
    }
    stack_draft_add_network(&r->draft, spec);
    /* stack_check_objects() completes the entry. */
    (void)json_array_append_new(r->objects,
                                json_pack("{s:o}", "Warnings", api_warnings_json(&ignored)));
    return 0;
}

static int read_file(struct stack_request *r, enum view_kind kind, const json_t *body,
                     struct sw_err *err)
{
    const char *name = docker_json_str(body, "Name"), *digest = docker_json_str(body, "Digest");
    const Swarm__V1__StackContent *content =
        digest != NULL ? stack_find_content(r->a->view, r->name, digest) : NULL;
    json_auto_t *members = json_copy((json_t *)(uintptr_t)body);
    struct sw_err why;
    void *spec;

    if (add_name(r, kind, name, err) < 0)
        return err->code;
    (void)json_object_del(members, "Digest");
    if (codec_decode(kind == VIEW_SECRET ? &codec_secret_spec : &codec_config_spec, members, &spec,
                     &why) < 0) {
        stack_refuse(r, kind, name, why.msg);
        return 0;
    }
    if (content != NULL)
        pb_set_bytes(kind == VIEW_SECRET ? &((Swarm__V1__SecretSpec *)spec)->data
                                         : &((Swarm__V1__ConfigSpec *)spec)->data,
                     content->data.data, content->data.len);
    if (digest != NULL && content == NULL) {
        (void)json_array_append_new(r->missing, json_string(digest));
        pb_free(spec);
        return 0;
    }
    stack_draft_add_file(&r->draft, kind, spec);
    return 0;
}

static int read_objects(struct stack_request *r, struct sw_err *err)
{
    const json_t *each;
    size_t i;
    int rc = check_form(r->body, err);

    json_array_foreach(json_object_get(r->body, "Networks"), i, each) rc =
        rc < 0 ? rc : read_network(r, each, err);
    json_array_foreach(json_object_get(r->body, "Secrets"), i, each) rc =
        rc < 0 ? rc : read_file(r, VIEW_SECRET, each, err);
    json_array_foreach(json_object_get(r->body, "Configs"), i, each) rc =
        rc < 0 ? rc : read_file(r, VIEW_CONFIG, each, err);
    json_array_foreach(json_object_get(r->body, "Services"), i, each) rc =
        rc < 0 ? rc
               : add_name(r, VIEW_SERVICE, docker_json_str(json_object_get(each, "Spec"), "Name"),
                          err);
    json_array_foreach(json_object_get(r->body, "Files"), i, each)
    {
        if (r->is_dry_run && json_is_string(each))
            sw_strmap_set(&r->names[VIEW_SECRET], json_string_value(each), r);
    }
    return rc;
}

void stack_read_service(struct stack_request *r, size_t i, Swarm__V1__StackService **out,
                        struct sw_strs *warnings)
{
    const json_t *entry = json_array_get(json_object_get(r->body, "Services"), i), *each;
    json_t *body = json_object_get(entry, "Spec");
    const char *name = docker_json_str(body, "Name");
    const struct view_service *s = view_service_by_name(r->a->view, name);
    const struct api_posted_service posted = { .body = body,
                                               .was = s != NULL ? s->s->spec : NULL,
                                               .auth = docker_json_str(entry, "RegistryAuth"),
                                               .digest = docker_json_str(entry, "ImageDigest"),
                                               .volumes = docker_json_str(entry, "ImageVolumes") };
    const json_t *replicated = docker_json_get(docker_json_get(body, "Mode"), "Replicated");
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackService *item = pb_new(&swarm__v1__stack_service__descriptor);
    struct sw_autoscale autoscale;
    struct sw_err why;
    size_t k;

    *out = NULL;
    if (api_read_service(&posted, &item->spec, warnings, &why) < 0) {
        stack_refuse(r, VIEW_SERVICE, name, why.msg);
        return;
    }
    if (!stack_owns(r->name, item->spec->annotations)) {
        stack_refuse(r, VIEW_SERVICE, name,
                     "label " SW_LABEL_STACK ": must be the name of the stack");
        return;
    }
    if (s == NULL)
        api_default_mode(item->spec);
    job_mode_imply(item->spec, posted.was, warnings);
    item->keeps_replicas =
        docker_json_get(replicated, "Replicas") == NULL || autoscale_policy(item->spec, &autoscale);
    item->is_step = docker_json_bool(entry, "IsStep", false);
    json_array_foreach(json_object_get(entry, "RestartsWith"), k, each)
    {
        if (json_is_string(each))
            pb_add(&item->n_restarts_with, &item->restarts_with,
                   sw_strdup(json_string_value(each)));
    }
    stack_claims_add_service(r, item->spec, posted.volumes);
    *out = sw_steal(item);
}

/* ---- the services that the request lacks ----------------------------------------------------- */

static void sort_others(struct stack_request *r)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map keep = { 0 };
    const json_t *each;
    size_t i;

    r->prunes = r->kind != STACK_KIND(DEPLOY) || docker_json_bool(r->body, "Prune", false);
    json_array_foreach(json_object_get(r->body, "Keep"), i, each)
    {
        if (json_is_string(each) && r->kind == STACK_KIND(DEPLOY))
            sw_strmap_set(&keep, json_string_value(each), r);
    }
    stack_list_services(r->a->view, r->name, &all);
    for (i = 0; i < all.n; i++) {
        const struct view_service *s = view_service(r->a->view, all.v[i]);
        const char *name = s->s->spec->annotations->name;
        const bool is_removed = r->prunes && sw_strmap_get(&keep, name) == NULL;

        if (sw_strmap_get(&r->names[VIEW_SERVICE], name) != NULL)
            continue;
        if (is_removed)
            keys_push(&r->removed, s->o->key);
        else
            stack_draft_keep(&r->draft, r->a->view, s);
        if (is_removed == r->prunes)
            sw_buf_printf(&r->dropped, "%s%s", r->dropped.len > 0 ? "," : "", name);
    }
}

int stack_read(struct stack_request *r, struct sw_err *err)
{
    if (stack_check_base(r, !r->is_dry_run, err) < 0 ||
        (r->kind == STACK_KIND(DEPLOY) && read_objects(r, err) < 0) ||
        (r->kind == STACK_KIND(ROLLBACK) && stack_rollback_read(r, err) < 0))
        return err->code;
    sort_others(r);
    if (r->kind == STACK_KIND(REMOVAL) && r->removed.n == 0 &&
        stack_find(r->a->view, r->name) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "stack %s not found", r->name);
    return 0;
}

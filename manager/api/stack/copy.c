/* SPDX-License-Identifier: Apache-2.0
 * copy.c - "DataFrom" in a request: its part of the plan and of the commit, and POST /stacks/{name}/copy.
 *
 *   swarm-snapshot copies the volumes --> the secrets are written --> the result
 *
 * A client that disconnects cancels the copy only until the nodes begin to replace files, because the secrets
 * must then follow. */
#include <inttypes.h>
#include <string.h>

#include "common/backup/line.h"
#include "common/backup/messages.h"
#include "common/json/member.h"
#include "common/rules/label.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/project_files.h"
#include "manager/api/backup/lines.h"
#include "manager/api/stack/request.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/stop.h"
#include "manager/volume/batch.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/usage.h"
#include "proto/label_list.h"
#include "proto/pb.h"

static enum data_copy_declared image_has(void *request, const char *service, const char *path)
{
    const struct stack_request *r = request;
    json_auto_t *paths = NULL;
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(r->body, "Services"), i, each)
    {
        if (paths == NULL &&
            strcmp(sw_json_text(json_object_get(each, "Spec"), "Name"), service) == 0)
            paths = json_loads(sw_json_text(each, "ImageVolumes"), 0, NULL);
    }
    json_array_foreach(paths, i, each)
    {
        if (json_is_string(each) && sw_container_path_equal(json_string_value(each), path))
            return DATA_COPY_DECLARED;
    }
    return paths != NULL ? DATA_COPY_UNDECLARED : DATA_COPY_UNKNOWN;
}

struct data_copy *stack_copy_begin(struct stack_request *r)
{
    const char *source = sw_json_text(r->body, "DataFrom");

    for (size_t i = 0; *source != '\0' && i < r->draft.files.n; i++) {
        const struct stack_file *f = &r->files[i];

        if (f->kind == VIEW_SECRET && ((const Swarm__V1__SecretSpec *)f->spec)->generator != NULL)
            sw_strs_add(&r->generated, stack_file_name(f));
    }
    r->copy = (struct data_copy){ .source = source,
                                  .target = r->name,
                                  .generated = &r->generated,
                                  .is_filled = !r->is_dry_run,
                                  .image_has = image_has,
                                  .arg = r };
    return *source != '\0' ? &r->copy : NULL;
}

static bool replaces_secret(const struct view *v, const char *from, const char *to)
{
    const struct view_object *old = view_by_name(v, VIEW_SECRET, to);
    const Swarm__V1__Secret *a = view_by_name(v, VIEW_SECRET, from)->msg;
    const Swarm__V1__Secret *b = old != NULL ? old->msg : a;

    return a->spec->data.len != b->spec->data.len ||
           (a->spec->data.len > 0 &&
            memcmp(a->spec->data.data, b->spec->data.data, a->spec->data.len) != 0);
}

void stack_copy_plan(struct stack_request *r)
{
    const struct data_copy *c = &r->copy;
    struct sw_err why;

    for (size_t i = 0; i < c->refusals.n; i++)
        stack_refuse(r, VIEW_VOLUME, "", c->refusals.v[i]);
    if (c->refusals.n > 0 || c->is_filled)
        return;
    if (c->n_volumes > 0 && stack_check_jobs(r->a->view, r->name, &why) < 0) {
        (void)sw_err_wrap(&why, "--data-from must stop stack %s", r->name);
        stack_refuse(r, VIEW_VOLUME, "", why.msg);
    }
    for (const struct data_copy_volume *v = c->volumes; v < c->volumes + c->n_volumes; v++)
        (void)json_array_append_new(
            r->objects,
            json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:b,s:b}", "Kind", "copied-volume", "Name", v->to,
                      "NodeID", v->to_node->o->id, "Node", api_node_name(v->to_node), "From",
                      v->from, "FromNode", api_node_name(v->from_node), "Replaces", v->replaces,
                      "Replicated", v->is_replicated));
    for (size_t i = 0; i < c->to_secrets.n; i++)
        (void)json_array_append_new(
            r->objects,
            json_pack("{s:s,s:s,s:s,s:b}", "Kind", "copied-secret", "Name", c->to_secrets.v[i],
                      "From", c->from_secrets.v[i], "Replaces",
                      replaces_secret(r->a->view, c->from_secrets.v[i], c->to_secrets.v[i])));
    for (size_t i = 0; i < c->omitted.n; i++)
        (void)json_array_append_new(
            r->objects, json_pack("{s:s,s:s}", "Kind", "not-copied", "Name", c->omitted.v[i]));
}

/* A later stack with the same name is not their source, and must not be able to replace their data. */
static void release_copies(const struct view *v, const char *source, struct txn *x)
{
    resource_each(stored, v, RESOURCE_STACK)
    {
        const Swarm__V1__Stack *s = stack_of(v, stored);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Stack *edit = NULL;

        if (s == NULL || strcmp(s->data_from, source) != 0)
            continue;
        edit = pb_clone(s);
        pb_set_string(&edit->data_from, "");
        resource_update(x, stored, edit);
    }
}

void stack_copy_commit(const struct stack_request *r, Swarm__V1__Stack *s, struct txn *x)
{
    SW_CLEANUP(volume_batch_fini) struct volume_batch b = { .view = r->a->view, .txn = x };

    if (r->kind == STACK_KIND(REMOVAL)) {
        pb_set_string(&s->data_from, "");
        release_copies(r->a->view, r->name, x);
    }
    if (r->kind != STACK_KIND(DEPLOY) || *r->copy.source == '\0')
        return;
    pb_set_string(&s->data_from, r->copy.source);
    for (size_t i = 0; i < r->copy.image_paths.n; i++)
        (void)volume_usage_add_path(&b, r->copy.image_services.v[i], r->copy.image_paths.v[i]);
    volume_batch_write(&b, false);
    for (size_t i = 0; i < r->copy.to_volumes.n; i++) {
        const Swarm__V1__HostNames *from = host_names_of(b.view, r->copy.from_volumes.v[i]);

        if (from != NULL)
            host_names_import(b.view, x, r->copy.to_volumes.v[i], 0, from->names, from->n_names);
    }
}

/* ---- the copy itself ------------------------------------------------------------------------- */

struct copying {
    struct api *a;
    struct http_request *req; /* NULL if the client is gone */
    struct backup_job *job;
    char *author;
    struct sw_strs from_secrets, to_secrets;
    bool is_committing;
    size_t n_pending; /* the job, and the writes of secrets */
    json_t *result;
    struct sw_err failure; /* its code is 0 if there is none */
};

static void copying_free(struct copying *c)
{
    sw_strs_fini(&c->from_secrets);
    sw_strs_fini(&c->to_secrets);
    json_decref(c->result);
    sw_free(c->author);
    sw_free(c);
}

static void end_part(struct copying *c)
{
    if (--c->n_pending > 0)
        return;
    if (c->req != NULL)
        api_lines_done(c->req, c->result, c->failure.code != 0 ? &c->failure : NULL);
    copying_free(c);
}

static void on_secret_written(void *arg, const char *id, const struct sw_err *err)
{
    struct copying *c = arg;

    (void)id;
    if (err->code != 0) {
        c->failure = *err;
        (void)sw_err_wrap(&c->failure, "the volumes were copied, but a secret was not, so repeat "
                                       "the command");
    }
    end_part(c);
}

/* Return: 0 if on_secret_written() will be called; < 0. */
static int write_secret(struct copying *c, size_t i, struct sw_err *err)
{
    const char *name = c->to_secrets.v[i];
    const struct view_object *from = view_by_name(c->a->view, VIEW_SECRET, c->from_secrets.v[i]);
    const struct view_object *to = view_by_name(c->a->view, VIEW_SECRET, name);
    const Swarm__V1__SecretSpec *source;
    Swarm__V1__SecretSpec *spec;

    if (from == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "secret %s was removed", c->from_secrets.v[i]);
    source = ((const Swarm__V1__Secret *)from->msg)->spec;
    if (to != NULL)
        return control_data_update(
            c->a->control, to->id,
            &(struct control_data_update){
                .kind = VIEW_SECRET,
                .version = view_meta(to->msg)->version,
                .annotations = ((const Swarm__V1__Secret *)to->msg)->spec->annotations,
                .has_data = true,
                .data = source->data,
                .templating = source->templating,
                .all_users = true,
                .author = c->author },
            on_secret_written, c, err);
    /* The deploy marks it as generated, and keeps its content. */
    spec = pb_new(&swarm__v1__secret_spec__descriptor);
    spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&spec->annotations->name, name);
    pb_set_bytes(&spec->data, source->data.data, source->data.len);
    return control_secret_create(c->a->control, spec, on_secret_written, c, err);
}

static void on_copied(void *arg, json_t *result, const struct sw_err *failed)
{
    struct copying *c = arg;
    struct sw_err err;

    c->job = NULL;
    c->result = json_incref(result);
    if (failed != NULL) {
        c->failure = *failed;
        (void)sw_err_wrap(&c->failure, c->is_committing
                                           ? "the stack may be stopped, with some of its volumes "
                                             "replaced, so repeat the command"
                                           : "nothing was replaced");
    }
    for (size_t i = 0; failed == NULL && i < c->to_secrets.n; i++) {
        c->n_pending++;
        if (write_secret(c, i, &err) < 0)
            on_secret_written(c, "", &err);
    }
    end_part(c);
}

static void on_progress(void *arg, json_t *line)
{
    struct copying *c = arg;

    c->is_committing |= backup_line_read(line).commit;
    if (c->req != NULL)
        api_lines_progress(c->req, line);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct copying *c = arg;

    c->req = NULL;
    http_abort(req);
    if (c->is_committing || c->job == NULL)
        return;
    backup_job_cancel(c->job);
    copying_free(c);
}

static void add_volume(Swarm__V1__BackupRequest *request, const struct data_copy_volume *from)
{
    Swarm__V1__BackupRequestVolume *v = pb_new(&swarm__v1__backup_request_volume__descriptor);
    SW_CLEANUP(sw_free_ptr) char *mark = sw_asprintf("%s from %s", request->stack, request->source);

    pb_add(&request->n_volumes, &request->volumes, v);
    pb_set_string(&v->name, from->to);
    pb_set_string(&v->target, from->to_node->o->id);
    v->is_new = from->is_new;
    v->is_replicated = from->is_replicated;
    v->item = pb_new(&swarm__v1__manifest_entry__descriptor);
    pb_set_string(&v->item->name, from->from);
    pb_set_string(&v->item->node_id, from->from_node->o->id);
    pb_set_string(&v->item->hostname, api_node_name(from->from_node));
    label_list_add(&v->item->n_labels, &v->item->labels, SW_LABEL_PROJECT_IMPORTED, mark);
    label_list_add(&v->item->n_labels, &v->item->labels, SW_LABEL_STACK, request->stack);
    for (size_t i = 0; i < from->mount->n_volume_labels; i++) {
        const Swarm__V1__Label *l = from->mount->volume_labels[i];

        if (strcmp(l->key, SW_LABEL_STACK) != 0)
            label_list_add(&v->item->n_labels, &v->item->labels, l->key, l->value);
    }
}

int stack_copy_start(struct stack_request *r, struct http_request *req, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);
    SW_CLEANUP(sw_free_ptr) struct copying *c = sw_calloc(1, sizeof(*c));
    SW_CLEANUP(sw_free_ptr)
    char *base = sw_asprintf("%" PRId64, (int64_t)sw_json_int(r->body, "Base"));
    const struct backup_job_options o = { .operation = BACKUP_COPY,
                                          .parameters = request,
                                          .on_progress = on_progress,
                                          .done = on_copied,
                                          .arg = c };

    if (json_array_size(r->refusals) > 0)
        return sw_err_set(err, SW_E_CONFLICT, "%s",
                          sw_json_text(json_array_get(r->refusals, 0), "Message"));
    if (r->copy.n_volumes == 0)
        return sw_err_set(err, SW_E_INVALID, "DataFrom must name a stack");
    pb_set_string(&request->id, base);
    pb_set_string(&request->stack, r->name);
    pb_set_string(&request->source, r->copy.source);
    for (size_t i = 0; i < r->copy.n_volumes; i++)
        add_volume(request, &r->copy.volumes[i]);
    if (api_backup_job(r->a, &c->job, &o, err) < 0)
        return err->code;
    *c = (struct copying){ .a = r->a,
                           .req = req,
                           .job = c->job,
                           .author = sw_strdup(r->author),
                           .from_secrets = r->copy.from_secrets,
                           .to_secrets = r->copy.to_secrets,
                           .n_pending = 1 };
    r->copy.from_secrets = r->copy.to_secrets = (struct sw_strs){ 0 };
    http_on_close(req, on_client_gone, sw_steal(c));
    http_stream_start(req, 200, API_LINES_TYPE);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/describe.h"

#include <string.h>

#include "common/json/codec.h"
#include "manager/api/api_priv.h"
#include "manager/api/stack/modified.h"
#include "manager/api/stack/replicate.h"
#include "manager/api/stack/watch.h"
#include "manager/stack/judge.h"
#include "manager/stack/removed.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"
#include "manager/view/stack/stack.h"

#define OUTPUT_MAX 16384 /* bytes */
#define WORK_STACK ((size_t)128 * API_WORK_OBJECT)

/* ---- the state ------------------------------------------------------------------------------- */

/* Return: NULL if @i is out of range, or has no name. */
static const char *name_at(const char *const *names, size_t n, unsigned i)
{
    return i < n ? names[i] : NULL;
}

static json_t *failure_json(const Swarm__V1__StackFailure *f)
{
    static const char *const holds[] = { NULL,         "nothing-worked", "data",   "stated",
                                         "not-caused", "restored",       "refused" };
    json_t *o = json_pack("{s:s*}", "Hold", name_at(holds, SW_ARRAY_LEN(holds), f->hold));
    char text[SW_ID_CHARS + 1];
    struct sw_id id;

    text_put(o, "Service", f->service, STACK_TEXT_MAX);
    text_put(o, "Text", f->text, STACK_TEXT_MAX);
    text_put(o, "Output", f->output, OUTPUT_MAX);
    text_put(o, "HeldBy", f->held_by, STACK_TEXT_MAX);
    if (f->task.len == sizeof(id.b)) {
        memcpy(id.b, f->task.data, sizeof(id.b));
        sw_id_format(&id, text);
        text_put(o, "TaskID", text, SW_ID_CHARS);
    }
    return o;
}

enum stack_state stack_present_state(const struct api *a, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = stack_of(a->view, r);

    return s->attempt->phase == STACK_PHASE(VERIFYING) && !s->attempt->is_withdrawn &&
                   stack_judge_is_paused(a->judge, r->name)
               ? STACK_IS_PAUSED
               : stack_state(s);
}

/* If the services have the last good revision, a rollback would leave it for an older one. */
static bool rollback_helps(const Swarm__V1__Stack *s)
{
    const Swarm__V1__StackRevision *now = stack_revision(s, s->target);
    const Swarm__V1__StackRevision *good = stack_revision(s, s->good);

    return now != NULL && good != NULL && now->fingerprint != good->fingerprint &&
           stack_previous(s) != NULL;
}

static void add_held(const Swarm__V1__Stack *s, json_t *failure)
{
    const Swarm__V1__StackRevision *r = stack_revision(s, s->target);
    json_t *list = json_array();

    for (size_t i = 0; i < s->attempt->n_held; i++) {
        json_t *held = json_object();

        text_put(held, "Service", s->attempt->held[i]->service, STACK_TEXT_MAX);
        text_put(held, "Image", s->attempt->held[i]->image, STACK_TEXT_MAX);
        (void)json_array_append_new(list, held);
    }
    (void)json_object_set_new(failure, "Held", list);
    state_put_int(failure, "Restores", r != nullptr ? (int64_t)r->restores : 0);
}

json_t *stack_describe_state(const struct api *a, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = stack_of(a->view, r);
    const Swarm__V1__StackAttempt *attempt = s->attempt;
    json_t *failure = stack_failure(s) != NULL ? failure_json(stack_failure(s)) : NULL;
    json_t *o = json_pack("{s:s,s:I,s:o*}", "State", stack_state_name(stack_present_state(a, r)),
                          "Revision", (json_int_t)s->target, "Failure", failure);

    if (failure != NULL && attempt->withdrawal_failure != NULL && stack_state(s) == STACK_IS_FAILED)
        (void)json_object_set_new(failure, "Withdrawal", failure_json(attempt->withdrawal_failure));
    api_put_flag(failure, "RollbackHelps", failure != NULL && rollback_helps(s));
    api_put_flag(failure, "Unwritten", failure != NULL && attempt->is_unwritten);
    if (failure != nullptr && attempt->n_left_data > 0)
        (void)json_object_set_new(failure, "LeftData",
                                  codec_strings(attempt->n_left_data, attempt->left_data));
    if (failure != nullptr && attempt->n_writers > 0)
        (void)json_object_set_new(failure, "Writers",
                                  codec_strings(attempt->n_writers, attempt->writers));
    if (failure != nullptr && attempt->n_held > 0)
        add_held(s, failure);
    api_put_flag(failure, "ChangesWork", failure != nullptr && stack_changes_work(s));
    if (attempt->n_completed_steps > 0)
        (void)json_object_set_new(
            failure != NULL ? failure : o, "CompletedSteps",
            codec_strings(attempt->n_completed_steps, attempt->completed_steps));
    return o;
}

/* ---- the routes ------------------------------------------------------------------------------ */

struct stack_list { /* it reads all services, and then the stacks */
    struct api_list list;
    const char *name; /* of the one stack that is requested, or NULL */
    json_t *modified;
    bool has_services;
    uint64_t key; /* of the last stack */
};

static json_t *revision_json(const Swarm__V1__StackRevision *r)
{
    static const char *const origins[] = { "deploy", "rollback", "found", "withdrawal" };
    static const char *const results[] = { "pending", "worked", "failed", "withdrawn",
                                           "superseded" };
    json_t *o = json_pack("{s:I,s:s*,s:s*}", "Number", (json_int_t)r->number, "Origin",
                          name_at(origins, SW_ARRAY_LEN(origins), r->origin), "Result",
                          name_at(results, SW_ARRAY_LEN(results), r->result));

    api_set_time(o, "Time", r->time_ns);
    text_put(o, "Author", r->author, STACK_TEXT_MAX);
    text_put(o, "Commit", r->commit, STACK_TEXT_MAX);
    text_put(o, "Failure", r->failure, STACK_TEXT_MAX);
    state_put_int(o, "Restores", (int64_t)r->restores);
    return o;
}

static json_t *stack_json(struct stack_list *l, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = stack_of(l->list.a->view, r);
    const Swarm__V1__StackRevision *previous = stack_previous(s);
    json_t *o = stack_describe_state(l->list.a, r), *revisions = json_array();

    l->list.work += WORK_STACK;
    for (size_t i = 0; i < s->n_revisions; i++)
        (void)json_array_append_new(revisions, revision_json(s->revisions[i]));
    text_put(o, "Name", r->name, STACK_TEXT_MAX);
    api_put_flag(o, "Replicate", s->replication == STACK_REPLICATION(ON));
    text_put(o, "ReplicationError", s->replication_error, STACK_TEXT_MAX);
    text_put(o, "DataFrom", s->data_from, STACK_TEXT_MAX);
    (void)json_object_update_new(
        o, json_pack("{s:I,s:I,s:I,s:o,s:o*,s:o}", "Serial", (json_int_t)s->serial, "GoodRevision",
                     (json_int_t)s->good, "PreviousRevision",
                     (json_int_t)(previous != NULL ? previous->number : 0), "Modified",
                     stack_modified_json(l->list.a->view, r, l->modified, &l->list.work), "Inputs",
                     json_loads(s->inputs, 0, NULL), "Revisions", revisions));
    return o;
}

/* Return: NULL if the request has not asked for it, or nothing is remembered. */
static json_t *removed_json(const struct stack_list *l)
{
    const Swarm__V1__RemovedStack *removed = http_query_bool(l->list.req, "removed", false)
                                                 ? stack_removed_find(l->list.a->view, l->name)
                                                 : nullptr;
    json_t *o;

    if (removed == nullptr)
        return nullptr;
    o = json_pack("{s:s,s:o*}", "State", "removed", "Inputs", json_loads(removed->inputs, 0, NULL));
    text_put(o, "Name", l->name, STACK_TEXT_MAX);
    text_put(o, "Commit", removed->commit, STACK_TEXT_MAX);
    return o;
}

/* @digest: NULL for any. */
static bool has_folder(const Swarm__V1__Stack *s, const char *digest)
{
    for (size_t i = 0; s != NULL && digest != NULL && i < s->n_folders; i++) {
        if (strcmp(s->folders[i], digest) == 0)
            return true;
    }
    return s != NULL && digest == NULL;
}

static int step(struct api_list *list, struct sw_err *err)
{
    struct stack_list *l = sw_container_of(list, struct stack_list, list);
    const struct view_object *o = l->has_services ? NULL : api_list_next(list, VIEW_SERVICE);
    const struct view *v = list->a->view;
    const Swarm__V1__Resource *r;

    if (o != NULL) {
        if (l->name == NULL || stack_owns(l->name, view_annotations(VIEW_SERVICE, o->msg)))
            stack_note_service(v, o->msg, l->modified, &list->work);
        return API_LIST_MORE;
    }
    l->has_services = true;
    if (l->name != NULL) {
        json_t *stack;

        r = resource_find(v, RESOURCE_STACK, l->name);
        stack = stack_of(v, r) != NULL ? stack_json(l, r) : removed_json(l);
        if (stack == nullptr)
            return sw_err_set(err, SW_E_NOT_FOUND, STACK_NOT_FOUND, l->name);
        api_list_dump(list, stack);
        sw_buf_putc(&list->out, '\n');
        return API_LIST_END;
    }
    r = resource_after(v, RESOURCE_STACK, l->key);
    if (r == NULL)
        return API_LIST_END;
    l->key = r->meta->key;
    if (has_folder(stack_of(v, r), http_query(list->req, "folder")))
        api_list_add(list, stack_json(l, r));
    return API_LIST_MORE;
}

static void fini(struct api_list *list)
{
    json_decref(sw_container_of(list, struct stack_list, list)->modified);
}

static void on_get(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct stack_list), NULL, step, fini };
    struct api *a = arg;
    struct stack_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l == NULL)
        return;
    l->name = http_arg(req, "name");
    l->modified = json_object();
    if (l->name != NULL)
        api_list_set_text(&l->list, "application/json");
    api_list_start(&l->list, view_count(a->view, VIEW_SERVICE));
}

/* A full name always wins. */
static json_t *short_names(const struct view *v, const char *stack, const char *list)
{
    json_t *found = json_array();

    for (size_t len; list != NULL && *list != '\0'; list += len + (list[len] == ',')) {
        SW_CLEANUP(sw_free_ptr)
        char *name = sw_asprintf("%s_%.*s", stack, (int)(len = strcspn(list, ",")), list);
        const char *word = name + strlen(stack) + 1;
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, name);

        if (o != NULL && stack_owns(stack, view_annotations(VIEW_SERVICE, o->msg)) &&
            view_by_name(v, VIEW_SERVICE, word) == NULL)
            (void)json_array_append_new(found, json_string(word));
    }
    return found;
}

/* GET /stacks/folders/{digest}?services=A,B: the stacks that were deployed from a folder, and for each those short
 * names that mean one of its services. The client thus resolves all its operands in one round trip. */
static void on_folder(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter_reading(a, req))
        return;
    list = json_array();
    resource_each(r, a->view, RESOURCE_STACK)
    {
        if (has_folder(stack_of(a->view, r), http_arg(req, "digest")))
            (void)json_array_append_new(
                list, json_pack("{s:s,s:o}", "Name", r->name, "Services",
                                short_names(a->view, r->name, http_query(req, "services"))));
    }
    http_reply_json(req, 200, list);
}

const struct http_route api_stack_read_routes[] = {
    { "GET", "/stacks", on_get, HTTP_BODY_WHOLE, 0 },
    { "GET", "/stacks/{name}", on_get, HTTP_BODY_WHOLE, 0 },
    { "GET", "/stacks/{name}/watch", stack_on_watch, HTTP_BODY_WHOLE, 0 },
    { "GET", "/stacks/{name}/replication", stack_on_replication, HTTP_BODY_WHOLE, 0 },
    /* After each GET /stacks/{name}/..., because a stack may be named "folders". */
    { "GET", "/stacks/folders/{digest}", on_folder, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/watch", stack_on_watch_services, HTTP_BODY_WHOLE, 0 },
    {},
};

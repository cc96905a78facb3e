/* SPDX-License-Identifier: Apache-2.0
 * secret_routes.c - secrets and configs: the same calls, but only a config shows its data. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"
#include "common/http/peer.h"
#include "common/json/member.h"
#include "common/rules/signal_name.h"
#include "manager/api/api_priv.h"
#include "manager/view/each.h"
#include "manager/view/revision.h"
#include "proto/pb.h"

static enum view_kind kind_of(const struct http_request *req)
{
    return strncmp(http_path(req), "/secrets", 8) == 0 ? VIEW_SECRET : VIEW_CONFIG;
}

/* Adds the extensions "Revision" and "KeptRevisions". They appear only after the content has been
 * replaced. */
static void add_revisions(json_t *j, const struct view *v, const struct view_object *o)
{
    json_t *kept = json_array();

    view_each(each, v, o->kind)
    {
        if (revision_owner(each->kind, each->msg) == o->key)
            (void)json_array_append_new(kept, json_integer((json_int_t)revision_held(each)));
    }
    (void)json_object_set_new(j, "Revision", json_integer((json_int_t)revision_held(o)));
    (void)json_object_set_new(j, "KeptRevisions", kept);
}

static json_t *object_json(const struct view *v, const struct view_object *o)
{
    json_t *j = api_head(o);

    (void)json_object_set_new(
        j, "Spec",
        o->kind == VIEW_SECRET
            ? codec_write(&codec_secret_spec, ((const Swarm__V1__Secret *)o->msg)->spec)
            : codec_write(&codec_config_spec, ((const Swarm__V1__Config *)o->msg)->spec));
    if (revision_held(o) > 1)
        add_revisions(j, v, o);
    return j;
}

static int step(struct api_list *l, struct sw_err *err)
{
    const struct view_object *o = api_list_next(l, kind_of(l->req));
    const struct docker_filters *f = l->filters;
    const Swarm__V1__Annotations *ann;

    (void)err;
    if (o == NULL)
        return API_LIST_END;
    ann = view_annotations(o->kind, o->msg);
    if (revision_owner(o->kind, o->msg) != 0 || !docker_filters_prefix(f, "id", o->id) ||
        !docker_filters_prefix(f, "name", ann->name) ||
        !docker_filters_match(f, "names", ann->name) ||
        !docker_filters_labels(f, "label", api_label, ann))
        return API_LIST_MORE;
    api_list_add(l, object_json(l->a->view, o));
    if (revision_held(o) > 1) /* add_revisions() has searched the list */
        l->work += view_count(l->a->view, o->kind) * API_WORK_OBJECT / 4;
    return API_LIST_MORE;
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id", "name", "names", "label", NULL };
    static const struct api_list_ops ops = { sizeof(struct api_list), keys, step, NULL };
    struct api *a = arg;
    struct api_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l != NULL)
        api_list_start(l, view_count(a->view, kind_of(req)));
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, kind_of(req)) : NULL;

    if (o != NULL)
        http_reply_json(req, 200, object_json(a->view, o));
}

static const struct codec *codec_of(enum view_kind kind)
{
    return kind == VIEW_SECRET ? &codec_secret_spec : &codec_config_spec;
}

static void create(struct http_request *req, void *arg)
{
    enum view_kind kind = kind_of(req);
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;
    void *spec = NULL;
    int r;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0 ||
        codec_decode(codec_of(kind), body, &spec, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    api_report_name(req, kind == VIEW_SECRET ? ((Swarm__V1__SecretSpec *)spec)->annotations
                                             : ((Swarm__V1__ConfigSpec *)spec)->annotations);
    w = api_write_new(a, req, api_ok_created);
    r = kind == VIEW_SECRET ? control_secret_create(a->control, spec, api_done, w, &err)
                            : control_config_create(a->control, spec, api_done, w, &err);
    if (r < 0)
        api_refuse(w, &err);
}

/* Reads the version and two extensions: users=all or users=others (the default: services outside
 * the object's stack), and signal=HUP. */
static int read_query(struct http_request *req, struct control_data_update *u, struct sw_err *err)
{
    const char *users = http_query(req, "users");
    const char *signal = http_query(req, "signal");

    u->all_users = users != NULL ? strcmp(users, "all") == 0 : signal != NULL;
    u->signal = signal != NULL ? (uint32_t)sw_signal(signal) : 0;
    if (users != NULL && !u->all_users && strcmp(users, "others") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid users: %s: must be all or others", users);
    if (signal != NULL && u->signal == 0)
        return sw_err_set(err, SW_E_INVALID, "invalid signal: %s", signal);
    return api_version_of(req, view_kind_name(u->kind), &u->version, err);
}

/* Absent members keep their values, except that the content and the template driver are always set
 * together. Docker's clients send empty content to mean "unchanged". @copy is a copy of the object,
 * from which @u borrows. */
static int read_update(struct http_request *req, void *copy, struct control_data_update *u,
                       struct sw_err *err)
{
    struct revision_fields f = revision_fields(u->kind, copy);
    void *spec = u->kind == VIEW_SECRET ? (void *)((Swarm__V1__Secret *)copy)->spec
                                        : (void *)((Swarm__V1__Config *)copy)->spec;
    json_auto_t *body = NULL;

    sw_wipe(f.data->data, f.data->len);
    f.data->len = 0;
    pb_set_string(f.templating, "");
    if (u->kind == VIEW_SECRET)
        pb_free(sw_steal(((Swarm__V1__SecretSpec *)spec)->generator));
    if (http_body_json(req, false, &body, err) < 0 ||
        codec_read(codec_of(u->kind), spec, body, err) < 0)
        return err->code;
    u->annotations = *f.annotations;
    u->data = *f.data;
    u->templating = *f.templating;
    u->generated = u->kind == VIEW_SECRET && ((Swarm__V1__SecretSpec *)spec)->generator != NULL;
    u->has_data = u->data.len > 0 ||
                  (http_query(req, "users") != NULL && docker_json_str(body, "Data") != NULL);
    return 0;
}

static void update(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr) void *copy = NULL;
    struct control_data_update u = { .kind = kind_of(req), .author = http_author(req) };
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, u.kind) : NULL;
    struct api_write *w;
    struct sw_err err;

    if (o == NULL)
        return;
    copy = pb_clone(o->msg);
    if (read_query(req, &u, &err) < 0 || read_update(req, copy, &u, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, api_ok_empty);
    if (control_data_update(a->control, o->id, &u, api_done, w, &err) < 0)
        api_refuse(w, &err);
    sw_wipe(u.data.data, u.data.len);
}

static void compare_digest(struct http_request *req, const struct view_object *o)
{
    const ProtobufCBinaryData *data = revision_fields(o->kind, o->msg).data;
    char hex[2 * SW_SHA256_BYTES + 1];
    uint8_t digest[SW_SHA256_BYTES];
    json_auto_t *body = NULL;
    struct sw_err err;

    if (http_body_json(req, false, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (strlen(sw_json_text(body, "Digest")) != sizeof(hex) - 1) {
        http_reply_error(req, 400, "Digest must be a SHA-256 in hexadecimal");
        return;
    }
    sw_sha256(data->len > 0 ? (const void *)data->data : "", data->len, digest);
    sw_hex(digest, sizeof(digest), hex);
    http_reply_json(req, 200,
                    json_pack("{s:b}", "Same",
                              sw_secret_equal(hex, sw_json_text(body, "Digest"), sizeof(hex))));
}

/* An extension for "stack diff": tells whether an update with this body would replace the content. */
static void compare(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr) void *copy = NULL;
    struct control_data_update u = { .kind = kind_of(req) };
    struct view_object *o = api_enter(arg, req) ? api_find(arg, req, u.kind) : NULL;
    struct sw_err err;

    if (o == NULL)
        return;
    if (http_query_bool(req, "digest", false)) {
        compare_digest(req, o);
        return;
    }
    copy = pb_clone(o->msg);
    if (read_update(req, copy, &u, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, json_pack("{s:b}", "Changed", control_data_is_new(o, &u)));
    sw_wipe(u.data.data, u.data.len);
}

static void remove_data(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    api_report_name_of_id(a, req, kind_of(req));
    w = api_write_new(a, req, api_ok_no_content);
    if (control_data_remove(a->control, kind_of(req), http_arg(req, "id"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_secret_routes[] = {
    { "GET", "/secrets", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/secrets/create", create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/secrets/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/secrets/{id}/update", update, HTTP_BODY_WHOLE, 0 },
    { "POST", "/secrets/{id}/compare", compare, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/secrets/{id}", remove_data, HTTP_BODY_WHOLE, 0 },
    { "GET", "/configs", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/configs/create", create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/configs/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/configs/{id}/update", update, HTTP_BODY_WHOLE, 0 },
    { "POST", "/configs/{id}/compare", compare, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/configs/{id}", remove_data, HTTP_BODY_WHOLE, 0 },
    {},
};

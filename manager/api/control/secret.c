/* SPDX-License-Identifier: Apache-2.0
 * secret.c - create, update and remove secrets and configs. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"
#include "common/rules/label.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"
#include "common/rules/service/generated_secret.h"
#include "common/template/service.h"
#include "manager/api/control/put.h"
#include "manager/api/control/rollback.h"
#include "manager/api/control/rotate.h"
#include "manager/api/control/submit.h"
#include "manager/https/certs/settings.h"
#include "manager/https/policy/labels.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/revision.h"
#include "proto/pb.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

static int check_size(enum view_kind kind, size_t len, struct sw_err *err)
{
    struct sw_err why;
    int r = kind == VIEW_SECRET ? sw_limit_secret(len, &why) : sw_limit_config(len, &why);

    return r < 0 ? sw_err_set(err, r, INVALID "%.400s", why.msg) : 0;
}

static int check_new(struct control *c, enum view_kind kind, const Swarm__V1__Annotations *a,
                     size_t len, struct sw_err *err)
{
    const char *what = view_kind_name(kind);
    const char *name = a != NULL ? a->name : "";
    struct sw_err why;

    if (sw_name_data(name, &why) < 0)
        return sw_err_set(err, why.code, INVALID "%.400s", why.msg);
    if (len > 0 && check_size(kind, len, err) < 0)
        return err->code;
    if (view_by_name(c->view, kind, name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "rpc error: code = AlreadyExists desc = %s %s already exists", what,
                          name);
    return 0;
}

/* Every client's "stack rm" removes the secrets with this label, and a generated one must outlive its
 * stack: it may be the only copy of the password for the data in a volume. */
static void remove_stack_label(Swarm__V1__Annotations *a)
{
    label_list_remove(a, SW_LABEL_STACK);
}

static int generate(Swarm__V1__SecretSpec *spec, struct sw_err *err)
{
    struct sw_generate g = sw_generate_default();
    size_t length = spec->generator->length, n;
    SW_CLEANUP(sw_free_ptr) uint8_t *text = NULL;

    if (spec->data.len > 0)
        return sw_err_set(err, SW_E_INVALID, INVALID "a generated secret cannot have data");
    if (sw_generate_set(&g, "charset", spec->generator->charset, err) < 0)
        return err->code;
    n = strlen(g.alphabet);
    text = sw_malloc(length);
    sw_random(text, length);
    for (size_t i = 0; i < length; i++) {
        while (text[i] >= 256 - 256 % n) /* these would make the first characters more likely */
            sw_random(&text[i], 1);
        text[i] = (uint8_t)g.alphabet[text[i] % n];
    }
    pb_set_bytes(&spec->data, text, length);
    sw_wipe(text, length);
    remove_stack_label(spec->annotations);
    return 0;
}

/* @spec is owned. Return: the secret or config, for pb_free(). */
static void *object_of(enum view_kind kind, void *spec)
{
    void *msg = pb_new(view_descriptor(kind));

    if (kind == VIEW_SECRET)
        ((Swarm__V1__Secret *)msg)->spec = spec;
    else
        ((Swarm__V1__Config *)msg)->spec = spec;
    return msg;
}

static const Swarm__V1__SecretGenerator *generator_of(enum view_kind kind, const void *msg)
{
    return kind == VIEW_SECRET ? ((const Swarm__V1__Secret *)msg)->spec->generator : NULL;
}

static int complete_new(struct control *c, enum view_kind kind, void *msg, struct sw_err *err)
{
    const Swarm__V1__SecretGenerator *g = generator_of(kind, msg);
    const struct revision_fields f = revision_fields(kind, msg);

    if (check_new(c, kind, *f.annotations, g != NULL ? g->length : f.data->len, err) < 0)
        return err->code;
    if (kind == VIEW_CONFIG)
        return sw_template_check_driver(*f.templating, sw_tmpl_bytes(f.data->data, f.data->len),
                                        err);
    return g != NULL ? generate(((Swarm__V1__Secret *)msg)->spec, err) : 0;
}

static int create(struct control *c, enum view_kind kind, void *spec, control_done *done, void *arg,
                  struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) void *msg = object_of(kind, spec);

    /* Only a deploy may make an empty secret, as Compose does. */
    if (complete_new(c, kind, msg, err) < 0 ||
        check_size(kind, revision_fields(kind, msg).data->len, err) < 0)
        return err->code;
    return control_create(c, kind, sw_steal(msg), done, arg, err);
}

int control_secret_create(struct control *c, Swarm__V1__SecretSpec *spec, control_done *done,
                          void *arg, struct sw_err *err)
{
    return create(c, VIEW_SECRET, spec, done, arg, err);
}

int control_config_create(struct control *c, Swarm__V1__ConfigSpec *spec, control_done *done,
                          void *arg, struct sw_err *err)
{
    return create(c, VIEW_CONFIG, spec, done, arg, err);
}

/* No update generates content, and only "secret update" (all_users) replaces it. A deploy that has the
 * present content makes the secret an ordinary one again. */
static int update_generator(const struct view_object *o, const struct control_data_update *u,
                            Swarm__V1__SecretSpec *next, struct sw_err *err)
{
    if (next->generator != NULL && !u->all_users && control_data_is_new(o, u))
        return sw_err_set(err, SW_E_INVALID, INVALID SW_GENERATE_NOT_REPLACED,
                          next->annotations->name);
    if (u->generated && next->generator == NULL)
        next->generator = pb_new(&swarm__v1__secret_generator__descriptor);
    if (!u->generated && u->has_data && !u->all_users)
        pb_free(sw_steal(next->generator));
    if (next->generator != NULL)
        remove_stack_label(next->annotations);
    return 0;
}

static int update_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const struct control_data_update *u = op;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Annotations *next = pb_clone(u->annotations);
    void *edit = txn_edit(x, o);

    if (control_version(o, u->version, err) < 0 ||
        (u->has_data && (u->data.len > 0 || u->all_users) &&
         check_size(o->kind, u->data.len, err) < 0))
        return err->code;
    if (strcmp(view_annotations(o->kind, o->msg)->name, next->name) != 0)
        return sw_err_set(err, SW_E_INVALID, INVALID "a %s can't be renamed",
                          view_kind_name(o->kind));
    pb_free(*revision_fields(o->kind, edit).annotations);
    *revision_fields(o->kind, edit).annotations = sw_steal(next);
    if (o->kind == VIEW_SECRET &&
        update_generator(o, u, ((Swarm__V1__Secret *)edit)->spec, err) < 0)
        return err->code;
    return rotate_content(c->view, o, u, x, err);
}

int control_data_put(struct control *c, struct txn *x, const struct stack_file *file,
                     struct sw_err *err)
{
    const enum view_kind kind = file->kind;
    SW_CLEANUP(pb_free_ptr) void *msg = object_of(kind, pb_clone(file->spec));
    const struct revision_fields f = revision_fields(kind, msg);
    const struct view_object *o = view_by_name(c->view, kind, (*f.annotations)->name);
    const bool generated = generator_of(kind, msg) != NULL;
    struct control_data_update u = { .kind = kind,
                                     .annotations = *f.annotations,
                                     .has_data = !generated,
                                     .data = file->data,
                                     .templating = *f.templating,
                                     .generated = generated,
                                     .author = file->author };

    if (o == NULL) {
        pb_set_bytes(f.data, file->data.data, file->data.len);
        if (complete_new(c, kind, msg, err) < 0)
            return err->code;
        (void)txn_create(x, kind, sw_steal(msg));
        return CONTROL_CREATED;
    }
    if (generated)
        remove_stack_label(u.annotations);
    if (!control_data_is_new(o, &u) && pb_equal(view_annotations(kind, o->msg), u.annotations) &&
        generated == (generator_of(kind, o->msg) != NULL))
        return CONTROL_KEPT;
    u.version = view_meta(o->msg)->version;
    if (update_make(c, &u, o, x, err) < 0)
        return err->code;
    return control_data_is_new(o, &u) ? CONTROL_NEW_CONTENT : CONTROL_UPDATED;
}

static void update_free(void *op)
{
    struct control_data_update *u = op;

    sw_wipe(u->data.data, u->data.len);
    sw_free(u->data.data);
    sw_free(u->templating);
    sw_free((char *)(uintptr_t)u->author);
    pb_free(u->annotations);
    sw_free(u);
}

int control_data_update(struct control *c, const char *what, const struct control_data_update *u,
                        control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change secret = { VIEW_SECRET, update_make, update_free };
    static const struct control_change config = { VIEW_CONFIG, update_make, update_free };
    struct control_data_update *op = sw_malloc(sizeof(*op));

    *op = *u;
    op->data = (ProtobufCBinaryData){ 0 };
    op->annotations = pb_clone(u->annotations);
    op->templating = sw_strdup(u->has_data ? u->templating : "");
    op->author = sw_strdup(u->author != NULL ? u->author : "");
    pb_set_bytes(&op->data, u->data.data, u->data.len);
    return control_change(c, u->kind == VIEW_SECRET ? &secret : &config, what, op, done, arg, err);
}

static int check_unused(struct control *c, const struct view_object *o, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf users = SW_BUF_INIT;
    unsigned n = 0;

    view_each(object, c->view, VIEW_SERVICE)
    {
        const Swarm__V1__Service *s = object->msg;

        if (revision_ref_to(s->spec->task, o->key).number != 0)
            sw_buf_printf(&users, "%s%s", n++ > 0 ? ", " : "", s->spec->annotations->name);
    }
    if (n == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID, INVALID "%s '%s' is in use by the following service%s: %s",
                      view_kind_name(o->kind), view_annotations(o->kind, o->msg)->name,
                      n > 1 ? "s" : "", sw_buf_str(&users));
}

static int remove_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    int r = check_unused(c, o, err);

    (void)op;
    if (r == 0)
        r = rollback_check_removal(c->view, o, err);
    if (r == 0)
        r = cert_check_secret_removal(c->view, o, err);
    if (r == 0)
        r = route_labels_check_removal(c->view, o, err);
    if (r == 0)
        txn_delete(x, o->kind, o->msg);
    return r;
}

int control_data_remove(struct control *c, enum view_kind kind, const char *what,
                        control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change secret = { VIEW_SECRET, remove_make, NULL };
    static const struct control_change config = { VIEW_CONFIG, remove_make, NULL };

    return control_change(c, kind == VIEW_SECRET ? &secret : &config, what, NULL, done, arg, err);
}

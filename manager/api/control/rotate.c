/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/rotate.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/template/service.h"
#include "manager/api/control/submit.h"
#include "manager/api/control/templates.h"
#include "manager/view/each.h"
#include "manager/view/revision.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"

/* Points every reference of @t to @key at revision @to. Revision 1 is left implicit, as earlier
 * versions store it. */
static void set_revision(Swarm__V1__TaskSpec *t, uint64_t key, const Swarm__V1__Revision *to)
{
    for (size_t i = 0; i < revision_refs(t); i++) {
        struct revision_ref ref = revision_ref_at(t, i);

        if (ref.key != key)
            continue;
        pb_free(*ref.revision);
        *ref.revision = to != NULL && to->number != 1 ? pb_clone(to) : NULL;
    }
}

/* ---- creating or updating a service ---------------------------------------------------------- */

/* Clients do not know about revisions. A service that was rolled back must not get the content that
 * broke it merely because it is scaled. It keeps its revision until the secret is updated again or
 * the service is updated with --force. Jobs always get the newest revision. */
static bool wants_newest(const Swarm__V1__Service *was, const Swarm__V1__TaskSpec *next,
                         const struct view_object *o)
{
    return view_meta(o->msg)->version > was->spec_base || was->job_status != NULL ||
           was->spec->task->force_update != next->force_update;
}

/* A rollback of a stack stores an earlier content again, as a new revision. */
static bool has_newest_content(const struct view *v, const struct view_object *o, uint64_t number)
{
    const struct view_object *earlier = revision_find(v, o->key, number);
    struct revision_fields f;

    if (earlier == NULL || earlier == o)
        return earlier == o;
    f = revision_fields(earlier->kind, earlier->msg);
    return !control_data_is_new(o, &(struct control_data_update){ .has_data = true,
                                                                  .data = *f.data,
                                                                  .templating = *f.templating });
}

void rotate_to_newest(const struct view *v, const Swarm__V1__TaskSpec *was,
                      Swarm__V1__TaskSpec *next)
{
    for (size_t i = 0; i < revision_refs(next); i++) {
        const struct view_object *o = view_object(v, revision_ref_at(next, i).key);
        const struct revision_ref had = revision_ref_to(was, o->key);
        Swarm__V1__Revision newest = SWARM__V1__REVISION__INIT;

        newest.number = revision_held(o);
        set_revision(next, o->key,
                     had.number != 0 && has_newest_content(v, o, had.number) ? *had.revision
                                                                             : &newest);
    }
}

void rotate_settle(const struct view *v, const Swarm__V1__Service *was, Swarm__V1__TaskSpec *next)
{
    for (size_t i = 0; i < revision_refs(next); i++) {
        const struct view_object *o = view_object(v, revision_ref_at(next, i).key);
        struct revision_ref had = revision_ref_to(was != NULL ? was->spec->task : NULL, o->key);
        Swarm__V1__Revision newest = SWARM__V1__REVISION__INIT;
        bool stays;

        newest.number = revision_held(o);
        stays = was != NULL && had.number != 0 &&
                (!wants_newest(was, next, o) || has_newest_content(v, o, had.number));
        set_revision(next, o->key, stays ? *had.revision : &newest);
    }
}

/* ---- updating the services that use new content ---------------------------------------------- */

/* Services in the object's own stack are skipped: stack deploy updates them right after their
 * secrets, so they get the new content and the new image in one update that can be rolled back as a
 * whole. Jobs are skipped because new content should not run them again, unless they have a
 * schedule: an update does not run those, and their next run needs the content. */
static bool is_skipped(const Swarm__V1__Service *s, const struct control_data_update *u)
{
    return (s->job_status != NULL && s->cron == NULL) ||
           (!u->all_users && stack_owns(stack_name_of(u->annotations), s->spec->annotations));
}

/* With a signal, the specifications of the existing tasks are changed along with the service's. The
 * orchestrator then has nothing to replace, and the nodes see that their tasks have new files. */
static void update_service(const struct view_service *s, uint64_t key,
                           const Swarm__V1__Revision *to, const char *author, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = pb_clone(s->s->spec);
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    Swarm__V1__Service *edit;

    set_revision(next->task, key, to);
    change.action = SPEC_ACTION(NEW_CONTENT);
    if (author != NULL)
        change.author = (char *)(uintptr_t)author;
    edit = control_respecify(x, s, sw_steal(next), &change);
    for (size_t i = 0; to->signal != 0 && i < edit->n_history; i++) {
        set_revision(edit->history[i]->task, key, to);
    }
}

/* ---- new content ----------------------------------------------------------------------------- */

bool control_data_is_new(const struct view_object *o, const struct control_data_update *u)
{
    struct revision_fields has = revision_fields(o->kind, o->msg);

    return u->has_data &&
           (u->data.len != has.data->len || strcmp(u->templating, *has.templating) != 0 ||
            (u->data.len > 0 && !sw_secret_equal(u->data.data, has.data->data, u->data.len)));
}

/* Creates the object that keeps the old content. It is proposed empty; see revision_expand(). */
static void keep_earlier(const struct view_object *o, struct txn *x)
{
    Swarm__V1__Lineage lineage = SWARM__V1__LINEAGE__INIT;
    Swarm__V1__Secret secret = SWARM__V1__SECRET__INIT;
    Swarm__V1__SecretSpec secret_spec = SWARM__V1__SECRET_SPEC__INIT;
    Swarm__V1__Config config = SWARM__V1__CONFIG__INIT;
    Swarm__V1__ConfigSpec config_spec = SWARM__V1__CONFIG_SPEC__INIT;

    lineage.of = o->key;
    lineage.revision = revision_held(o);
    secret.spec = &secret_spec;
    config.spec = &config_spec;
    secret.lineage = config.lineage = &lineage;
    txn_create(x, o->kind, pb_clone(o->kind == VIEW_SECRET ? &secret.base : &config.base));
}

static void replace(const struct view_object *o, const struct control_data_update *u, struct txn *x)
{
    const struct revision_fields f = revision_fields(o->kind, txn_edit(x, o));

    sw_wipe(f.data->data, f.data->len);
    if (*f.lineage == NULL)
        *f.lineage = pb_new(&swarm__v1__lineage__descriptor);
    pb_set_bytes(f.data, u->data.data, u->data.len);
    pb_set_string(f.templating, u->templating);
    (*f.lineage)->revision = revision_held(o) + 1;
    keep_earlier(o, x);
}

int rotate_content(const struct view *v, const struct view_object *o,
                   const struct control_data_update *u, struct txn *x, struct sw_err *err)
{
    Swarm__V1__Revision to = SWARM__V1__REVISION__INIT;

    to.number = revision_held(o);
    to.signal = u->signal;
    if (control_data_is_new(o, u)) {
        /* A secret can be any file, such as an archive of a project with its Compose file. */
        if (o->kind == VIEW_CONFIG &&
            sw_template_check_driver(u->templating, sw_tmpl_bytes(u->data.data, u->data.len), err) <
                0)
            return err->code;
        replace(o, u, x);
        to.number++;
    } else if (!u->all_users) {
        return 0;
    }
    view_each_service(s, v)
    {
        uint64_t has = revision_ref_to(s->s->spec->task, o->key).number;

        if (has == 0 || has == to.number || is_skipped(s->s, u))
            continue;
        if (to.signal != 0 && templates_variable_uses(v, s->s->spec, o->key))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "service %s has this %s in a variable, which cannot change in a "
                              "running task: update without a signal",
                              s->o->name, o->kind == VIEW_SECRET ? "secret" : "config");
        update_service(s, o->key, &to, u->author, x);
    }
    return 0;
}

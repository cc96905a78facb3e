/* SPDX-License-Identifier: Apache-2.0
 * rollback.c - turn a stored revision into the draft of a request, and say how it differs from what runs. */
#include <inttypes.h>
#include <string.h>

#include "common/json/codec.h"
#include "common/json/member.h"
#include "manager/api/stack/request.h"
#include "manager/stack/downgrade.h"
#include "manager/stack/steps.h"
#include "manager/view/revision.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

/* ---- the revision ---------------------------------------------------------------------------- */

static const Swarm__V1__StackRevision *default_revision(const struct stack_request *r,
                                                        const Swarm__V1__Stack *s)
{
    SW_CLEANUP(stack_draft_fini) struct stack_draft found = { 0 };

    /* What came before a change by hand is the current revision. */
    if (s->target != 0 && s->target == s->good && stack_draft_find(&found, r->a->view, r->name))
        return stack_revision(s, s->target);
    return stack_previous(s);
}

static int choose_revision(struct stack_request *r, const Swarm__V1__Stack *s, struct sw_err *err)
{
    const uint64_t to = (uint64_t)sw_json_int(r->body, "To");
    const Swarm__V1__StackRevision *chosen;

    if (s == NULL || s->n_revisions == 0)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "stack %s has no revisions; the next deploy records them", r->name);
    chosen = to != 0 ? stack_revision(s, to) : default_revision(r, s);
    /* The response to the same request was lost. */
    if (to == 0 && json_object_get(r->body, "Base") != NULL &&
        s->attempt->kind == STACK_KIND(ROLLBACK) &&
        s->attempt->base_serial == (uint64_t)sw_json_int(r->body, "Base"))
        chosen = stack_revision(s, s->attempt->restores);
    if (chosen == NULL && to != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "stack %s has no revision %llu", r->name,
                          (unsigned long long)to);
    if (chosen == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "stack %s has no earlier revision that has worked", r->name);
    r->restores = chosen->number;
    return 0;
}

static bool is_skipped(const struct stack_request *r, const Swarm__V1__StackService *item)
{
    return stack_runs_once(item, stack_revision(stack_find(r->a->view, r->name), r->restores));
}

/* ---- services that keep their specification -------------------------------------------------- */

static bool lists(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *each = json_string_value(json_array_get(list, i));

        if (each != nullptr && strcmp(each, text) == 0)
            return true;
    }
    return false;
}

static int check_downgrades(const struct stack_request *r, struct sw_err *err)
{
    const json_t *names = json_object_get(r->body, "Downgrade");

    if (names != nullptr && (!json_is_array(names) || json_array_size(names) > STACK_OBJECTS_MAX))
        return sw_err_set(err, SW_E_INVALID, "Downgrade must be a list of at most %d services",
                          STACK_OBJECTS_MAX);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (name == nullptr || sw_strmap_get(&r->names[VIEW_SERVICE], name) == nullptr)
            return sw_err_set(err, SW_E_INVALID,
                              "revision %" PRIu64 " of stack %s has no service %.200s; names begin "
                              "with that of the stack, as in %s_db",
                              r->restores, r->name, name != nullptr ? name : "", r->name);
    }
    return 0;
}

/* A service that is created has no specification to keep. It may have been removed, or renamed since. */
static void check_creation(struct stack_request *r, const struct stack_return *to,
                           Swarm__V1__ServiceSpec *spec)
{
    const char *name = spec->annotations->name, *writer, *image;
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;

    stack_claims_add_service(r, spec, nullptr); /* "stack claim" may have given it other data */
    image = stack_find_newer_successor(to, spec, &r->names[VIEW_SERVICE], &writer);
    if (image == nullptr)
        return;
    text = sw_asprintf("it would run %.*s on data that %s has written under the newer image %.*s, "
                       "which may have converted it",
                       (int)strcspn(spec->task->container->image, "@"),
                       spec->task->container->image, writer, (int)strcspn(image, "@"), image);
    stack_refuse(r, VIEW_SERVICE, name, text);
    api_put_flag(json_array_get(r->refusals, json_array_size(r->refusals) - 1), "IsDowngrade",
                 true);
}

static void hold_newer_images(struct stack_request *r, const Swarm__V1__Stack *stack)
{
    const struct stack_return to = { .view = r->a->view, .stack = stack, .revision = r->restores };
    struct stack_draft *d = &r->draft;
    const size_t n = d->services.n + d->kept.n;

    for (size_t i = 0; i < n; i++) {
        Swarm__V1__StackItem *item = stack_draft_service_at(d, i);
        Swarm__V1__ServiceSpec *spec = item->service->spec;
        const struct view_service *s = view_service_by_name(to.view, spec->annotations->name);
        const char *image;

        if (is_skipped(r, item->service) ||
            lists(json_object_get(r->body, "Downgrade"), spec->annotations->name))
            continue;
        if (s == nullptr) {
            check_creation(r, &to, spec);
        } else if (stack_owns(r->name, s->s->spec->annotations) &&
                   (image = stack_find_newer_writer(&to, spec->annotations->name, spec)) !=
                       nullptr) {
            (void)json_object_set_new(r->held, spec->annotations->name, json_string(image));
            stack_draft_hold(d, to.view, item, &r->names[VIEW_SERVICE]);
        }
    }
}

/* In a revision that has not worked, a service may only have waited for the removal of one that had left the file. */
static void check_second_writers(struct stack_request *r)
{
    const struct stack_draft *d = &r->draft;

    for (size_t i = 0; i < d->kept.n; i++) {
        const Swarm__V1__ServiceSpec *kept = d->kept.v[i]->service->spec;

        for (size_t k = 0; k < d->services.n; k++) {
            const Swarm__V1__ServiceSpec *spec = d->services.v[k]->service->spec;
            SW_CLEANUP(sw_free_ptr) char *text = nullptr;

            if (shared_mount_find(spec, kept) == nullptr ||
                (view_service_by_name(r->a->view, kept->annotations->name) != nullptr &&
                 view_service_by_name(r->a->view, spec->annotations->name) != nullptr))
                continue;
            text = sw_asprintf("it would write to the same data as %s, which was not in the file "
                               "of that revision. "
                               "The revision has not worked, so choose another, or deploy its "
                               "files with --allow-older",
                               kept->annotations->name);
            stack_refuse(r, VIEW_SERVICE, spec->annotations->name, text);
        }
    }
}

int stack_rollback_read(struct stack_request *r, struct sw_err *err)
{
    const Swarm__V1__Stack *s = stack_find(r->a->view, r->name);
    struct stack_draft *d = &r->draft;

    if (choose_revision(r, s, err) < 0 ||
        stack_draft_load(d, r->a->view, stack_manifest(r->a->view, s, r->restores), err) < 0)
        return err->code;
    for (size_t i = 0; i < d->services.n + d->kept.n; i++)
        sw_strmap_set(&r->names[VIEW_SERVICE],
                      stack_draft_service_at(d, i)->service->spec->annotations->name, r);
    if (check_downgrades(r, err) < 0)
        return err->code;
    if (stack_revision(s, r->restores)->result != STACK_RESULT(WORKED))
        check_second_writers(r);
    hold_newer_images(r, s);
    for (size_t i = 0; i < d->networks.n; i++) {
        sw_strmap_set(&r->names[VIEW_NETWORK], d->networks.v[i]->network->annotations->name, r);
        (void)json_array_append_new(r->objects, json_object());
    }
    for (size_t i = 0; i < d->files.n; i++) {
        const struct stack_file f = stack_file_of(d->files.v[i], NULL);

        sw_strmap_set(&r->names[f.kind], stack_file_name(&f), r);
    }
    return 0;
}

/* ---- one service ----------------------------------------------------------------------------- */

/* The leader asks no registry. The client does, and repeats the request. Stored credentials show that there is one. */
void stack_rollback_check_image(struct stack_request *r, const struct view_service *s,
                                const Swarm__V1__StackService *item)
{
    const Swarm__V1__ContainerSpec *c = item->spec->task->container;
    const char *digest = stack_image_digest(c);
    SW_CLEANUP(sw_free_ptr) char *image = nullptr;
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;

    if (*digest == '\0' || item->spec->registry_auth[0] != '\0' || is_skipped(r, item) ||
        (s != nullptr && strcmp(digest, stack_image_digest(s->s->spec->task->container)) == 0) ||
        r->a->o.image_is_missing == nullptr || !r->a->o.image_is_missing(r->a->o.arg, digest))
        return;
    image = sw_asprintf("%.*s@%s", (int)strcspn(c->image, "@"), c->image, digest);
    if (lists(json_object_get(r->body, "InRegistry"), image))
        return;
    text = sw_asprintf("no node that is up has its image %s, and no registry is known to have it\n"
                       "  To go back, start a node that has it, or deploy the files of that "
                       "revision with --allow-older",
                       image);
    stack_refuse(r, VIEW_SERVICE, item->spec->annotations->name, text);
    api_put_string(json_array_get(r->refusals, json_array_size(r->refusals) - 1), "MissingImage",
                   image);
}

/* As the client of a deploy would compare it: with the names of networks, and the revisions of secrets and configs. */
static json_t *comparable_json(const struct view *v, const Swarm__V1__ServiceSpec *given,
                               bool with_digest)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = pb_clone(given);
    const Swarm__V1__ContainerSpec *c = given->task->container;
    json_t *o, *container;

    stack_unbind(v, spec);
    o = codec_write(&codec_service_spec, spec);
    container = json_object_get(json_object_get(o, "TaskTemplate"), "ContainerSpec");
    if (with_digest)
        (void)json_object_set_new(container, "ImageDigest", json_string(c->image_digest));
    for (size_t i = 0; i < revision_refs(given->task); i++) {
        json_t *ref = i < c->n_secrets
                          ? json_array_get(json_object_get(container, "Secrets"), i)
                          : json_array_get(json_object_get(container, "Configs"), i - c->n_secrets);

        (void)json_object_set_new(ref, "Revision",
                                  json_integer((json_int_t)revision_ref_at(given->task, i).number));
    }
    return o;
}

void stack_rollback_describe(const struct stack_request *r, const struct view_service *s,
                             const Swarm__V1__StackService *item,
                             const Swarm__V1__ServiceSpec *next, json_t *entry)
{
    json_t *held = json_object_get(r->held, item->spec->annotations->name);
    bool has_same_name;

    api_put_flag(entry, "IsSkipped", is_skipped(r, item));
    if (held != nullptr)
        (void)json_object_set(entry, "HeldImage", held);
    if (s == nullptr)
        return;
    api_put_flag(entry, "IsStopped", s->s->stopped_ns != 0 && !s->s->stopped_with_stack);
    api_put_flag(entry, "StartsAgain", s->s->stopped_with_stack);
    if (item->n_restarts_with > 0)
        (void)json_object_set_new(entry, "RestartsWith",
                                  codec_strings(item->n_restarts_with, item->restarts_with));
    if (next == nullptr)
        return;
    has_same_name = strcmp(s->s->spec->task->container->image, next->task->container->image) == 0;
    (void)json_object_set_new(entry, "PreviousSpec",
                              comparable_json(r->a->view, s->s->spec, has_same_name));
    (void)json_object_set_new(entry, "Spec", comparable_json(r->a->view, next, has_same_name));
}

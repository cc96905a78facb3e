/* SPDX-License-Identifier: Apache-2.0
 * migration.c - a deploy waits, and a rollback is refused, while it could end a running migration, or restart the database under it.
 *
 * The request is not stored meanwhile: its client repeats it. So the deploy that has started the migration goes on, and tasks are restarted as usual. */
#include "manager/view/stack/migration.h"

#include <string.h>

#include "common/json/member.h"
#include "common/rules/service/depends_on.h"
#include "manager/api/stack/request.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

/* True if @r removes the service @s, or gives it another specification. */
static bool changes(const struct stack_request *r, const struct view_service *s)
{
    const Swarm__V1__StackService *given = stack_member_item(r->a->view, s->s);

    for (size_t i = 0; i < r->draft.services.n; i++) {
        const Swarm__V1__StackService *item = r->draft.services.v[i]->service;

        if (strcmp(item->spec->annotations->name, s->s->spec->annotations->name) == 0)
            return mode_is_job(item->spec) || stack_service_is_modified(r->a->view, s->s) ||
                   stack_fingerprint(item->spec, true) != stack_fingerprint(given->spec, true) ||
                   (r->secrets_change && item->spec->task->container->n_secrets > 0);
    }
    for (size_t i = 0; i < r->removed.n; i++) {
        if (r->removed.v[i] == s->o->key)
            return true;
    }
    return false;
}

/* A rollback does not run one that runs to completion. */
static bool changes_a_dependency(const struct stack_request *r, const struct view_service *s)
{
    const struct sw_labels labels = service_labels(s->s->spec);
    struct sw_dependencies all;
    struct sw_label_err ignored;
    bool found = false;

    (void)sw_dependencies_parse(&labels, &all, &ignored);
    for (size_t i = 0; i < all.n && !found; i++) {
        const struct view_service *other = view_service_by_name(r->a->view, all.v[i].service);

        found = other != nullptr && changes(r, other) &&
                (r->kind == STACK_KIND(DEPLOY) || !stack_runs_to_completion(r->a->view, other));
    }
    return found;
}

/* "service stop" refuses a job, and would make the next deploy fail. */
static void refuse(struct stack_request *r, const struct view_task *t)
{
    const char *id = t->t->status->container_id;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, "it is still running, and ending it could damage the data");
    if (*id != '\0' && t->node != nullptr)
        sw_buf_printf(&text, "\n  If it hangs, run \"swarm stop %.12s\" on node %s", id,
                      view_node_name(t->node));
    stack_refuse(r, VIEW_SERVICE, t->service->s->spec->annotations->name, sw_buf_str(&text));
    api_put_flag(json_array_get(r->refusals, json_array_size(r->refusals) - 1), "IsRunning", true);
}

/* @target: the revision that the stack has; NULL without a record, and then no service is a step. */
static bool must_wait(const struct stack_request *r, const Swarm__V1__StackRevision *target,
                      const struct view_service *s)
{
    const bool is_step = target != nullptr && stack_is_step(r->a->view, s->s);

    /* It leaves a running step alone. */
    if (r->kind == STACK_KIND(ROLLBACK))
        return (!is_step && changes(r, s)) || changes_a_dependency(r, s);
    /* So does the repetition of a revision. The file of a step need not name the services that it uses. */
    if (is_step)
        return stack_draft_fingerprint(&r->draft) != target->fingerprint;
    return docker_json_bool(r->body, "Project", false) &&
           (changes(r, s) || changes_a_dependency(r, s));
}

void stack_check_migrations(struct stack_request *r)
{
    const struct view *v = r->a->view;
    const Swarm__V1__Stack *stack = stack_find(v, r->name);
    const Swarm__V1__StackRevision *target =
        stack != nullptr ? stack_revision(stack, stack->target) : nullptr;
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    /* A record without a target is that of a removal. */
    if ((stack != nullptr && target == nullptr) ||
        json_array_size(r->refusals) + json_array_size(r->missing) > 0)
        return;
    stack_list_services(v, r->name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *s = view_service(v, all.v[i]);
        const struct view_task *t = stack_find_migration(v, s);

        if (t != nullptr && must_wait(r, target, s))
            refuse(r, t);
    }
}

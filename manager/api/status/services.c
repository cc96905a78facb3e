/* SPDX-License-Identifier: Apache-2.0
 * services.c - the services that do not run as specified, the stacks that are not as last deployed,
 * and the numbers of the others. */
#include "manager/api/stack/describe.h"
#include "manager/api/stack/modified.h"
#include "manager/api/status/sections.h"
#include "manager/https/policy/health.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/why/text.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"

#define UPDATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

/* Return: the state of an update or rollback that has not ended, as in UpdateStatus; else NULL. */
static const char *unfinished_update(const Swarm__V1__UpdateStatus *u)
{
    if (u == NULL || u->state == UPDATE(UNKNOWN) || u->state == UPDATE(COMPLETED) ||
        u->state >= UPDATE(ROLLBACK_COMPLETED))
        return NULL;
    return update_state_name(u);
}

static void count_service(struct status_services *s, const struct view_service *v)
{
    s->total++;
    if (stack_name_of(v->s->spec->annotations) != NULL)
        (void)json_object_set_new_nocheck(s->stacks, stack_name_of(v->s->spec->annotations),
                                          json_true());
}

static void end_service(struct status_services *s, struct api_list *l, const struct view_service *v)
{
    const char *update = unfinished_update(v->s->update_status);
    const enum health health = health_finish(&s->health, v, s->proxy_problem, sw_now_ms());
    const struct sw_verdict *verdict = &s->health.verdict;
    json_t *o;

    count_service(s, v);
    if (health <= HEALTH_WORKING) {
        s->stopped += v->s->stopped_ns != 0;
        s->jobs += v->s->stopped_ns == 0 && verdict->service.is_job;
        s->converged += v->s->stopped_ns == 0 && !verdict->service.is_job;
        return;
    }
    o = json_pack("{s:s,s:s,s:I,s:I}", "ID", v->o->id, "Health", health_name(health),
                  "RunningTasks", (json_int_t)verdict->running, "DesiredTasks",
                  (json_int_t)verdict->desired);
    api_put_text(o, "Name", v->s->spec->annotations->name);
    api_put_text(o, "Stack", stack_name_of(v->s->spec->annotations));
    api_put_text(o, "UpdateState", update);
    api_put_flag(o, "AwaitsPromotion", update != NULL && v->s->update_status->awaits_promotion);
    api_list_add(l, o);
}

static void step_tasks(struct status_services *s, struct api_list *l)
{
    const struct view_task *t = view_as_task(api_list_advance(l, &s->tasks));
    const struct view_service *v;

    if (t != NULL) {
        health_add(&s->health, t, sw_now_ms());
        l->work += API_WORK_OBJECT;
        return;
    }
    v = view_service(l->a->view, s->tasks.owner);
    view_cursor_close(&s->tasks);
    if (v != NULL)
        end_service(s, l, v);
}

static bool step_stacks(struct status_services *s, struct api_list *l)
{
    const struct view *v = l->a->view;
    const Swarm__V1__Resource *r = resource_after(v, RESOURCE_STACK, s->stack);
    json_auto_t *modified = NULL;
    enum stack_state state;

    if (r == NULL) {
        const bool knows_nodes =
            l->a->o.is_leader(l->a->o.arg) && !unconfirmed_any(api_unconfirmed(l->a), v);

        status_close_list(l, json_pack("{s:i,s:o*}", "Total", (int)json_object_size(s->stacks),
                                       "Survival",
                                       knows_nodes ? survival_json(&s->survival, l->a) : NULL));
        return false;
    }
    s->stack = r->meta->key;
    if (stack_of(v, r) == NULL)
        return true;
    (void)json_object_set_new_nocheck(s->stacks, r->name, json_true());
    modified = stack_modified_json(v, r, s->modified, &l->work);
    state = stack_present_state(l->a, r);
    if (state != STACK_IS_DONE || json_array_size(modified) > 0)
        api_list_add(l, json_pack("{s:o,s:s,s:I,s:O,s:o*}", "Name", why_text(r->name), "State",
                                  stack_state_name(state), "Revision",
                                  (json_int_t)stack_of(v, r)->target, "Modified", modified,
                                  "ChangesWork",
                                  stack_changes_work(stack_of(v, r)) ? json_true() : NULL));
    return true;
}

bool status_services_step(struct status_services *s, struct api_list *l)
{
    const struct view_service *v;

    if (problem_monitor_recount(l->a->o.problems)) {
        l->work += API_WORK_SLICE;
        return true;
    }
    if (s->stacks == NULL) {
        s->proxy_problem = https_health_problem(l->a->view);
        s->stacks = json_object();
        s->modified = json_object();
        status_open_list(l, "Services", "Unconverged");
    }
    if (s->has_services)
        return step_stacks(s, l);
    if (s->tasks.view != NULL) {
        step_tasks(s, l);
        return true;
    }
    v = view_as_service(api_list_next(l, VIEW_SERVICE));
    if (v != NULL) {
        stack_note_service(l->a->view, v->s, s->modified, &l->work);
        survival_add(&s->survival, l->a, v, &l->work);
        health_begin(&s->health, problem_monitor_failures(l->a->o.problems), api_unconfirmed(l->a),
                     v);
        view_cursor_open_tasks(&s->tasks, l->a->view, v->o->key);
        return true;
    }
    status_close_list(l, json_pack("{s:i,s:i,s:i,s:i}", "Total", s->total, "Converged",
                                   s->converged, "Stopped", s->stopped, "Jobs", s->jobs));
    status_open_list(l, "Stacks", "States");
    s->has_services = true;
    return true;
}

void status_services_fini(struct status_services *s)
{
    view_cursor_close(&s->tasks);
    health_fini(&s->health);
    sw_free(s->proxy_problem);
    json_decref(s->stacks);
    json_decref(s->modified);
    survival_fini(&s->survival);
}

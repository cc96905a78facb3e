/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/stop.h"

#include "common/base/alloc.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/stack/state.h"

bool stack_service_runs(const struct view_service *s)
{
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (task_is_live(t) && status_state(t) >= SWARM__V1__TASK_STATE__TASK_STARTING)
            return true;
    }
    return false;
}

static bool can_stop(const Swarm__V1__Service *s)
{
    const bool is_plain_job = s->job_status != NULL && s->cron == NULL;
    const bool is_skipped = s->skipped_version != 0 && s->skipped_version == s->spec_version;

    return !is_plain_job && !is_skipped;
}

int stack_check_jobs(const struct view *v, const char *name, struct sw_err *err)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    stack_list_services(v, name, &all);
    for (size_t i = all.n; i-- > 0;) {
        const struct view_service *s = view_service(v, all.v[i]);

        if (!can_stop(s->s) && stack_service_runs(s))
            return sw_err_set(err, SW_E_CONFLICT, "%s is running: wait for it to end, or remove it",
                              s->s->spec->annotations->name);
    }
    return 0;
}

int stack_stop(struct txn *x, const struct view *v, const char *name, int64_t now_ns,
               struct sw_err *err)
{
    const Swarm__V1__Stack *stack = stack_find(v, name);
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    if (stack != NULL && stack_state(stack) < STACK_IS_PAUSED)
        return sw_err_set(err, SW_E_CONFLICT,
                          "stack %s is being deployed, rolled back or removed: wait for the result",
                          name);
    if (stack_check_jobs(v, name, err) < 0)
        return err->code;
    stack_list_services(v, name, &all);
    /* A large stack needs several transactions, and a service is usually newer than its dependencies. */
    for (size_t i = all.n; i-- > 0;) {
        const struct view_service *s = view_service(v, all.v[i]);
        Swarm__V1__Service *edit;

        if (!can_stop(s->s) || s->s->stopped_ns != 0)
            continue;
        edit = txn_edit_service(x, s);
        rollout_stop(edit, now_ns);
        edit->stopped_with_stack = true;
        txn_mark(x);
    }
    return 0;
}

void stack_start(struct txn *x, const struct view *v, const char *name)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    stack_list_services(v, name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *s = view_service(v, all.v[i]);

        if (s->s->stopped_ns != 0)
            rollout_start(txn_edit_service(x, s));
        txn_mark(x);
    }
}

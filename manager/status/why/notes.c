/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/notes.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/service/depends_on.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/scheduler/policy/move_plan.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/view/cron_job.h"
#include "manager/view/each.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"

#define LONG_DELAY_NS (10 * SW_NS_PER_S) /* a shorter restart delay needs no advice */

static void explain_allocation(const struct view *v, const struct view_service *s, int64_t now_ns,
                               struct sw_buf *out)
{
    (void)v;
    (void)now_ns;
    sw_buf_puts(out, s->s->allocation_error);
}

static void explain_update(const struct view *v, const struct view_service *s, int64_t now_ns,
                           struct sw_buf *out)
{
    const Swarm__V1__UpdateStatus *u = s->s->update_status;

    (void)v;
    (void)now_ns;
    if (u == NULL || u->state == SWARM__V1__UPDATE_STATUS__STATE__COMPLETED)
        return;
    sw_buf_puts(out, u->message);
    if (strstr(u->message, u->failure) == NULL)
        sw_buf_printf(out, "; the cause: %s", u->failure);
}

static void explain_stop(const struct view *v, const struct view_service *s, int64_t now_ns,
                         struct sw_buf *out)
{
    (void)v;
    (void)now_ns;
    if (s->s->stopped_ns != 0)
        sw_buf_puts(out, "the service is stopped until \"service start\"");
    else if (verdict_input_service(s->s).is_skipped)
        sw_buf_puts(out, "a rollback has restored this version without running it again");
}

static void explain_restart_policy(const struct view *v, const struct view_service *s,
                                   int64_t now_ns, struct sw_buf *out)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    static const Swarm__V1__RestartPolicy on_failure = {
        .condition = SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE
    };
    const Swarm__V1__RestartPolicy *p =
        compose_ends_on_success(spec, spec->task) ? &on_failure : spec->task->restart;
    SW_CLEANUP(sw_verdict_fini)
    struct sw_verdict verdict = { .service = verdict_input_service(s->s) };
    uint64_t n_live = 0;

    (void)v;
    (void)now_ns;
    if (!mode_is_replicated(spec) || s->s->stopped_ns != 0 || p == NULL ||
        (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__ANY && p->max_attempts == 0))
        return;
    service_each_task(t, s)
    {
        const struct sw_verdict_task in = verdict_input_task(t);

        n_live += task_is_live(t->t);
        sw_verdict_add(&verdict, &in);
    }
    if (n_live >= spec->replicated->replicas || n_live == s->n_tasks)
        return;
    sw_verdict_finish(&verdict, 0);
    sw_buf_printf(out, "%llu of %llu replicas have %s; the restart policy allows ",
                  (unsigned long long)(spec->replicated->replicas - n_live),
                  (unsigned long long)spec->replicated->replicas,
                  n_live + verdict.available - verdict.running >= verdict.desired ? "completed"
                                                                                  : "no task");
    if (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__NONE) {
        sw_buf_puts(out, "no restart");
        return;
    }
    if (p->max_attempts != 0)
        sw_buf_printf(out, "at most %llu ", (unsigned long long)p->max_attempts);
    sw_buf_puts(out, p->max_attempts == 1 ? "restart" : "restarts");
    if (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE)
        sw_buf_puts(out,
                    p->max_attempts != 0 ? ", and only after a failure" : " only after a failure");
}

static void advise_on_dependencies(const struct view *v, const struct view_service *s,
                                   int64_t now_ns, struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf waits = SW_BUF_INIT;

    dependency_explain(v, s, now_ns, &waits);
    if (waits.len > 0)
        sw_buf_printf(out,
                      "to start the task now without its dependencies, run \"swarm service update "
                      "--label-rm " SW_LABEL_DEPENDS_ON " %s\"",
                      s->s->spec->annotations->name);
}

static void advise_on_delay(const struct view *v, const struct view_service *s, int64_t now_ns,
                            struct sw_buf *out)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;

    (void)v;
    if (!mode_is_replicated(spec) && spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE_GLOBAL)
        return;
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->desired != SWARM__V1__TASK_STATE__TASK_READY || status_ended(t) ||
            (int64_t)t->start_after_ns < now_ns + LONG_DELAY_NS)
            continue;
        sw_buf_printf(out,
                      "to end the restart delay now, run \"swarm service restart %s\", which "
                      "replaces all tasks",
                      spec->annotations->name);
        return;
    }
}

service_note *const service_notes[] = {
    explain_stop,
    explain_allocation,
    explain_update,
    explain_restart_policy,
    advise_on_delay,
    dependency_explain,
    advise_on_dependencies,
    autoscale_explain,
    cron_job_explain,
    move_plan_explain,
    NULL, /* the end */
};

#define COPIES_NAMED_MAX 5

/* If other replicas have their own copies, the name of the volume alone does not select one in the backup. */
static void advise_on_backup(const struct view *v, const Swarm__V1__Volume *record,
                             const struct inspect_volume *awaited, struct sw_buf *out)
{
    const char *source = NULL;
    size_t n_current = 0;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        n_current += copy->n_users > 0;
        if (copy->n_users > 0 && view_node(v, copy->node) == view_node(v, awaited->node))
            source = source == NULL ? node_argument_of_copy(v, copy) : "FORMER-NODE";
    }
    sw_buf_puts(out, out->len > 0 ? "; " : "");
    sw_buf_puts(out, "to continue from a scheduled backup, run \"swarm volume restore ");
    if (n_current > (source != NULL ? 1 : 0))
        sw_buf_printf(out, "%s/", source != NULL ? source : "FORMER-NODE");
    sw_buf_printf(out,
                  "%s\", or from an export, \"swarm volume import --use -i FILE NODE/%s\"; both "
                  "lack the later writes",
                  awaited->name, awaited->name);
}

void why_volume_advice(const struct view *v, const struct inspect_volume *awaited,
                       struct sw_buf *out)
{
    const Swarm__V1__Volume *record = volume_record(v, awaited->name);
    const struct view_node *node = view_node(v, awaited->node);
    const char *choice = NULL;
    size_t n = 0;

    if (awaited->name[0] == '\0' || moving_volume_find(v, awaited->name, 0) != NULL)
        return;
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        bool is_down = volume_copy_is_unavailable(v, copy);

        if (copy->node == awaited->node || view_node(v, copy->node) == NULL)
            continue;
        if (n++ < COPIES_NAMED_MAX)
            sw_buf_printf(out, "%s%s (%s%s)", n == 1 ? "other copies: " : ", ",
                          node_argument_of_copy(v, copy),
                          copy->n_users > 0 ? "used by other tasks" : volume_copy_state(copy),
                          is_down ? ", down" : "");
        if (!is_down && copy->n_users == 0 && volume_node_is_down(node))
            choice = choice == NULL ? node_argument_of_copy(v, copy) : "NODE";
    }
    if (n > COPIES_NAMED_MAX)
        sw_buf_printf(out, " and %zu more", n - COPIES_NAMED_MAX);
    if (choice != NULL)
        sw_buf_printf(out,
                      "; to continue with another copy, run \"swarm volume use %s/%s\", which "
                      "leaves the current data behind",
                      choice, awaited->name);
    else if (volume_node_is_down(node) && folder_is_name(awaited->name))
        sw_buf_printf(out,
                      "%sto continue with other files, put them into folder %s of another node and "
                      "run \"swarm volume use NODE/%s\"",
                      n > 0 ? "; " : "", awaited->name, awaited->name);
    else if (volume_node_is_down(node))
        advise_on_backup(v, record, awaited, out);
    if (choice != NULL && !volume_has_current_copy(record))
        sw_buf_printf(out, "; to start without data, run \"swarm volume use --empty NODE/%s\"",
                      awaited->name);
}

/* SPDX-License-Identifier: Apache-2.0
 * service_state.c - stop, start, restart, promote and run a service, and stop and start a stack. These requests carry no
 * specification, and so no version: they apply to the service as it is. */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/api/control/submit.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/job/manual_run.h"
#include "manager/view/job/one_off.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"
#include "manager/view/stack/stop.h"
#include "proto/pb.h"

static int refuse_job(const Swarm__V1__Service *s, struct sw_err *err)
{
    if (s->job_status == NULL || s->cron != NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "service %s is a job without a schedule, which cannot be stopped or started; "
                      "restart runs it again",
                      s->spec->annotations->name);
}

static int stop_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                     struct sw_err *err)
{
    Swarm__V1__Service *edit;

    (void)c;
    (void)op;
    if (refuse_job(o->msg, err) < 0 || proxy_service_protect(o->msg, err) < 0)
        return err->code;
    edit = txn_edit(x, o);
    if (edit->stopped_ns == 0)
        rollout_stop(edit, sw_now_ns());
    edit->stopped_with_stack = false;
    return 0;
}

static int start_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                      struct sw_err *err)
{
    Swarm__V1__Service *edit;

    (void)c;
    (void)op;
    if (refuse_job(o->msg, err) < 0)
        return err->code;
    edit = txn_edit(x, o);
    if (edit->stopped_ns != 0)
        rollout_start(edit);
    return 0;
}

/* Unlike a forced update, a restart keeps the image digest and the revisions of secrets. */
static int restart_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                        struct sw_err *err)
{
    const struct view_service *s = view_as_service(o);
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    Swarm__V1__ServiceSpec *next;

    if (s->s->cron != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "service %s runs on a schedule and cannot be restarted; \"service run\" "
                          "starts a run now",
                          s->s->spec->annotations->name);
    if (s->s->stopped_ns != 0)
        return start_make(c, op, o, x, err);
    if (rollout_is_unpromoted(s->s))
        return sw_err_set(err, SW_E_CONFLICT,
                          "service %s has an update that is not promoted, and a restart would "
                          "apply it to all tasks: promote it or roll it back first",
                          s->s->spec->annotations->name);
    next = pb_clone(s->s->spec);
    next->task->force_update++;
    change.action = SPEC_ACTION(RESTART);
    change.author = op;
    control_respecify(x, s, next, &change);
    return 0;
}

static int promote_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                        struct sw_err *err)
{
    const Swarm__V1__Service *s = o->msg;
    const char *message = s->update_status != NULL ? s->update_status->message : "";
    Swarm__V1__Service *edit;

    (void)c;
    (void)op;
    if (!rollout_awaits_promotion(s))
        return sw_err_set(err, SW_E_CONFLICT, "service %s has no update that awaits promotion%s%s",
                          s->spec->annotations->name, *message != '\0' ? ": " : "", message);
    edit = txn_edit(x, o);
    rollout_promote(edit);
    return 0;
}

int control_service_act(struct control *c, const struct control_service_request *r,
                        control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how[] = {
        [CONTROL_SERVICE_STOP] = { VIEW_SERVICE, stop_make, sw_free },
        [CONTROL_SERVICE_START] = { VIEW_SERVICE, start_make, sw_free },
        [CONTROL_SERVICE_RESTART] = { VIEW_SERVICE, restart_make, sw_free },
        [CONTROL_SERVICE_PROMOTE] = { VIEW_SERVICE, promote_make, sw_free },
    };
    char *author = sw_strdup(r->author != NULL ? r->author : "");

    return control_change(c, &how[r->action], r->what, author, done, arg, err);
}

struct run_request {
    uint64_t iteration;
    control_done *done;
    void *arg;
};

static int run_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                    struct sw_err *err)
{
    struct run_request *r = op;

    (void)c;
    return manual_run_start(x, view_as_service(o), sw_now_ns(), &r->iteration, err);
}

static void on_run_done(void *arg, const char *id, const struct sw_err *err)
{
    const struct run_request *r = arg;
    char number[24];

    (void)id;
    (void)snprintf(number, sizeof(number), "%" PRIu64, r->iteration);
    r->done(r->arg, number, err);
}

int control_service_run(struct control *c, const char *what, control_done *done, void *arg,
                        struct sw_err *err)
{
    static const struct control_change how = { VIEW_SERVICE, run_make, sw_free };
    struct run_request *r = sw_malloc(sizeof(*r));

    *r = (struct run_request){ .done = done, .arg = arg };
    return control_change(c, &how, what, r, on_run_done, r, err);
}

int control_one_off(struct control *c, const struct view_service *s,
                    const struct one_off_request *r, control_done *done, void *arg,
                    struct sw_err *err)
{
    struct txn *x = control_txn(c);
    char id[SW_ID_CHARS + 1];

    if (one_off_create(x, c->view, s, r, id, err) == 0)
        return control_submit(c, x, id, done, arg, err);
    txn_free(x);
    return err->code;
}

/* ---- all services of a stack ----------------------------------------------------------------- */

/* @o is any service of the stack. It is written too, because a transaction cannot be empty. */
static int stop_stack_make(struct control *c, void *name, const struct view_object *o,
                           struct txn *x, struct sw_err *err)
{
    if (stack_stop(x, c->view, name, sw_now_ns(), err) < 0)
        return err->code;
    (void)txn_edit(x, o);
    return 0;
}

static int start_stack_make(struct control *c, void *name, const struct view_object *o,
                            struct txn *x, struct sw_err *err)
{
    (void)err;
    stack_start(x, c->view, name);
    (void)txn_edit(x, o);
    return 0;
}

int control_stack_act(struct control *c, const char *name, bool stops, control_done *done,
                      void *arg, struct sw_err *err)
{
    static const struct control_change stop = { VIEW_SERVICE, stop_stack_make, sw_free };
    static const struct control_change start = { VIEW_SERVICE, start_stack_make, sw_free };
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    stack_list_services(c->view, name, &all);
    if (all.n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "nothing found in stack: %.200s", name);
    return control_change(c, stops ? &stop : &start, view_service(c->view, all.v[0])->o->id,
                          sw_strdup(name), done, arg, err);
}

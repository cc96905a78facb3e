/* SPDX-License-Identifier: Apache-2.0
 * compose_start.c - start containers once their dependencies are ready, and stop them in reverse
 * order. */
#include <stdio.h>
#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define POLL_MS   100
#define COMPLETED "service_completed_successfully"
#define RUNNING   "running_or_healthy" /* the condition of --wait */

int compose_hooks(struct composing *x, const json_t *container, const char *which,
                  struct sw_err *err)
{
    static const char *const same[][2] = {
        { "user", "user" },
        { "privileged", "privileged" },
        { "working_dir", "workdir" },
        { "environment", "env" },
    };
    const json_t *hook;
    size_t i;

    json_array_foreach(js_get(compose_service(x, js_str(container, "Service")), which), i, hook)
    {
        SW_CLEANUP(strv_fini) struct strv words = { 0 };
        int status;

        strv_add(&words, "exec");
        for (size_t k = 0; k < SW_ARRAY_LEN(same); k++)
            compose_append_option(&words, same[k][1], js_get(hook, same[k][0]));
        strv_add(&words, js_str(container, "Id"));
        cmd_append_texts(&words, js_get(hook, "command"));
        status = command_call(x->cli, &words);
        if (status != 0)
            return sw_err_set(err, SW_E_INTERNAL, "container %s: its %s hook exited with status %d",
                              js_str(container, "Name"), which, status);
    }
    return 0;
}

/* ---- conditions ------------------------------------------------------------------------------ */

/* Checks a depends_on condition. Return: 0 if it is met; POLL_PENDING; SW_E_PRECONDITION if it cannot be
 * met any more. */
static int check_condition(const json_t *state, const char *name, const char *condition,
                           struct sw_err *err)
{
    const char *health = js_str(state, "Health.Status");
    bool over = !js_bool(state, "Running") && !js_bool(state, "Restarting");
    int status = (int)js_int(state, "ExitCode");

    if (strcmp(condition, COMPLETED) == 0 && (!over || status == 0))
        return over ? 0 : POLL_PENDING;
    if (over || js_bool(state, "Restarting"))
        return sw_err_set(err, SW_E_PRECONDITION, "container %s exited (%d)", name, status);
    if (*health == '\0' && strcmp(condition, RUNNING) != 0)
        return sw_err_set(err, SW_E_PRECONDITION, "container %s has no healthcheck configured",
                          name);
    if (strcmp(health, "unhealthy") == 0)
        return sw_err_set(err, SW_E_PRECONDITION, "container %s is unhealthy", name);
    return strcmp(health, "starting") == 0 ? POLL_PENDING : 0;
}

static int check(struct composing *x, const char *service, const char *condition,
                 struct sw_err *err)
{
    json_auto_t *replicas = compose_replicas(x, service, NULL);
    int r = 0;

    for (size_t i = 0;
         r == 0 && strcmp(condition, "service_started") != 0 && i < json_array_size(replicas);
         i++) {
        const json_t *c = json_array_get(replicas, i);
        json_auto_t *now = NULL;

        r = container_get(x->cli, js_str(c, "Id"), &now, err);
        if (r == 0)
            r = check_condition(js_get(now, "State"), js_str(c, "Name"), condition, err);
    }
    return r;
}

/* @started: the selected services that have been started so far. */
static int check_dependencies(struct composing *x, const char *service, const struct strv *started,
                              struct sw_err *err)
{
    const char *other;
    json_t *how;

    json_object_foreach(js_get(compose_service(x, service), "depends_on"), other, how)
    {
        int r;

        if (!strv_has(&x->chosen, other))
            continue;
        r = strv_has(started, other) ? check(x, other, js_str(how, "condition"), err)
                                     : POLL_PENDING;
        if (r == SW_E_PRECONDITION && !js_bool(how, "required")) {
            escape_printf(stderr, "WARNING: optional dependency \"%s\" failed to start: %s\n",
                          other, err->msg);
            js_set_str(how, "condition", "service_started"); /* so that we warn only once */
        } else if (r != 0) {
            return r < 0 ? sw_err_wrap(err, "dependency failed to start") : r;
        }
    }
    return 0;
}

struct waiting {
    struct composing *x;
    const char *service;
    enum compose_action action;
    struct strv started;
    size_t ready; /* of x->chosen */
};

static int serve_streams(void *arg, unsigned ms, struct sw_err *err)
{
    const struct waiting *w = arg;

    return compose_poll(w->x, (int)ms, err);
}

/* The requests get no timeout, because some of them start containers. */
static int wait_for(struct waiting *w, int (*condition)(void *arg, struct sw_err *err),
                    int64_t deadline_ns, struct sw_err *err)
{
    const struct poll_options poll = { .check = condition,
                                       .sleep = serve_streams,
                                       .arg = w,
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = deadline_ns };

    if (poll_until(&poll, err) == 0)
        return 0;
    if (err->code != SW_E_DEADLINE || deadline_ns == 0)
        return err->code;
    return sw_err_set(err, SW_E_DEADLINE, "application not healthy after %llds",
                      (long long)args_int(w->x->args, "wait-timeout"));
}

static int dependencies_are_met(void *arg, struct sw_err *err)
{
    const struct waiting *w = arg;

    return check_dependencies(w->x, w->service, &w->x->chosen, err);
}

int compose_await_dependencies(struct composing *x, const char *service, struct sw_err *err)
{
    return wait_for(&(struct waiting){ .x = x, .service = service }, dependencies_are_met, 0, err);
}

/* A service that another one waits for with service_completed_successfully is expected to exit. */
static const char *goal_of(const struct composing *x, const char *service)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *needs = js_get(compose_service(x, x->chosen.v[i]), "depends_on");

        if (js_is(json_object_get(needs, service), "condition", COMPLETED))
            return COMPLETED;
    }
    return RUNNING;
}

static int all_are_ready(void *arg, struct sw_err *err)
{
    struct waiting *w = arg;

    for (; w->ready < w->x->chosen.n; w->ready++) {
        const char *service = w->x->chosen.v[w->ready];
        int r = check(w->x, service, goal_of(w->x, service), err);

        if (r != 0)
            return r;
    }
    return 0;
}

/* ---- in order -------------------------------------------------------------------------------- */

/* Starts all services whose dependencies are met, concurrently, and adds them to @started. Paused
 * containers are included so that the daemon reports why they cannot be started. */
static int start_ready(struct composing *x, enum compose_action action, struct strv *started,
                       struct sw_err *err)
{
    json_auto_t *wave = json_array();
    SW_CLEANUP(strv_fini) struct strv ready = { 0 };

    for (size_t i = 0; i < x->chosen.n; i++) {
        json_auto_t *replicas = compose_replicas(
            x, x->chosen.v[i], action == ACT_START ? "created exited paused" : NULL);
        int r = strv_has(started, x->chosen.v[i])
                    ? POLL_PENDING
                    : check_dependencies(x, x->chosen.v[i], started, err);

        if (r < 0)
            return r;
        if (r == POLL_PENDING)
            continue;
        json_array_extend(wave, replicas);
        strv_add(&ready, x->chosen.v[i]);
    }
    cmd_append(started, &ready);
    return compose_act(x, action, wave, err);
}

static int start_what_can_start(void *arg, struct sw_err *err)
{
    struct waiting *w = arg;

    while (w->started.n < w->x->chosen.n && compose_interrupts() == 0) {
        size_t before = w->started.n;

        if (start_ready(w->x, w->action, &w->started, err) < 0)
            return err->code;
        if (w->started.n == before)
            return POLL_PENDING;
    }
    return 0;
}

static int start_all(struct composing *x, enum compose_action action, struct sw_err *err)
{
    int64_t limit_s = SW_MIN(args_int(x->args, "wait-timeout"), INT32_MAX);
    int64_t deadline_ns = poll_deadline(limit_s > 0 ? limit_s * SW_NS_PER_S : 0);
    struct waiting w = { .x = x, .action = action };
    int r = wait_for(&w, start_what_can_start, deadline_ns, err);

    strv_fini(&w.started);
    return r == 0 && args_bool(x->args, "wait") ? wait_for(&w, all_are_ready, deadline_ns, err) : r;
}

int compose_start_chosen(struct composing *x, struct sw_err *err)
{
    return start_all(x, ACT_START, err);
}

int compose_start(struct composing *x, struct sw_err *err)
{
    json_auto_t *all = compose_replicas(x, NULL, NULL);

    if (json_array_size(all) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "project \"%s\" has no container to start: use \"up\" to create them",
                          x->name);
    return compose_start_chosen(x, err);
}

int compose_restart(struct composing *x, struct sw_err *err)
{
    const char *name;
    json_t *service;

    for (size_t i = 0; !args_bool(x->args, "no-deps") && i < x->chosen.n; i++) {
        json_object_foreach(js_get(x->model, "services"), name, service)
        {
            if (js_bool(json_object_get(js_get(service, "depends_on"), x->chosen.v[i]),
                        "restart") &&
                !strv_has(&x->chosen, name))
                strv_add(&x->chosen, name);
        }
    }
    return start_all(x, ACT_RESTART, err);
}

/* Whether a later service that depends on service number @at has not been stopped yet. */
static bool is_needed(const struct composing *x, size_t at, const struct strv *stopped)
{
    for (size_t i = at + 1; i < x->chosen.n; i++) {
        const json_t *needs = js_get(compose_service(x, x->chosen.v[i]), "depends_on");

        if (json_object_get(needs, x->chosen.v[at]) != NULL && !strv_has(stopped, x->chosen.v[i]))
            return true;
    }
    return false;
}

int compose_stop(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv stopped = { 0 };

    while (stopped.n < x->chosen.n) {
        json_auto_t *wave = json_array();

        for (size_t i = 0; i < x->chosen.n; i++) {
            json_auto_t *alive = compose_replicas(x, x->chosen.v[i], COMPOSE_ALIVE);

            if (strv_has(&stopped, x->chosen.v[i]) || is_needed(x, i, &stopped))
                continue;
            json_array_extend(wave, alive);
            strv_add(&stopped, x->chosen.v[i]);
        }
        if (compose_act(x, ACT_STOP, wave, err) < 0)
            return err->code;
    }
    return 0;
}

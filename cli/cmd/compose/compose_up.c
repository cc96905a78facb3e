/* SPDX-License-Identifier: Apache-2.0
 * compose_up.c - "up", "create" and "scale": get the images, create networks and volumes, create
 * the containers and start them. */
#include <signal.h>
#include <stdio.h>

#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define EXIT_INTERRUPTED 130
#define DRAIN_LOGS_S     5 /* how long to wait for the last logs of stopped containers */

static volatile sig_atomic_t interrupts;

int compose_interrupts(void)
{
    return interrupts;
}

static void on_interrupt(int number)
{
    (void)number;
    if (++interrupts > 2) /* third signal: stop waiting for the daemon */
        _exit(EXIT_INTERRUPTED);
}

static int check_options(const struct composing *x, struct sw_err *err)
{
    static const char *const incompatible[][2] = {
        { "build", "no-build" },
        { "force-recreate", "no-recreate" },
        { "always-recreate-deps", "no-recreate" },
        { "renew-anon-volumes", "no-recreate" },
        { "detach", "abort-on-container-exit" },
        { "detach", "abort-on-container-failure" },
        { "detach", "exit-code-from" },
        { "wait", "abort-on-container-exit" },
        { "wait", "abort-on-container-failure" },
        { "wait", "exit-code-from" },
    };
    static const char *const naming[] = { "attach", "exit-code-from" };

    for (size_t i = 0; i < SW_ARRAY_LEN(incompatible); i++) {
        if (args_bool(x->args, incompatible[i][0]) && args_set(x->args, incompatible[i][1]))
            return sw_err_set(err, SW_E_INVALID, "--%s and --%s are incompatible",
                              incompatible[i][0], incompatible[i][1]);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(naming); i++) {
        const struct strv *names = args_list(x->args, naming[i]);

        for (size_t k = 0; k < names->n; k++) {
            if (!strv_has(&x->chosen, names->v[k]))
                return sw_err_set(err, SW_E_INVALID, "--%s: no such service: %s", naming[i],
                                  names->v[k]);
        }
    }
    return 0;
}

static int set_scales(struct composing *x, const struct strv *pairs, struct sw_err *err)
{
    for (size_t i = 0; i < pairs->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *text = text_cut(pairs->v[i], '=', &name);
        uint64_t n = 0;

        if (text == NULL || text_uint(text, &n, err) < 0 || n > PROJECT_REPLICAS_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "invalid scale \"%s\": should be SERVICE=NUM, at most %d",
                              pairs->v[i], PROJECT_REPLICAS_MAX);
        if (compose_service(x, name) == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "no such service: %s", name);
        js_set_int(compose_service(x, name), "scale", (int64_t)n);
    }
    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *service = compose_service(x, x->chosen.v[i]);

        if (compose_scale_of(service) > PROJECT_REPLICAS_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "service %s can have at most %d containers on one node",
                              x->chosen.v[i], PROJECT_REPLICAS_MAX);
        if (compose_scale_of(service) > 1 && js_get(service, "container_name") != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "service %s cannot be scaled: container_name must be unique",
                              x->chosen.v[i]);
    }
    return 0;
}

int compose_handle_orphans(struct composing *x, struct sw_err *err)
{
    json_auto_t *orphans = compose_orphans(x);

    if (compose_is_on(x, "remove-orphans", "COMPOSE_REMOVE_ORPHANS"))
        return compose_discard(x, orphans, err);
    for (size_t i = 0;
         i < json_array_size(orphans) && !compose_is_on(x, "", "COMPOSE_IGNORE_ORPHANS"); i++)
        fprintf(stderr,
                "WARNING: Found orphan container %s: its service is not in the Compose file. "
                "Use --remove-orphans to remove it.\n",
                js_str(json_array_get(orphans, i), "Name"));
    return 0;
}

int compose_create(struct composing *x, struct sw_err *err)
{
    if (x->chosen.n == 0)
        return sw_err_set(err, SW_E_INVALID, "no service selected");
    x->no_recreate = args_bool(x->args, "no-recreate");
    if (check_options(x, err) < 0 || set_scales(x, args_list(x->args, "scale"), err) < 0 ||
        compose_ensure_images(x, err) < 0 || compose_handle_orphans(x, err) < 0 ||
        compose_ensure_objects(x, err) < 0)
        return err->code;
    return compose_ensure_replicas(x, err);
}

int compose_scale(struct composing *x, struct sw_err *err)
{
    if (set_scales(x, &x->args->pos, err) < 0 || compose_create(x, err) < 0)
        return err->code;
    return compose_start_chosen(x, err);
}

/* ---- attached -------------------------------------------------------------------------------- */

static bool is_attached(const struct composing *x, const char *service)
{
    if (strv_has(args_list(x->args, "no-attach"), service))
        return false;
    if (args_set(x->args, "attach"))
        return strv_has(args_list(x->args, "attach"), service);
    return !json_is_false(js_get(compose_service(x, service), "attach")) &&
           (x->named.n == 0 || strv_has(&x->named, service) ||
            args_bool(x->args, "attach-dependencies"));
}

static int status_of(struct composing *x, struct sw_err *err)
{
    json_auto_t *c = NULL;
    const char *id = NULL;

    if (!args_set(x->args, "exit-code-from"))
        return compose_followed(x)->status;
    if (compose_pick(x, args_str(x->args, "exit-code-from"), NULL, &id, err) < 0 ||
        container_get(x->cli, id, &c, err) < 0)
        return err->code;
    return (int)js_int(c, "State.ExitCode");
}

static void drain_logs(struct composing *x, int64_t seconds)
{
    int64_t end_ns = sw_mono_ns() + seconds * SW_NS_PER_S;
    struct sw_err ignored;

    while (compose_poll(x, 50, &ignored) == 0 && !compose_followed(x)->all && sw_mono_ns() < end_ns)
        continue;
}

static int run_attached(struct composing *x, struct sw_err *err)
{
    const struct follow_end *end = compose_followed(x);

    if (compose_start_chosen(x, err) < 0) {
        drain_logs(x, 1); /* the logs may explain the failure */
        return err->code;
    }
    if (compose_follow_refresh(x, err) < 0)
        return err->code;
    while (!end->all && !end->abort && interrupts == 0) {
        if (compose_poll(x, 200, err) < 0)
            return err->code;
    }
    if (interrupts == 0 && !end->abort)
        return 0;
    fputs(interrupts > 0 ? "Gracefully stopping... (press Ctrl+C again to force)\n"
                         : "Aborting on container exit...\n",
          stderr);
    if (compose_refresh(x, err) < 0 || compose_stop(x, err) < 0)
        return err->code;
    drain_logs(x, DRAIN_LOGS_S);
    return interrupts > 0 ? EXIT_INTERRUPTED : status_of(x, err);
}

int compose_up(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv shown = { 0 };

    if (compose_create(x, err) < 0)
        return err->code;
    if (args_bool(x->args, "no-start"))
        return 0;
    if (args_bool(x->args, "detach") || args_bool(x->args, "wait"))
        return compose_start_chosen(x, err);
    for (size_t i = 0; i < x->chosen.n; i++) {
        if (is_attached(x, x->chosen.v[i]))
            strv_add(&shown, x->chosen.v[i]);
    }
    (void)signal(SIGINT, on_interrupt);
    (void)signal(SIGTERM, on_interrupt);
    return compose_follow(x, &shown, false, err) < 0 ? err->code : run_attached(x, err);
}

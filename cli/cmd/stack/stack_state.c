/* SPDX-License-Identifier: Apache-2.0
 * stack_state.c - "stack stop" and "stack start". Each is one request, which the leader carries out without this client. */
#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/render/escape.h"
#include "common/rules/service/depends_on.h"

const struct option stack_stop_options[] = {
    OPTION_BOOL("detach", 'd', "Do not wait for the tasks to end"),
    OPTION_END,
};
const struct option stack_start_options[] = {
    OPTION_BOOL("detach", 'd', "Do not wait for the result"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    VERDICT_OPTIONS("Fail unless the services run and are healthy (the default without --detach)"),
    OPTION_END,
};

/* @out: returned. */
static int list_stopped(struct cli *cli, const char *stack, json_t **out, struct sw_err *err)
{
    if (stack_list(cli, "/services", stack, out, err) < 0)
        return err->code;
    for (size_t i = json_array_size(*out); i-- > 0;) {
        if (js_get(json_array_get(*out, i), "StoppedAt") == NULL)
            json_array_remove(*out, i);
    }
    natural_sort(*out, "Spec.Name");
    return 0;
}

static bool depends_on(const json_t *service, const json_t *other)
{
    const char *name = js_str(other, "Spec.Name");
    const char *at = cmd_label(js_get(service, "Spec"), SW_LABEL_DEPENDS_ON);

    for (; *(at += strspn(at, ", ")) != '\0'; at += strcspn(at, ",")) {
        if (strcspn(at, ":, ") == strlen(name) && strncmp(at, name, strlen(name)) == 0)
            return true;
    }
    return false;
}

/* Prints @service once, after those of @services that the leader stops or starts before it. */
static void print_in_order(bool stops, const json_t *services, const json_t *service, json_t *seen)
{
    const char *name = js_str(service, "Spec.Name");
    const json_t *other;
    size_t i;

    if (json_object_get(seen, name) != NULL)
        return;
    json_object_set_new(seen, name, json_true());
    json_array_foreach(services, i, other)
    {
        if (stops ? depends_on(other, service) : depends_on(service, other))
            print_in_order(stops, services, other, seen);
    }
    escape_print_line(stdout, "%s service %s", stops ? "Stopping" : "Starting", name);
}

static void print_all(bool stops, const json_t *services)
{
    json_auto_t *seen = json_object();

    for (size_t i = 0; i < json_array_size(services); i++)
        print_in_order(stops, services, json_array_get(services, i), seen);
    fflush(stdout);
}

int stack_run_stop(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *stack = args->pos.v[0];
    json_auto_t *services = NULL;

    if (cmd_call(cli, "POST /stacks/{}/stop", stack, NULL, NULL, err) < 0 ||
        list_stopped(cli, stack, &services, err) < 0)
        return err->code;
    print_all(true, services);
    return args_bool(args, "detach") ? 0 : service_wait_stopped(cli, stack, true, err);
}

/* Return: the exit status; < 0. */
static int wait_started(struct cli *cli, const struct args *args, const json_t *services,
                        struct sw_err *err)
{
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    SW_CLEANUP(args_fini) struct args waiting = { 0 };
    const json_t *each;
    size_t i;

    strv_add(&words, "--wait");
    args_pass_on(args, stack_start_options, &words);
    if (args_parse(&waiting, stack_start_options, options_count(stack_start_options), words.v,
                   words.n, false, err) < 0)
        return err->code;
    for (i = 0; verdict_is_requested(&waiting) && i < 2 * json_array_size(services); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

        url_path(&url, "/services/", js_str(json_array_get(services, i / 2), "ID"),
                 i % 2 == 0 ? "/history" : "");
        client_prefetch(cli->client, sw_buf_str(&url));
    }
    json_array_foreach(services, i, each) verdict_expect(
        &verdict, cli, &waiting,
        &(struct verdict_request){
            .id = js_str(each, "ID"), .name = js_str(each, "Spec.Name"), .before = each });
    return verdict_wait(&verdict, cli, &waiting);
}

int stack_run_start(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *stack = args->pos.v[0];
    json_auto_t *services = NULL;

    if (verdict_check_options(args, err) < 0 || list_stopped(cli, stack, &services, err) < 0 ||
        cmd_call(cli, "POST /stacks/{}/start", stack, NULL, NULL, err) < 0)
        return err->code;
    if (json_array_size(services) == 0)
        escape_print_line(stdout, "No service of stack %s is stopped", stack);
    print_all(false, services);
    return args_bool(args, "detach") ? 0 : wait_started(cli, args, services, err);
}

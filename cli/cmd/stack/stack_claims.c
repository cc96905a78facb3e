/* SPDX-License-Identifier: Apache-2.0
 * stack_claims.c - "stack claim" and "stack release", the two answers to a deploy that was refused for its data. */
#include "cli/cmd/stack/stack.h"
#include "cli/render/escape.h"

static int send_decision(struct cli *cli, const char *stack, const json_t *body, struct sw_err *err)
{
    json_auto_t *answer = nullptr;
    const json_t *each;
    size_t i;

    if (cmd_call(cli, "POST /stacks/{}/claims", stack, body, &answer, err) < 0)
        return err->code;
    json_array_foreach(js_get(answer, "Warnings"), i, each)
        escape_print_line(stderr, "WARNING: %s", js_text(each));
    return 0;
}

static int print_claims(struct cli *cli, const char *stack, struct sw_err *err)
{
    json_auto_t *answer = nullptr;
    const json_t *each;
    size_t i;

    if (cmd_call(cli, "GET /stacks/{}/claims", stack, nullptr, &answer, err) < 0)
        return err->code;
    json_array_foreach(js_get(answer, "Claims"), i, each)
    {
        if (*js_str(each, "Service") != '\0')
            escape_print_line(stdout, "%-9s%s:%s:%s",
                              js_bool(each, "Released") ? "released" : js_str(each, "State"),
                              js_str(each, "Service"), js_str(each, "Source"),
                              js_str(each, "Target"));
    }
    json_array_foreach(js_get(answer, "Aliases"), i, each)
    {
        const char *service = js_str(each, "Service"), *name = js_str(each, "Name");

        escape_print_line(stdout, "%-9s%s%s%s%s%s stands for %s", "alias", service,
                          *service != '\0' ? ":" : "", name,
                          *service != '\0' && *name != '\0' ? ":" : "", js_str(each, "Target"),
                          js_str(each, "Source"));
    }
    return 0;
}

int stack_run_claim(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct strv *words = &args->pos;
    json_auto_t *body = json_object();

    if (words->n == 1)
        return print_claims(cli, words->v[0], err);
    if (words->n % 2 == 0)
        return sw_err_set(err, SW_E_INVALID, "%s needs the place that is to stand for it",
                          words->v[words->n - 1]);
    for (size_t i = 1; i < words->n; i += 2)
        json_array_append_new(js_arr(body, "Claim"), json_pack("{s:s,s:s}", "Data", words->v[i],
                                                               "Place", words->v[i + 1]));
    if (send_decision(cli, words->v[0], body, err) < 0)
        return err->code;
    for (size_t i = 1; i < words->n; i += 2)
        escape_print_line(stdout, "From the next deploy of stack %s, %s stands for %s", words->v[0],
                          words->v[i + 1], words->v[i]);
    return 0;
}

int stack_run_release(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct strv *words = &args->pos;
    json_auto_t *body = json_object();

    for (size_t i = 1; i < words->n; i++)
        js_append_str(js_arr(body, "Release"), words->v[i]);
    if (send_decision(cli, words->v[0], body, err) < 0)
        return err->code;
    for (size_t i = 1; i < words->n; i++)
        escape_print_line(stdout, "The next deploy of stack %s may leave %s, which is not deleted",
                          words->v[0], words->v[i]);
    return 0;
}

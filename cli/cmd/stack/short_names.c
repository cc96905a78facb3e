/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/short_names.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/stack/stack.h"
#include "cli/deploy/read/origin.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"

int short_names_stacks(struct cli *cli, const char *services, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *here = cmd_absolute("");
    SW_CLEANUP(sw_free_ptr) char *folder = stack_folder(here);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/stacks/folders/", folder, "");
    url_query(&url, "services", services);
    if (cli_get(cli, sw_buf_str(&url), out, err) < 0)
        return err->code;
    natural_sort(*out, "Name");
    return 0;
}

int short_names_only_stack(struct cli *cli, const char *command, struct strv *out,
                           struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(cli);
    json_auto_t *stacks = NULL;
    json_auto_t *all = NULL;
    const json_t *each;
    size_t i;

    /* dockerd has no such route. */
    if (short_names_stacks(cli, "", &stacks, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    if (json_array_size(stacks) == 1) {
        strv_add(out, js_str(json_array_get(stacks, 0), "Name"));
        return 0;
    }
    if (json_array_size(stacks) > 0)
        all = json_incref(stacks);
    else if (stacks != NULL && cli_get(cli, "/stacks", &all, err) < 0)
        return err->code;
    natural_sort(all, "Name");
    fprintf(stderr, "%s deployed from this directory%s\n",
            json_array_size(stacks) == 0 ? "no stack was" : "several stacks were",
            json_array_size(all) > 0 ? ", so name one:" : "");
    json_array_foreach(all, i, each)
        escape_print_line(stderr, "  %s %s %s", program, command, js_str(each, "Name"));
    return 1;
}

size_t short_names_length(const char *usage, size_t at, const char *operand)
{
    SW_CLEANUP(strv_fini) struct strv tokens = { 0 };
    const char *token;

    text_split(text_prefix(usage, "[OPTIONS] ") ? usage + strlen("[OPTIONS] ") : usage, ' ',
               &tokens);
    token = tokens.n > 0 ? tokens.v[SW_MIN(at, tokens.n - 1)] : "";
    if (!text_prefix(token + (*token == '['), "SERVICE") ||
        (strchr(token, ':') != NULL &&
         operand[strcspn(operand, ":/")] != ':')) /* a local path of "cp" */
        return 0;
    return strcspn(operand, ".=:,");
}

static bool has_service(const json_t *stack, const char *name, size_t len)
{
    for (size_t i = 0; len > 0 && i < js_len(stack, "Services"); i++) {
        const char *its = js_text(json_array_get(js_get(stack, "Services"), i));

        if (strlen(its) == len && strncmp(its, name, len) == 0)
            return true;
    }
    return false;
}

static void print_stacks(const json_t *stacks)
{
    fputs("several stacks were deployed from this directory (", stderr);
    for (size_t i = 0; i < json_array_size(stacks); i++)
        escape_printf(stderr, "%s%s", i > 0 ? ", " : "", js_str(json_array_get(stacks, i), "Name"));
    fputs("), so use a full name:\n", stderr);
}

int short_names_expand(struct cli *cli, const char *usage, struct strv *operands,
                       struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    SW_CLEANUP(sw_free_ptr) char *list = NULL;
    json_auto_t *stacks = NULL;
    const json_t *stack;
    int status = 0;
    size_t k;

    for (size_t i = 0; i < operands->n; i++) {
        if (short_names_length(usage, i, operands->v[i]) > 0)
            strv_take(&names,
                      cli_strndup(operands->v[i], short_names_length(usage, i, operands->v[i])));
    }
    list = strv_join(&names, ",");
    /* dockerd has no such route, and a proxy may refuse it. */
    if (names.n > 0 && short_names_stacks(cli, list, &stacks, err) == SW_E_UNAVAILABLE)
        return err->code;
    for (size_t i = 0; i < operands->n; i++) {
        const size_t len = short_names_length(usage, i, operands->v[i]);

        json_array_foreach(stacks, k, stack)
        {
            char *full;

            if (!has_service(stack, operands->v[i], len))
                continue;
            full = cli_printf("%s_%s", js_str(stack, "Name"), operands->v[i]);
            if (json_array_size(stacks) == 1) {
                sw_free(operands->v[i]);
                operands->v[i] = full;
                continue;
            }
            if (status++ == 0)
                print_stacks(stacks);
            escape_print_line(stderr, "  %s", full);
            sw_free(full);
        }
    }
    return status > 0;
}

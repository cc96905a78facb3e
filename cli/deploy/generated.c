/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/generated.h"

#include <string.h>

#include "cli/cmd/common.h"
#include "cli/render/escape.h"
#include "cli/stackfile/convert.h"

bool stack_is_generated(const json_t *spec)
{
    return js_is(spec, "Driver.Name", SW_GENERATE_DRIVER);
}

char *stack_describe_generated(const json_t *spec)
{
    return cli_printf("%s %s characters", js_str(spec, "Driver.Options.length"),
                      js_str(spec, "Driver.Options.charset"));
}

char *stack_generated_difference(const json_t *spec, const json_t *stored)
{
    const json_t *options = js_get(stored, "Spec.Driver.Options");
    SW_CLEANUP(sw_free_ptr) char *asked = stack_describe_generated(spec);
    SW_CLEANUP(sw_free_ptr) char *made = stack_describe_generated(js_get(stored, "Spec"));

    if (options == NULL || strcmp(asked, made) == 0)
        return NULL;
    return cli_printf("it was generated with %s and is not replaced, although the file asks for %s",
                      made, asked);
}

int stack_explain_generated(const struct compose *c, struct sw_err *err)
{
    const struct yn *secrets = yn_get(c->root, "secrets");

    for (size_t i = 0; secrets != NULL && i < secrets->n; i++) {
        const struct yn *secret = secrets->items[i].value;
        struct sw_generate g;

        if (!convert_is_generated(secret))
            continue;
        if (convert_generated(secret, &g, err) < 0)
            return err->code;
        escape_printf(
            stderr,
            "secret %s: generated with %u %s characters unless it exists, and kept by later "
            "deploys and by stack rm\n",
            secrets->items[i].key, g.length, g.charset);
    }
    return 0;
}

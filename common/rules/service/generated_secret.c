/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/generated_secret.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"

#define LENGTH_DEFAULT 32
#define LENGTH_MIN     8
#define LENGTH_MAX     1024

/* Neither needs quoting in a URL, a shell or SQL. */
static const struct {
    const char *name, *alphabet;
} charsets[] = {
    { "alphanumeric", "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789" },
    { "hex", "0123456789abcdef" },
};

struct sw_generate sw_generate_default(void)
{
    return (struct sw_generate){ LENGTH_DEFAULT, charsets[0].name, charsets[0].alphabet };
}

static int set_charset(struct sw_generate *g, const char *name, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(charsets); i++) {
        if (strcmp(name, charsets[i].name) != 0)
            continue;
        g->charset = charsets[i].name;
        g->alphabet = charsets[i].alphabet;
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID,
                      "the charset of a generated secret must be alphanumeric or hex");
}

int sw_generate_set(struct sw_generate *g, const char *key, const char *value, struct sw_err *err)
{
    int64_t length;

    if (strcmp(key, "charset") == 0)
        return set_charset(g, value, err);
    if (strcmp(key, "length") != 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "a generated secret has the options length and charset, but not \"%.60s\"", key);
    if (sw_int_parse(value, LENGTH_MIN, LENGTH_MAX, &length) != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the length of a generated secret must be a number from %d to %d",
                          LENGTH_MIN, LENGTH_MAX);
    g->length = (uint32_t)length;
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/redact.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/status/problems/text.h"

/* The quoted text may contain quotes, and the error may have been truncated inside it, so its end
 * cannot be found. Everything after the separator is dropped, except for a known reason. */
static const struct quotation {
    const char *start;
    const char *separators;
    const char *replacement;
} quotations[] = {
    { "exec: \"", " \t\n=:", "********\"" }, /* a command line that was given as one word */
    { "template \"", "=", "********\"" },    /* a stored error may quote a whole variable */
    /* A plugin's message may quote the options of the volume. */
    { ": VolumeDriver.", " ", "failed (see \"service ps --no-trunc\")" },
};

static const char *const reasons[] = {
    ": executable file not found in $PATH",
    ": no such file or directory",
    ": not a directory",
    ": permission denied",
};

static const char *reason_in(const char *text)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(reasons); i++) {
        if (strstr(text, reasons[i]) != NULL)
            return reasons[i];
    }
    return "";
}

/* Return: the separator after the first word of the quotation; NULL if there is none. */
static const char *find_separator(const char *text, const struct quotation *q)
{
    const char *word = strstr(text, q->start);
    size_t len;

    if (word == NULL)
        return NULL;
    word += strlen(q->start);
    len = strcspn(word, q->separators);
    if (word[len] == '\0' || (word[len] == ':' && len > 0 && word[len - 1] == '"'))
        return NULL;
    return word + len;
}

const char *redact_error(const char *text, struct sw_buf *scratch)
{
    const char *first = NULL;
    const char *replacement = "";

    for (size_t i = 0; i < SW_ARRAY_LEN(quotations); i++) {
        const char *at = find_separator(text, &quotations[i]);

        if (at != NULL && (first == NULL || at < first)) {
            first = at;
            replacement = quotations[i].replacement;
        }
    }
    if (first == NULL)
        return text;
    sw_buf_printf(scratch, "%.*s%s%s", (int)(first + 1 - text), text, replacement,
                  reason_in(first));
    return sw_buf_str(scratch);
}

void redact_put(json_t *o, const char *key, const char *text, size_t max_bytes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf scratch = SW_BUF_INIT;

    if (text != NULL)
        text_put(o, key, redact_error(text, &scratch), max_bytes);
}

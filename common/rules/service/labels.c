/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/labels.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

static struct sw_label array_at(const void *source, size_t i)
{
    return ((const struct sw_label *)source)[i];
}

struct sw_labels sw_labels_of_array(const char *service, enum sw_service_mode mode,
                                    const struct sw_label *v, size_t n)
{
    return (
        struct sw_labels){ .service = service, .mode = mode, .n = n, .at = array_at, .source = v };
}

const char *sw_label_get(const struct sw_labels *l, const char *key)
{
    for (size_t i = 0; i < l->n; i++) {
        struct sw_label label = l->at(l->source, i);

        if (strcmp(label.key, key) == 0)
            return label.value;
    }
    return NULL;
}

int sw_label_fail(struct sw_label_err *e, const char *key, const char *fmt, ...)
{
    char text[SW_ERR_MSG_MAX];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    e->key = key;
    sw_err_set(&e->err, SW_E_INVALID, "label %.80s: %.360s", key, text);
    sw_text_repair(e->err.msg); /* a precision may have cut a character */
    return SW_E_INVALID;
}

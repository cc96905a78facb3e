/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/static_vip.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

bool sw_static_vips_parse(const char *value, struct sw_static_vips *out)
{
    out->n = 0;
    for (const char *at = value; at != NULL && *(at += strspn(at, ", ")) != '\0';
         at += strcspn(at, ", ")) {
        SW_CLEANUP(sw_free_ptr) char *item = sw_strndup(at, strcspn(at, ", "));

        if (out->n == SW_STATIC_VIPS_MAX || !sw_ip_parse(item, &out->v[out->n++])) {
            out->n = 0;
            return false;
        }
    }
    return true;
}

int sw_static_vips_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    struct sw_static_vips ignored;

    (void)l;
    return sw_static_vips_parse(label.value, &ignored)
               ? 0
               : sw_label_fail(e, label.key, "must be at most %d IP addresses, separated by commas",
                               SW_STATIC_VIPS_MAX);
}

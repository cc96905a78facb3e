/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/floating_address.h"

#include <string.h>

#include "common/base/macro.h"

int sw_floating_address_parse(const char *text, struct sw_ip *out, struct sw_err *err)
{
    static const char *const reserved[] = { "0.0.0.0/8",   "127.0.0.0/8", "169.254.0.0/16",
                                            "224.0.0.0/3", "::/8",        "fe80::/10",
                                            "ff00::/8" };
    struct sw_prefix range;

    if (!sw_ip_parse(text, out))
        return sw_err_set(err, SW_E_INVALID, "a floating address must be an IPv4 or IPv6 address%s",
                          strchr(text, '/') != NULL ? " without a prefix length" : "");
    for (size_t i = 0; i < SW_ARRAY_LEN(reserved); i++) {
        if (sw_prefix_parse(reserved[i], &range) && sw_prefix_has(range, *out))
            return sw_err_set(err, SW_E_INVALID, "%s is in the reserved range %s", text,
                              reserved[i]);
    }
    return 0;
}

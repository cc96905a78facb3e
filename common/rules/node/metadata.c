/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/node/metadata.h"

#include <string.h>

bool sw_is_metadata(struct sw_ip ip)
{
    char all[] = SW_METADATA_IP4 ", " SW_METADATA_IP6 ", fe80::/10, ::ffff:0:0/96";
    struct sw_prefix p;

    for (char *rest = all; rest != NULL;) {
        if (sw_prefix_or_ip_parse(strsep(&rest, ", "), &p) && sw_prefix_has(p, ip))
            return true;
    }
    return false;
}

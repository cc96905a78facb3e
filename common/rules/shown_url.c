/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/shown_url.h"

#include <stdio.h>
#include <string.h>

#include "common/base/bytes.h"

struct sw_shown_url sw_shown_url(const char *url)
{
    const char *scheme = strstr(url, "://");
    const char *start = scheme != NULL ? scheme + 3 : url;
    const char *at = scheme != NULL ? sw_memrchr(start, '@', strcspn(start, "/")) : NULL;
    const char *host = at != NULL ? at + 1 : start;
    struct sw_shown_url shown;

    (void)snprintf(shown.s, sizeof(shown.s), "%.*s%.*s", (int)(start - url), url,
                   (int)strcspn(host, "?"), host);
    return shown;
}

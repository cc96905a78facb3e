/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/since.h"

#include <string.h>

#include "cli/base/mem.h"
#include "cli/client/url.h"
#include "common/base/time.h"

int since_format(const char *s, int64_t now_ns, char **out, struct sw_err *err)
{
    int64_t ns;

    if (*s != '\0' && strspn(s, "0123456789.") == strlen(s))
        *out = cli_strdup(s);
    else if (sw_timestamp_parse(s, now_ns, &ns))
        *out =
            cli_printf("%lld.%09lld", (long long)(ns / SW_NS_PER_S), (long long)(ns % SW_NS_PER_S));
    else
        return sw_err_set(err, SW_E_INVALID, "failed to parse value as time or duration: \"%s\"",
                          s);
    return 0;
}

int since_query(struct sw_buf *url, const struct args *args, struct sw_err *err)
{
    static const char *const options[] = { "since", "until" };

    for (size_t i = 0; i < 2; i++) {
        SW_CLEANUP(sw_free_ptr) char *t = NULL;

        if (!args_set(args, options[i]))
            continue;
        if (since_format(args_str(args, options[i]), sw_now_ns(), &t, err) < 0)
            return sw_err_wrap(err, "invalid value for \"%s\"", options[i]);
        url_query(url, options[i], t);
    }
    return 0;
}

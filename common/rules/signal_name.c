/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/signal_name.h"

#include <signal.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/parse.h"

int sw_signal(const char *name)
{
    static const struct {
        const char *name;
        int number;
    } signals[] = {
        { "HUP", SIGHUP },   { "INT", SIGINT },   { "QUIT", SIGQUIT }, { "KILL", SIGKILL },
        { "USR1", SIGUSR1 }, { "USR2", SIGUSR2 }, { "TERM", SIGTERM }, { "WINCH", SIGWINCH },
        { "STOP", SIGSTOP }, { "CONT", SIGCONT }, { "ABRT", SIGABRT }, { "PWR", SIGPWR },
    };
    int64_t n;

    if (sw_int_parse(name, 1, SW_SIGNAL_MAX, &n) == 0)
        return (int)n;
    if (strncasecmp(name, "SIG", 3) == 0)
        name += 3;
    for (size_t i = 0; i < SW_ARRAY_LEN(signals); i++) {
        if (strcasecmp(signals[i].name, name) == 0)
            return signals[i].number;
    }
    if (strncasecmp(name, "RTMIN+", 6) == 0 && sw_int_parse(name + 6, 0, 30, &n) == 0)
        return 34 + (int)n;
    return 0;
}

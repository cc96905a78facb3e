/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/signal_name.h"

#include <signal.h>
#include <stdlib.h>
#include <strings.h>

#include "common/base/macro.h"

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
    char *end;
    long n = strtol(name, &end, 10);

    if (name[0] != '\0' && *end == '\0')
        return n > 0 && n <= SW_SIGNAL_MAX ? (int)n : 0;
    if (strncasecmp(name, "SIG", 3) == 0)
        name += 3;
    for (size_t i = 0; i < SW_ARRAY_LEN(signals); i++) {
        if (strcasecmp(signals[i].name, name) == 0)
            return signals[i].number;
    }
    if (strncasecmp(name, "RTMIN+", 6) == 0) {
        n = strtol(name + 6, &end, 10);
        return name[6] != '\0' && *end == '\0' && n >= 0 && n <= 30 ? 34 + (int)n : 0;
    }
    return 0;
}

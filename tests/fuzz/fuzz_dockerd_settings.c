// uses: agent_dockerd
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of Docker's daemon.json. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/daemon/dockerd/settings.h"

static void take(void *arg, const struct dockerd_setting *s)
{
    (void)arg;
    if (s->key == NULL || s->touches.n == 0 || s->words.n % 2 != 0)
        abort();
}

static void leave(void *arg, const char *key, const char *why)
{
    (void)arg;
    if (key == NULL || why[0] == '\0')
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct dockerd_reader reader = { take, leave, NULL };
    char *text = strndup((const char *)data, size);
    struct sw_err err;

    if (text != NULL)
        (void)dockerd_settings_read(text, &reader, &err);
    free(text);
    return 0;
}

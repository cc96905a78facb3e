/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/port_conflict.h"

#include <stdio.h>
#include <string.h>

bool sw_port_conflict_is_of(const char *kind, const char *message, const char *service)
{
    char name[256];

    return strcmp(kind, SW_PORT_CONFLICT) == 0 &&
           sscanf(message, "port %*s of service %255s", name) == 1 && strcmp(name, service) == 0;
}

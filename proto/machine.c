/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/machine.h"

#include <string.h>

#include "common/base/macro.h"
#include "proto/pb.h"

#define TEXT_BYTES 64

static void set_text(char **field, const char *text)
{
    char copy[TEXT_BYTES + 1] = "";

    for (size_t i = 0; i < TEXT_BYTES && text[i] != '\0'; i++)
        copy[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    pb_set_string(field, copy);
}

Swarm__V1__Machine *machine_new(const char *boot_id, const char *peer_addr, const char *hostname)
{
    Swarm__V1__Machine *m = pb_new(&swarm__v1__machine__descriptor);

    set_text(&m->boot_id, boot_id);
    set_text(&m->peer_addr, peer_addr);
    set_text(&m->hostname, hostname);
    return m;
}

Swarm__V1__Machine *machine_unpack(const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *m = NULL;
    struct sw_err ignored;

    if (pb_unpack(&swarm__v1__machine__descriptor, bytes, len, &m, &ignored) < 0)
        return NULL;
    return machine_new(m->boot_id, m->peer_addr, m->hostname);
}

bool machine_equal(const Swarm__V1__Machine *a, const Swarm__V1__Machine *b)
{
    return strcmp(a->boot_id, b->boot_id) == 0 && strcmp(a->peer_addr, b->peer_addr) == 0;
}

int machine_duplicate_error(const Swarm__V1__Machine *first, bool manager, struct sw_err *err)
{
    return sw_err_set(
        err, SW_E_PERMISSION,
        "this machine was refused because %s (%s) was already running with the same "
        "node identity: one is a copy of the other. Run \"swarm leave%s\" here, "
        "which does not affect the other machine, and join as a new node. The "
        "volumes stay on this machine, as copies that have diverged from those of the other one",
        first->hostname, first->peer_addr, manager ? " --force" : "");
}

#define NEW_IDENTITY_ADVICE                                                                        \
    "run \"swarm new-identity\" on it, and join again. Its volumes then stay on its disk as "      \
    "diverged copies, which no task uses or waits for"

int machine_clone_error(const Swarm__V1__Machine *first, struct sw_err *err)
{
    return sw_err_set(err, SW_E_PERMISSION,
                      "this machine has the identity of node %s (%s), which is running: one is a "
                      "copy of the other. To add this machine as well, " NEW_IDENTITY_ADVICE,
                      first->hostname, first->peer_addr);
}

int machine_undecided_error(const Swarm__V1__Machine *first, struct sw_err *err)
{
    return sw_err_set(err, SW_E_SEQUENCE,
                      "this machine has the identity of node %s (%s), which may still be running. "
                      "To replace that node, join again when it is down. To add this machine as "
                      "well, " NEW_IDENTITY_ADVICE,
                      first->hostname, first->peer_addr);
}

uint64_t machine_of_key(ProtobufCBinaryData key)
{
    uint64_t number = 0;

    for (size_t i = 0; key.len >= sizeof(number) && i < sizeof(number); i++)
        number = number << 8 | key.data[i];
    return number;
}

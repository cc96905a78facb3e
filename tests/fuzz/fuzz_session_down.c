/* SPDX-License-Identifier: Apache-2.0
 * The messages of a session, as the node assembles and checks them. The input is a sequence of
 * messages, each preceded by its length in one byte. A length of 0 starts a new session. */
// uses: agent_session
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "agent/cluster/session/table_receiver.h"
#include "agent/cluster/session/task_receiver.h"
#include "proto/pb.h"

static int on_network(void *arg, const Swarm__V1__NetworkTableDiff *diff)
{
    (void)arg;
    return diff->version % 7 == 6 ? SW_E_CONFLICT : 0;
}

static int on_keys(void *arg, const Swarm__V1__DataPlaneKeysDiff *diff)
{
    uint64_t *version = arg;

    assert(diff->complete ? diff->settings != NULL : diff->base_version == *version);
    *version = diff->version;
    return 0;
}

static void start_session(struct table_receiver *tables, struct task_receiver *tasks)
{
    Swarm__V1__SessionRequest *request = pb_new(&swarm__v1__session_request__descriptor);

    task_receiver_reset(tasks);
    if (request != NULL)
        table_receiver_open(tables, request);
    pb_free(request);
}

static void take_slices(struct task_receiver *tasks)
{
    while (task_receiver_has_slice(tasks)) {
        struct task_slice slice = { 0 };

        task_receiver_slice(tasks, &slice);
        assert(slice.assignments.n_tasks + slice.assignments.n_removed <= TASK_SLICE_MAX);
        pb_free(pb_clone(&slice.assignments)); /* reads every field */
        task_slice_fini(&slice);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct table_sink sink = { .on_network = on_network, .on_keys = on_keys };
    struct task_receiver tasks = { 0 };
    struct table_receiver tables;
    uint64_t keys_version = 0;

    table_receiver_init(&tables, &sink, &keys_version);
    for (size_t at = 0; at < size && data[at] < size - at; at += 1u + data[at]) {
        Swarm__V1__SessionDown *down = NULL;
        struct sw_err err;
        uint64_t key;

        if (data[at] == 0 ||
            pb_unpack(&swarm__v1__session_down__descriptor, data + at + 1, data[at], &down, &err) <
                0 ||
            (down->assignments != NULL &&
             task_receiver_take(&tasks, down->assignments, &err) < 0) ||
            table_receiver_take(&tables, down, &err) < 0)
            start_session(&tables, &tasks);
        pb_free(down);
        take_slices(&tasks);
        table_receiver_tick(&tables);
        while (table_receiver_next_resend(&tables, &key))
            continue;
    }
    task_receiver_reset(&tasks);
    table_receiver_reset(&tables);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * No HttpsUpdate puts a second command, or anything but the expected words, into a command for HAProxy. */
// uses: agent_proxy_model
#include "proto/pb.h"
#include "tests/fuzz/proxy_plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsUpdate *update = NULL;
    Swarm__V1__HttpsUpdate empty = SWARM__V1__HTTPS_UPDATE__INIT;
    struct controller c;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__https_update__descriptor, data, size, &update, &err) < 0)
        return 0;
    controller_init(&c);
    (void)proxy_desired_update(&c.desired, update);
    controller_run(&c);
    empty.complete = true;
    (void)proxy_desired_update(&c.desired, &empty);
    controller_run(&c);
    controller_fini(&c);
    return 0;
}

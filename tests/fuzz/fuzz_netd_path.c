/* SPDX-License-Identifier: Apache-2.0
 * A peer with a good key sends any path messages. Each is preceded by two bytes: the steps of the
 * clock before it, and the last byte of its source address. Its time is taken as an age. */
// uses: agent_netd_path
#include <assert.h>

#include "agent/net/netd/packet/wire.h"
#include "agent/net/netd/path/path.h"

enum { MAX_SIZE = 8972, RECORD = 2 + PATH_MSG_BYTES };

static void on_send(void *ctx, uint64_t node, const struct path_route *route,
                    const struct path_msg *m, size_t size)
{
    uint8_t bytes[PATH_MSG_BYTES];
    struct path_msg back;

    (void)ctx;
    assert(node == 2 && size <= MAX_SIZE);
    assert(route->way == PATH_RELAY ? route->relay != 0 : route->addr.ip.len != 0);
    path_msg_encode(m, bytes);
    assert(path_msg_decode(bytes, sizeof(bytes), &back) && back.nonce == m->nonce);
}

static uint64_t on_random(void *ctx) /* predictable, so that acknowledgements can match */
{
    return *(uint64_t *)ctx += 2;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint64_t relays[] = { 2, 3, 4, 5 };
    uint64_t nonce = 0;
    struct path_env env = { .now_us = 100000000,
                            .max_size = MAX_SIZE,
                            .relays = relays,
                            .n_relays = 4,
                            .send = on_send,
                            .random = on_random,
                            .ctx = &nonce };
    struct path p;

    path_init(&p, 2, (struct path_addr){ sw_ip4(0xc0000202), 4789 });
    for (; size >= RECORD; data += RECORD, size -= RECORD) {
        struct path_msg m;

        for (unsigned i = 0; i < data[0] % 64u; i++) {
            env.now_us += PATH_STEP_MS * 1000;
            if (i % 10 == 0 && path_need(&p, &env, (struct path_traffic){ .sent = true }))
                path_start(&p, &env);
            path_step(&p, &env);
        }
        if (!path_msg_decode(data + 2, PATH_MSG_BYTES, &m))
            continue;
        m.time_us = (uint64_t)env.now_us - m.time_us;
        path_receive(&p, &env, &m, (struct path_addr){ sw_ip4(0xc0000200u + data[1]), 4789 }, 80);
        assert(p.mtu.limit == 0 || (p.mtu.limit >= VTEP_LIMIT_MIN && p.mtu.limit <= MAX_SIZE));
    }
    return 0;
}

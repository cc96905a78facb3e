// uses: cli_client
/* SPDX-License-Identifier: Apache-2.0
 * The frames that "system dial-stdio" receives in a multiplexed SSH session, and the
 * line with the account's digest that its client receives. */
#include <assert.h>
#include <stdint.h>
#include <sys/socket.h>

#include "cli/client/mux.h"
#include "cli/client/ssh_persist.h"

/* Each new stream closes the daemon's end of the previous one. */
static int on_connect(void *daemon)
{
    int pair[2] = { -1, -1 };

    sw_close_ptr(daemon);
    (void)socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    *(int *)daemon = pair[1];
    return pair[0];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_close_ptr) int daemon = -1;
    SW_CLEANUP(mux_free_ptr) struct mux *m = NULL;
    struct sw_err err;
    int pair[2];
    int r = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair);

    assert(r == 0);
    (void)ssh_persist_parse_account((const char *)data, size);
    m = mux_new(pair[0], pair[0], on_connect, &daemon);
    for (size_t at = 0; at < size && r == 0; at += 13) {
        (void)send(pair[1], data + at, size - at < 13 ? size - at : 13, 0);
        r = mux_poll(m, NULL, 0, 0, &err);
    }
    assert(r == 0 || r == SW_E_PROTOCOL);
    sw_close_ptr(&pair[0]);
    sw_close_ptr(&pair[1]);
    return 0;
}

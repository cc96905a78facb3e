/* SPDX-License-Identifier: Apache-2.0 */
#include "kill_member.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/parse.h"

#define BASE_PORT base_port()

static unsigned base_port(void)
{
    return (unsigned)sw_uint_or(getenv("SWARM_PORT"), 21510);
}

struct member *me;

static void say(struct say s)
{
    if (write(me->fd, &s, sizeof(s)) != sizeof(s))
        _exit(0); /* the parent is gone */
}

int ids_apply(void *arg, uint64_t index, const uint8_t *data, size_t len)
{
    uint32_t id;

    (void)arg;
    memcpy(&id, data, 4);
    me->ids->seen[id / 8] |= (uint8_t)(1u << id % 8);
    me->ids->count++;
    me->ids->hash = sw_hash_u64(me->ids->hash ^ index ^ sw_hash_bytes(data, len));
    return (int)id;
}

static void ids_release(struct consensus_snapshot *s)
{
    (void)s;
    free(me->frozen);
    me->frozen = NULL;
}

int ids_snapshot(void *arg, struct consensus_snapshot *out, struct sw_err *err)
{
    (void)arg;
    (void)err;
    me->frozen = malloc(sizeof(*me->frozen));
    memcpy(me->frozen, me->ids, sizeof(*me->frozen));
    me->piece = (struct consensus_piece){ me->frozen, sizeof(*me->frozen) };
    out->pieces = &me->piece;
    out->n_pieces = 1;
    out->release = ids_release;
    me->snapshots++;
    return 0;
}

int ids_restore(void *arg, uint64_t index, const uint8_t *data, size_t len, struct sw_err *err)
{
    (void)arg;
    (void)index;
    if (len != sizeof(*me->ids))
        return sw_err_set(err, SW_E_CORRUPT, "size");
    memcpy(me->ids, data, len);
    me->restores++;
    return 0;
}

static void on_leader(void *arg, bool is_leader, uint64_t term)
{
    (void)arg;
    say((struct say){ .kind = SAY_LEADS, .id = is_leader, .index = term });
}

static void on_fatal(void *arg, const struct sw_err *err)
{
    (void)arg;
    (void)fprintf(stderr, "member fatal: %s\n", err->msg);
    say((struct say){ .kind = SAY_FATAL });
    _exit(3);
}

static void on_done(void *arg, int status, uint64_t index, int result)
{
    uint32_t id = (uint32_t)(uintptr_t)arg;

    if (status == 0 && (uint32_t)result != id)
        _exit(4);
    say((struct say){ .kind = status == 0 ? SAY_ACK : SAY_FAIL, .id = id, .index = index });
}

static void on_conf(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)result;
    say((struct say){ .kind = SAY_CONF, .id = status == 0, .index = index });
}

static void say_state(void)
{
    struct consensus_status s;

    consensus_status(me->c, &s);
    say((struct say){ .kind = SAY_STATE,
                      .hash = me->ids->hash,
                      .count = me->ids->count,
                      .snapshots = me->snapshots,
                      .restores = me->restores,
                      .index = s.applied_index,
                      .voters = s.n_voters });
}

static void do_write(const struct ask *a)
{
    uint8_t data[4096];
    struct sw_err err;

    memset(data, (int)a->id, a->len);
    memcpy(data, &a->id, 4);
    if (consensus_propose(me->c, data, a->len, on_done, (void *)(uintptr_t)a->id, &err) < 0)
        say((struct say){ .kind = SAY_FAIL, .id = a->id });
}

static void do_ask(const struct ask *a)
{
    struct sw_err err;
    char address[64];

    switch (a->kind) {
    case ASK_WRITE:
        do_write(a);
        break;
    case ASK_STATE:
        say_state();
        break;
    case ASK_ADD:
        (void)snprintf(address, sizeof(address), "127.0.0.1:%u", BASE_PORT + a->id);
        if (consensus_member_add(me->c, a->id, address, on_conf, NULL, &err) < 0)
            say((struct say){ .kind = SAY_CONF });
        break;
    default:
        _exit(5);
    }
}

static void on_ask(uv_poll_t *h, int status, int events)
{
    (void)h;
    (void)status;
    (void)events;
    for (;;) {
        ssize_t n = read(me->fd, (char *)&me->part + me->part_len, sizeof(me->part) - me->part_len);

        if (n < 0 && errno == EAGAIN)
            return;
        if (n <= 0)
            _exit(0);
        me->part_len += (size_t)n;
        if (me->part_len == sizeof(me->part)) {
            me->part_len = 0;
            do_ask(&me->part);
        }
    }
}

void member_main(const char *dir, uint32_t id, bool bootstrap, int fd)
{
    struct consensus_options o = CONSENSUS_OPTIONS_INIT;
    char address[64];
    struct sw_err err;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    me = calloc(1, sizeof(*me));
    me->ids = calloc(1, sizeof(*me->ids));
    me->fd = fd;
    uv_loop_init(&me->loop);
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", BASE_PORT + id);
    if (sock_init(&me->sock, &me->loop, id, (uint16_t)(BASE_PORT + id), &me->c) < 0)
        _exit(6);
    if (bootstrap && consensus_bootstrap(dir, id, address, &err) < 0)
        _exit(7);
    o.loop = &me->loop;
    o.dir = dir;
    o.member = id;
    o.address = address;
    o.election_ms = 300;
    o.heartbeat_ms = 30;
    o.snapshot_entries = SNAPSHOT_ENTRIES;
    o.trailing_entries = TRAILING_ENTRIES;
    o.reserve_bytes = 0;
    o.fsm = (struct consensus_fsm){ .apply = ids_apply,
                                    .snapshot = ids_snapshot,
                                    .restore = ids_restore };
    o.transport = sock_transport(&me->sock);
    o.events.on_leader = on_leader;
    o.events.on_fatal = on_fatal;
    if (consensus_open(&me->c, &o, &err) < 0) {
        (void)fprintf(stderr, "member %u: open: %s\n", id, err.msg);
        say((struct say){ .kind = SAY_FATAL });
        _exit(8);
    }
    me->restores = 0;                     /* its own snapshot does not count */
    (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* reads only: write() of 64 bytes into a free socket */
    uv_poll_init(&me->loop, &me->poll, fd);
    uv_poll_start(&me->poll, UV_READABLE, on_ask);
    uv_run(&me->loop, UV_RUN_DEFAULT);
    _exit(9);
}

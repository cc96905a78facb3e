/* SPDX-License-Identifier: Apache-2.0
 * A table is published while a worker is stopped in the middle of its turn. The worker is node 1. A
 * socket pair replaces its TAP, and the test is node 2. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <poll.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/netd/netd_open.h"
#include "agent/net/netd/worker.h"
#include "common/crypto/aead.h"
#include "tests/unit/agent/net/netd/frames.h"

enum { NODE_1 = 101, NODE_2 = 102, VNI = 4097, DEADLINE_S = 60 };

enum knowledge { HAS_KEYS = 1, HAS_ADDRESS_B = 2, PEER_REPUBLISHED = 4 };

struct fixture {
    struct netd_workers *ws;
    int udp[2]; /* the worker's; owned by @ws */
    int tap[2]; /* the worker's end, and the container's */
    int remote[2];
    struct vtep_net_count net_count;
    struct vtep_peer_count peer_count;
    struct vtep_peer peer, republished_peer;
    struct vtep_tx_sa tx, remote_tx;
    struct vtep_rx_sa rx;
};

/* ---- preemption ---- */

static struct {
    _Atomic int fd; /* the next read from it stops its thread; -1: none */
    sem_t stopped, resume;
} preemption = { .fd = -1 };

static void stop_if_asked(int fd)
{
    if (atomic_compare_exchange_strong(&preemption.fd, &fd, -1)) {
        (void)sem_post(&preemption.stopped);
        (void)sem_wait(&preemption.resume);
    }
}

int __real_recvmmsg(int fd, struct mmsghdr *m, unsigned n, int flags, struct timespec *timeout);
int __wrap_recvmmsg(int fd, struct mmsghdr *m, unsigned n, int flags, struct timespec *timeout);
ssize_t __real_read(int fd, void *p, size_t n);
ssize_t __wrap_read(int fd, void *p, size_t n);

int __wrap_recvmmsg(int fd, struct mmsghdr *m, unsigned n, int flags, struct timespec *timeout)
{
    stop_if_asked(fd);
    return __real_recvmmsg(fd, m, n, flags, timeout);
}

ssize_t __wrap_read(int fd, void *p, size_t n)
{
    stop_if_asked(fd);
    return __real_read(fd, p, n);
}

static void wait_until_stopped(void)
{
    struct timespec deadline;

    assert_int_equal(clock_gettime(CLOCK_REALTIME, &deadline), 0);
    deadline.tv_sec += DEADLINE_S;
    assert_int_equal(sem_timedwait(&preemption.stopped, &deadline), 0);
}

static void resume(void)
{
    assert_int_equal(sem_post(&preemption.resume), 0);
}

/* ---- fixture ---- */

static void publish(struct fixture *f, unsigned knowledge, struct vtep_net_count *network)
{
    const struct vtep_peer *peer = knowledge & PEER_REPUBLISHED ? &f->republished_peer : &f->peer;
    struct vtep_table *t = vtep_table_new(1);

    t->self = NODE_1;
    t->slots[0] = (struct vtep_slot){ vtep_net_new(0x0a5a0000, 24), VNI, 1418, network, f->tap };
    assert_int_equal(vtep_net_add(t->slots[0].net, ADDR_A, NODE_1), 0);
    if (knowledge & HAS_ADDRESS_B)
        assert_int_equal(vtep_net_add(t->slots[0].net, ADDR_B, NODE_2), 0);
    if (knowledge & HAS_KEYS) {
        assert_int_equal(vtep_map_add(&t->peers, NODE_2, (uintptr_t)peer), 0);
        assert_int_equal(vtep_map_add(&t->rx, f->rx.secret.index, (uintptr_t)&f->rx), 0);
    }
    netd_workers_publish(f->ws, t);
}

static int setup(void **state)
{
    const struct sw_aead *aead = sw_aead_best(sw_aead_suites(), sw_aead_suites());
    struct fixture *f = aligned_alloc(_Alignof(struct fixture), sizeof(*f));
    struct sw_vtep_secret in = { .index = 42 }, out = { .index = 43 };
    socklen_t len = sizeof(f->peer.addr);
    struct sw_err err;

    memset(f, 0, sizeof(*f));
    assert_int_equal(sem_init(&preemption.stopped, 0, 0), 0);
    assert_int_equal(sem_init(&preemption.resume, 0, 0), 0);
    vtep_tx_sa_init(&f->tx, aead, &out);
    vtep_tx_sa_init(&f->remote_tx, aead, &in);
    vtep_rx_sa_init(&f->rx, aead, &in);
    f->rx.node = f->peer.node = NODE_2;
    f->rx.count = f->peer.count = &f->peer_count;
    f->peer.tx = &f->tx;
    assert_int_equal(netd_udp_open("127.0.0.2", 0, 1, f->remote, &err), 0);
    assert_int_equal(getsockname(f->remote[0], (struct sockaddr *)f->peer.addr, &len), 0);
    f->peer.addr_len = len;
    f->republished_peer = f->peer;
    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, f->tap), 0);
    assert_int_equal(netd_udp_open("127.0.0.1", 0, 1, f->udp, &err), 0);
    assert_int_equal(netd_workers_new(&f->ws, 1, &err), 0);
    assert_int_equal(netd_workers_set_udp(f->ws, f->udp, &err), 0);
    assert_int_equal(netd_workers_watch_tap(f->ws, 0, f->tap, &err), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    atomic_store(&preemption.fd, -1);
    resume(); /* a failed test may have left the worker stopped */
    netd_workers_free(f->ws);
    (void)sem_destroy(&preemption.stopped);
    (void)sem_destroy(&preemption.resume);
    for (unsigned i = 0; i < 2; i++) {
        (void)close(f->tap[i]);
        (void)close(f->remote[i]);
    }
    vtep_tx_sa_fini(&f->tx);
    vtep_tx_sa_fini(&f->remote_tx);
    vtep_rx_sa_fini(&f->rx);
    free(f);
    return 0;
}

/* ---- traffic ---- */

static void container_sends(struct fixture *f, size_t payload)
{
    uint8_t frame[1500] = { 0 };
    size_t n = VTEP_VNET_LEN + put_udp(frame + VTEP_VNET_LEN, &flow_a, payload);

    assert_int_equal(send(f->tap[1], frame, n, 0), n);
}

static void send_to_worker(struct fixture *f, const uint8_t *packet, size_t n)
{
    struct sockaddr_storage to;
    socklen_t len = sizeof(to);

    assert_int_equal(getsockname(f->udp[0], (struct sockaddr *)&to, &len), 0);
    assert_int_equal(sendto(f->remote[1], packet, n, 0, (struct sockaddr *)&to, len), n);
}

static void peer_sends(struct fixture *f, size_t payload)
{
    struct flow flow = { .src = ADDR_B, .dst = ADDR_A, .sport = 80, .dport = 1111, .ttl = 64 };
    uint8_t plain[256], packet[256 + VTEP_HDR + VTEP_TAG];
    size_t n = VTEP_VXLAN + put_udp(plain + VTEP_VXLAN, &flow, payload);

    vtep_put_vxlan(plain, VNI);
    assert_true(vtep_seal(&f->remote_tx, 0, plain, n, packet));
    send_to_worker(f, packet, n + VTEP_HDR + VTEP_TAG);
}

/* The next datagram at @fd is a UDP frame and @overhead more bytes. Return: its payload's length. */
static size_t next_payload(int fd, size_t overhead)
{
    struct pollfd p = { fd, POLLIN, 0 };
    uint8_t datagram[2048];

    assert_int_equal(poll(&p, 1, DEADLINE_S * 1000), 1);
    return (size_t)recv(fd, datagram, sizeof(datagram), 0) - overhead - 14 - 20 - 8;
}

static size_t container_receives(struct fixture *f)
{
    return next_payload(f->tap[1], VTEP_VNET_LEN);
}

static size_t peer_receives(struct fixture *f)
{
    return next_payload(f->remote[0], VTEP_PKT_ADD);
}

static void stop_before_reading_the_socket(struct fixture *f)
{
    atomic_store(&preemption.fd, f->udp[0]);
    send_to_worker(f, (const uint8_t *)"x", 1);
    wait_until_stopped();
}

static void stop_before_reading_a_frame(struct fixture *f, size_t payload)
{
    atomic_store(&preemption.fd, f->tap[0]);
    container_sends(f, payload);
    wait_until_stopped();
}

/* ---- tests ---- */

static void packet_with_a_new_key_is_received(void **state)
{
    struct fixture *f = *state;

    publish(f, HAS_ADDRESS_B, &f->net_count);
    stop_before_reading_the_socket(f);
    publish(f, HAS_KEYS | HAS_ADDRESS_B, &f->net_count);
    peer_sends(f, 10);
    resume();
    assert_int_equal(container_receives(f), 10);
}

static void held_frame_is_delivered_before_later_ones(void **state)
{
    struct fixture *f = *state;

    publish(f, HAS_KEYS, &f->net_count);
    peer_sends(f, 10);
    for (unsigned i = 0; atomic_load(&f->peer_count.rx_packets) == 0; i++) {
        assert_true(i < DEADLINE_S * 1000);
        (void)usleep(1000);
    }
    stop_before_reading_the_socket(f);
    publish(f, HAS_KEYS | HAS_ADDRESS_B, &f->net_count);
    peer_sends(f, 20);
    resume();
    assert_int_equal(container_receives(f), 10);
    assert_int_equal(container_receives(f), 20);
}

static void frame_to_a_new_address_is_sent(void **state)
{
    struct fixture *f = *state;

    publish(f, HAS_KEYS, &f->net_count);
    stop_before_reading_a_frame(f, 10);
    publish(f, HAS_KEYS | HAS_ADDRESS_B, &f->net_count);
    resume();
    assert_int_equal(peer_receives(f), 10);
}

/* The third frame is longer than the second, which therefore leaves before the end of the turn. */
static void frames_keep_their_order_when_the_peer_is_republished(void **state)
{
    struct fixture *f = *state;

    publish(f, HAS_KEYS | HAS_ADDRESS_B, &f->net_count);
    stop_before_reading_a_frame(f, 10);
    atomic_store(&preemption.fd, f->tap[0]);
    resume();
    wait_until_stopped();
    publish(f, HAS_KEYS | HAS_ADDRESS_B | PEER_REPUBLISHED, &f->net_count);
    container_sends(f, 1200);
    container_sends(f, 1300);
    resume();
    assert_int_equal(peer_receives(f), 10);
    assert_int_equal(peer_receives(f), 1200);
    assert_int_equal(peer_receives(f), 1300);
}

static void frame_is_not_sent_on_another_network_that_got_the_slot(void **state)
{
    static struct vtep_net_count other;
    struct fixture *f = *state;

    publish(f, HAS_KEYS | HAS_ADDRESS_B, &f->net_count);
    stop_before_reading_a_frame(f, 10);
    publish(f, HAS_KEYS | HAS_ADDRESS_B, &other);
    container_sends(f, 20);
    resume();
    assert_int_equal(peer_receives(f), 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(packet_with_a_new_key_is_received, setup, teardown),
        cmocka_unit_test_setup_teardown(held_frame_is_delivered_before_later_ones, setup, teardown),
        cmocka_unit_test_setup_teardown(frame_to_a_new_address_is_sent, setup, teardown),
        cmocka_unit_test_setup_teardown(frames_keep_their_order_when_the_peer_is_republished, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(frame_is_not_sent_on_another_network_that_got_the_slot,
                                        setup, teardown),
    };
    struct sw_err err;

    if (sw_aead_init(&err) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

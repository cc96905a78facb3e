/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/client/mux.h"
#include "common/base/time.h"

struct fixture {
    int transport[2];
    struct mux *client, *server;
    int accepted; /* the daemon's end of the newest stream */
    bool refuse;
    struct sw_err err;
};

struct ends {
    int client, daemon;
};

static int64_t now_ns;

int64_t __wrap_sw_mono_ns(void);
int __real_poll(struct pollfd *fds, nfds_t n, int timeout_ms);
int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms);

int64_t __wrap_sw_mono_ns(void)
{
    return now_ns;
}

/* As on macOS, a descriptor without requested events is not watched. */
int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
    for (nfds_t i = 0; i < n; i++)
        if (fds[i].events == 0)
            fds[i].fd = -1;
    return __real_poll(fds, n, timeout_ms);
}

static int make_pair(int *other)
{
    int pair[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    *other = pair[1];
    return pair[0];
}

static int on_connect(void *arg)
{
    struct fixture *f = arg;

    return f->refuse ? -1 : make_pair(&f->accepted);
}

static int setup(void **state)
{
    struct fixture *f = *state = sw_calloc(1, sizeof(*f));

    f->transport[0] = make_pair(&f->transport[1]);
    f->client = mux_new(f->transport[0], f->transport[0], NULL, NULL);
    f->server = mux_new(f->transport[1], f->transport[1], on_connect, f);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    mux_free(f->client);
    mux_free(f->server);
    sw_free(f);
    return 0;
}

static void transfer(struct fixture *f)
{
    for (int i = 0; i < 8; i++) {
        assert_int_equal(mux_poll(f->client, NULL, 0, 0, &f->err), 0);
        assert_int_equal(mux_poll(f->server, NULL, 0, 0, &f->err), 0);
    }
}

static void put(int fd, const char *text)
{
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

/* A stream is opened with its first data. */
static struct ends open_stream(struct fixture *f)
{
    struct ends e;
    char first;

    mux_open(f->client, make_pair(&e.client));
    put(e.client, "x");
    transfer(f);
    e.daemon = f->accepted;
    assert_true(f->refuse || read(e.daemon, &first, 1) == 1);
    return e;
}

/* "" stands for EOF. */
static void assert_receives(struct fixture *f, int fd, const char *text)
{
    char got[32] = "";

    transfer(f);
    assert_int_equal(read(fd, got, sizeof(got) - 1), strlen(text));
    assert_string_equal(got, text);
}

/* Writes numbered blocks until @fd stays full. Return: their number. */
static int fill(struct fixture *f, int fd)
{
    int block[4096] = { 0 };

    for (; write(fd, block, sizeof(block)) > 0; block[0]++) {
        assert_true(block[0] < 4096);
        transfer(f);
    }
    return block[0];
}

static void half_closed_stream_still_receives(void **state)
{
    struct ends e = open_stream(*state);

    put(e.client, "input");
    assert_int_equal(shutdown(e.client, SHUT_WR), 0);
    assert_receives(*state, e.daemon, "input");
    assert_receives(*state, e.daemon, "");
    put(e.daemon, "output");
    assert_receives(*state, e.client, "output");
    (void)close(e.client);
    transfer(*state);
    assert_int_equal(send(e.daemon, "x", 1, MSG_NOSIGNAL), -1);
}

static void stalled_stream_delays_no_other_and_loses_nothing(void **state)
{
    struct ends stalled = open_stream(*state);
    int blocks = fill(*state, stalled.daemon);
    struct ends other = open_stream(*state);

    put(other.daemon, "answer");
    assert_receives(*state, other.client, "answer");
    (void)close(stalled.daemon);
    for (int i = 0, block[4096]; i < blocks; i++) {
        transfer(*state);
        assert_int_equal(read(stalled.client, block, sizeof(block)), sizeof(block));
        assert_int_equal(block[0], i);
    }
    assert_receives(*state, stalled.client, "");
}

static void response_to_a_refused_upload_arrives(void **state)
{
    struct ends e = open_stream(*state);

    (void)fill(*state, e.client);
    put(e.daemon, "too large");
    (void)close(e.daemon);
    assert_receives(*state, e.client, "too large");
}

static void stream_that_cannot_be_connected_is_closed(void **state)
{
    struct fixture *f = *state;

    f->refuse = true;
    assert_receives(f, open_stream(f).client, "");
}

static void server_cannot_open_a_stream_or_get_an_oversized_frame(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(write(f->transport[1], "\0\0\0\1\1\0\0\0", 8), 8);
    assert_int_equal(write(f->transport[0], "\0\0\0\1\2\1\0\1", 8), 8);
    assert_int_equal(mux_poll(f->client, NULL, 0, 0, &f->err), SW_E_PROTOCOL);
    assert_int_equal(mux_poll(f->server, NULL, 0, 0, &f->err), SW_E_PROTOCOL);
}

static bool is_readable(int fd)
{
    return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 0) > 0;
}

/* @m polls once a second. */
static void run_alone(struct fixture *f, struct mux *m, int seconds)
{
    for (int i = 0; i < seconds; i++) {
        now_ns += SW_NS_PER_S;
        assert_int_equal(mux_poll(m, NULL, 0, 0, &f->err), 0);
    }
}

static void first_request_and_its_answer_are_one_write_each(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct fixture *f = *state;
    char got[256];
    int client;
    ssize_t n;

    mux_request(&text, "request", 7);
    sw_buf_consume(&text, strlen(MUX_REQUEST)); /* "dial-stdio" reads that itself */
    assert_int_equal(write(f->transport[0], text.data, text.len), text.len);
    mux_respond(f->server, "");
    for (int i = 0; i < 3; i++)
        assert_int_equal(mux_poll(f->server, NULL, 0, 0, &f->err), 0);
    assert_int_equal(read(f->accepted, got, sizeof(got)), 7);
    assert_false(is_readable(f->transport[0]));
    put(f->accepted, "answer");
    assert_int_equal(mux_poll(f->server, NULL, 0, 0, &f->err), 0);
    n = read(f->transport[0], got, sizeof(got));
    assert_memory_equal(got, MUX_RESPONSE, strlen(MUX_RESPONSE));
    sw_buf_clear(&text);
    sw_buf_add(&text, got + strlen(MUX_RESPONSE), (size_t)n - strlen(MUX_RESPONSE));
    assert_int_equal(mux_open_first(f->client, make_pair(&client), 7, &text, &f->err), 0);
    assert_receives(f, client, "answer");
}

static void client_that_waits_for_the_response_gets_it_with_a_heartbeat(void **state)
{
    static const char expected[] = MUX_RESPONSE "\0\0\0\0\3\0\0\0";
    struct fixture *f = *state;
    char got[256];

    mux_respond(f->server, "");
    assert_int_equal(mux_poll(f->server, NULL, 0, 0, &f->err), 0);
    assert_int_equal(read(f->transport[0], got, sizeof(got)), sizeof(expected) - 1);
    assert_memory_equal(got, expected, sizeof(expected) - 1);
}

static void silence_is_counted_once_the_server_has_sent_a_heartbeat(void **state)
{
    struct fixture *f = *state;

    run_alone(f, f->client, 20);
    assert_int_equal(mux_silence_ms(f->client), 0);
    (void)open_stream(f);
    for (int i = 0; i < 20; i++) { /* the daemon does not answer */
        run_alone(f, f->server, 1);
        assert_int_equal(mux_poll(f->client, NULL, 0, 0, &f->err), 0);
        assert_int_equal(mux_silence_ms(f->client), 0);
    }
    run_alone(f, f->client, 7);
    assert_int_equal(mux_silence_ms(f->client), 7000);
    now_ns += 3600 * SW_NS_PER_S; /* the process was stopped */
    run_alone(f, f->client, 1);
    assert_int_equal(mux_silence_ms(f->client), 8000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(half_closed_stream_still_receives),
        TEST(stalled_stream_delays_no_other_and_loses_nothing),
        TEST(response_to_a_refused_upload_arrives),
        TEST(stream_that_cannot_be_connected_is_closed),
        TEST(server_cannot_open_a_stream_or_get_an_oversized_frame),
        TEST(first_request_and_its_answer_are_one_write_each),
        TEST(client_that_waits_for_the_response_gets_it_with_a_heartbeat),
        TEST(silence_is_counted_once_the_server_has_sent_a_heartbeat),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The listening side over a real socket: headers, names, methods, the first event. */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/macro.h"
#include "manager/status/visualizer/visualizer.h"

struct ask {
    const char *request;
    const char *until; /* read up to this text; NULL: to the end */
};

struct fixture {
    uv_loop_t loop;
    uv_async_t done;
    struct view *view;
    struct visualizer *v;
    struct ask ask;
    char answer[256 * 1024];
};

static void *client(void *arg)
{
    struct fixture *f = arg;
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(visualizer_port(f->v)) };
    struct timeval limit = { .tv_sec = 10 };
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    size_t n = 0;
    ssize_t r;

    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    if (connect(fd, (struct sockaddr *)&a, sizeof(a)) == 0 &&
        write(fd, f->ask.request, strlen(f->ask.request)) > 0) {
        while ((r = read(fd, f->answer + n, sizeof(f->answer) - 1 - n)) > 0) {
            n += (size_t)r;
            f->answer[n] = '\0';
            if (f->ask.until != NULL && strstr(f->answer, f->ask.until) != NULL)
                break;
        }
    }
    close(fd);
    uv_async_send(&f->done);
    return NULL;
}

static void on_done(uv_async_t *a)
{
    uv_stop(a->loop);
}

static const char *ask(struct fixture *f, const char *request, const char *until)
{
    pthread_t t;

    f->ask = (struct ask){ request, until };
    f->answer[0] = '\0';
    assert_int_equal(pthread_create(&t, NULL, client, f), 0);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    pthread_join(t, NULL);
    return f->answer;
}

static int setup(void **state)
{
    static struct fixture f;
    struct visualizer_options o = { .loop = &f.loop, .address = "127.0.0.1:0" };
    struct sw_err err;

    uv_loop_init(&f.loop);
    uv_async_init(&f.loop, &f.done, on_done);
    f.view = view_new();
    o.view = f.view;
    assert_int_equal(visualizer_new(&f.v, &o, &err), 0);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    visualizer_free(f->v);
    uv_close((uv_handle_t *)&f->done, NULL);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    view_free(f->view);
    return 0;
}

#define END "Host: localhost\r\nConnection: close\r\n\r\n"

static void the_page_comes_with_its_guards(void **state)
{
    static const char *const want[] = {
        "HTTP/1.1 200",
        "Content-Type: text/html; charset=utf-8\r\n",
        "X-Content-Type-Options: nosniff\r\n",
        "Referrer-Policy: no-referrer\r\n",
        "X-Frame-Options: DENY\r\n",
        "Cross-Origin-Resource-Policy: same-origin\r\n",
        "default-src 'none'",
        "script-src 'self';",
        "style-src 'self';",
        "frame-ancestors 'none'",
    };
    const char *got = ask(*state, "GET / HTTP/1.1\r\n" END, NULL);

    for (size_t i = 0; i < SW_ARRAY_LEN(want); i++)
        assert_non_null(strstr(got, want[i]));
    assert_null(strstr(got, "unsafe-inline"));
}

static void every_file_of_the_page_is_there(void **state)
{
    assert_non_null(strstr(ask(*state, "GET /app.js HTTP/1.1\r\n" END, NULL), "text/javascript"));
    assert_non_null(strstr(ask(*state, "GET /model.js HTTP/1.1\r\n" END, NULL), "class Model"));
    assert_non_null(strstr(ask(*state, "GET /link.js HTTP/1.1\r\n" END, NULL), "EventSource"));
    assert_non_null(strstr(ask(*state, "GET /style.css HTTP/1.1\r\n" END, NULL), "text/css"));
    assert_non_null(strstr(ask(*state, "GET /icon.svg HTTP/1.1\r\n" END, NULL), "image/svg+xml"));
    assert_non_null(strstr(ask(*state, "GET /state.json HTTP/1.1\r\n" END, NULL), "\"nodes\""));
}

static void nothing_but_reading_is_allowed(void **state)
{
    const char *got;

    got = ask(*state, "POST / HTTP/1.1\r\nContent-Length: 2\r\n" END "hi", NULL);
    assert_non_null(strstr(got, "HTTP/1.1 405"));
    assert_non_null(strstr(got, "Allow: GET, HEAD\r\n"));
    got = ask(*state, "DELETE /events HTTP/1.1\r\n" END, NULL);
    assert_non_null(strstr(got, "HTTP/1.1 405"));
    got = ask(*state, "HEAD /events HTTP/1.1\r\n" END, NULL);
    assert_non_null(strstr(got, "HTTP/1.1 200"));
    got = ask(*state, "GET /etc/passwd HTTP/1.1\r\n" END, NULL);
    assert_non_null(strstr(got, "HTTP/1.1 404"));
    assert_non_null(strstr(got, "nosniff"));
}

static void other_names_and_sites_are_refused(void **state)
{
    const char *got;

    got = ask(*state, "GET / HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n", NULL);
    assert_non_null(strstr(got, "HTTP/1.1 421"));
    got = ask(*state,
              "GET /events HTTP/1.1\r\nSec-Fetch-Site: cross-site\r\n"
              "Sec-Fetch-Mode: cors\r\n" END,
              NULL);
    assert_non_null(strstr(got, "HTTP/1.1 403"));
}

static void a_viewer_gets_the_state_at_once(void **state)
{
    const char *got = ask(*state, "GET /events HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "\n\n");

    assert_non_null(strstr(got, "Content-Type: text/event-stream\r\n"));
    got = ask(*state, "GET /events HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "\"hidden\":0");
    assert_non_null(strstr(got, "event: state\ndata: {"));
}

static void a_password_guards_every_route(void **state)
{
    static const char *const paths[] = { "/", "/app.js", "/state.json", "/past.json?at=0",
                                         "/events" };
    Swarm__V1__VisualizerSetup s = SWARM__V1__VISUALIZER_SETUP__INIT;
    struct fixture *f = *state;
    char text[256];

    s.password = (char[]){ "open sesame" };
    visualizer_configure(f->v, &s);
    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        (void)snprintf(text, sizeof(text), "GET %s HTTP/1.1\r\n" END, paths[i]);
        assert_non_null(strstr(ask(f, text, NULL), "HTTP/1.1 401"));
        assert_non_null(strstr(f->answer, "WWW-Authenticate: Basic"));
        (void)snprintf(text, sizeof(text),
                       "GET %s HTTP/1.1\r\nAuthorization: Bearer open sesame\r\n" END, paths[i]);
        assert_non_null(strstr(ask(f, text, "\r\n\r\n"), "HTTP/1.1 200"));
    }
}

static void why_json_is_guarded_and_requires_a_service(void **state)
{
    Swarm__V1__VisualizerSetup s = SWARM__V1__VISUALIZER_SETUP__INIT;
    struct fixture *f = *state;

    assert_non_null(strstr(ask(f, "GET /why.json HTTP/1.1\r\n" END, NULL), "1.1 400"));
    assert_non_null(strstr(ask(f, "GET /why.json?service=-1 HTTP/1.1\r\n" END, NULL), "1.1 400"));
    assert_non_null(strstr(ask(f, "GET /why.json?service=9 HTTP/1.1\r\n" END, NULL), "1.1 404"));
    s.password = (char[]){ "open sesame" };
    visualizer_configure(f->v, &s);
    assert_non_null(strstr(ask(f, "GET /why.json?service=9 HTTP/1.1\r\n" END, NULL), "1.1 401"));
}

static void past_json_requires_a_valid_time(void **state)
{
    assert_non_null(strstr(ask(*state, "GET /past.json HTTP/1.1\r\n" END, NULL), "1.1 400"));
    assert_non_null(strstr(ask(*state, "GET /past.json?at=x HTTP/1.1\r\n" END, NULL), "1.1 400"));
    ask(*state, "GET /past.json?at=9223372036854775807 HTTP/1.1\r\n" END, NULL);
    assert_non_null(strstr(((struct fixture *)*state)->answer, "1.1 200"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_page_comes_with_its_guards, setup, teardown),
        cmocka_unit_test_setup_teardown(every_file_of_the_page_is_there, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_but_reading_is_allowed, setup, teardown),
        cmocka_unit_test_setup_teardown(other_names_and_sites_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_viewer_gets_the_state_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_password_guards_every_route, setup, teardown),
        cmocka_unit_test_setup_teardown(why_json_is_guarded_and_requires_a_service, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(past_json_requires_a_valid_time, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

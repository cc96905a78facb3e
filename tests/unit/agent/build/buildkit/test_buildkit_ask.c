/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/ask.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/ssh.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/grpc/field.h"
#include "common/io/remove.h"
#include "fake_client.h"

struct fixture {
    char dir[64];
    struct fake_client client;
    struct files_kept *kept;
    struct grpc_call *call;
    char path[80];
    char asked[80]; /* field 1 of the request */
    int status;     /* gRPC status of the response */
    const char *one, *two;
    const char *raw; /* if set, sent instead of @one and @two */
    size_t raw_len;

    bool done;
    char *answer; /* NULL if the client does not have the item */
    struct sw_err err;
};

/* ---- the client ------------------------------------------------------------------------------ */

static void on_question(void *arg, const void *p, size_t len)
{
    struct fixture *f = arg;
    struct field asked = { 0 };

    assert_true(field_find(p, len, 1, &asked) >= 0);
    (void)snprintf(f->asked, sizeof(f->asked), "%.*s", (int)asked.len, (const char *)asked.p);
}

static void on_half(void *arg)
{
    struct fixture *f = arg;
    struct sw_buf b = SW_BUF_INIT;

    if (f->status == GRPC_OK) {
        field_put(&b, 1, f->one, f->one != NULL ? strlen(f->one) : 0);
        field_put(&b, 2, f->two, f->two != NULL ? strlen(f->two) : 0);
        if (f->raw != NULL)
            (void)grpc_send(f->call, f->raw, f->raw_len);
        else
            (void)grpc_send(f->call, b.data, b.len);
        sw_buf_fini(&b);
    }
    grpc_end(f->call, f->status, "it says no", NULL, 0);
}

/* The fake SSH agent echoes every message twice. */
static void on_said(void *arg, const void *p, size_t len)
{
    struct fixture *f = arg;

    (void)grpc_send(f->call, p, len);
    (void)grpc_send(f->call, p, len);
}

static void on_said_all(void *arg)
{
    grpc_end(((struct fixture *)arg)->call, GRPC_OK, NULL, NULL, 0);
}

static void on_end(void *arg, int status, const char *text)
{
    (void)arg;
    (void)status;
    (void)text;
}

static void serve(void *arg, struct grpc_call *c)
{
    static const struct grpc_events question = { on_question, on_half, NULL, on_end };
    static const struct grpc_events agent = { on_said, on_said_all, NULL, on_end };
    struct fixture *f = arg;

    f->call = c;
    (void)snprintf(f->path, sizeof(f->path), "%s", grpc_path(c));
    if (strstr(f->path, "ForwardAgent") != NULL) {
        assert_string_equal(grpc_meta(c, "buildkit.ssh.id", 0, NULL), "default");
        grpc_serve(c, &agent, f);
    } else {
        grpc_serve(c, &question, f);
    }
}

/* ---- the daemon ------------------------------------------------------------------------------ */

static void on_done(void *arg, const void *p, size_t len, const struct sw_err *err)
{
    struct fixture *f = arg;

    assert_false(f->done);
    f->done = true;
    free(f->answer);
    f->answer = p != NULL ? strndup(p, len) : NULL;
    f->err = err != NULL ? *err : (struct sw_err){ 0 };
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_ask.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    fake_client_init(&f->client, serve, f);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->dir, 0, &f->err), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;

    fake_client_settle(&f->client);
    files_kept_free(f->kept);
    fake_client_fini(&f->client);
    assert_int_equal(sw_remove_tree(f->dir, &err), 0);
    free(f->answer);
    test_free(f);
    return 0;
}

static void ask_for_login(struct fixture *f, const char *image)
{
    struct ask *a = NULL;

    f->done = false;
    assert_int_equal(ask_login(&a, FAKE_SESSION, image, on_done, f, &f->err), 0);
    fake_client_run(&f->client, &f->done);
}

static void assert_login(const struct fixture *f, const char *json)
{
    struct sw_err err;
    uint8_t *text = NULL;
    size_t len = 0;

    assert_non_null(f->answer);
    assert_int_equal(sw_base64_decode(f->answer, &text, &len, &err), 0);
    assert_int_equal(len, strlen(json));
    assert_memory_equal(text, json, len);
    sw_free(text);
}

static void credentials_are_requested_by_registry_host(void **state)
{
    struct fixture *f = *state;

    f->one = "me";
    f->two = "sesame";
    ask_for_login(f, "registry.example:5000/team/app:1");
    assert_string_equal(f->path, "/moby.filesync.v1.Auth/Credentials");
    assert_string_equal(f->asked, "registry.example:5000");
    assert_login(f, "{\"serveraddress\":\"registry.example:5000\",\"username\":\"me\","
                    "\"password\":\"sesame\"}");
    f->one = NULL;
    ask_for_login(f, "debian");
    assert_string_equal(f->asked, "registry-1.docker.io");
    assert_login(f, "{\"serveraddress\":\"registry-1.docker.io\",\"identitytoken\":\"sesame\"}");
    f->two = NULL;
    ask_for_login(f, "debian");
    assert_null(f->answer);
    assert_int_equal(f->err.code, 0);
    f->status = GRPC_UNKNOWN;
    ask_for_login(f, "debian");
    assert_string_equal(f->err.msg, "it says no");
}

static void a_secret_may_be_empty_or_missing(void **state)
{
    static const struct {
        const char *value, *answer;
        int status, code;
    } cases[] = { { "sesame\n", "sesame\n", GRPC_OK, 0 },
                  { NULL, "", GRPC_OK, 0 },
                  { NULL, NULL, GRPC_NOT_FOUND, 0 },
                  { NULL, NULL, GRPC_UNIMPLEMENTED, 0 },
                  { NULL, NULL, GRPC_UNKNOWN, SW_E_INVALID } };
    struct fixture *f = *state;
    struct ask *a = NULL;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        f->done = false;
        f->status = cases[i].status;
        f->one = cases[i].value;
        assert_int_equal(ask_secret(&a, FAKE_SESSION, "key", on_done, f, &f->err), 0);
        fake_client_run(&f->client, &f->done);
        assert_string_equal(f->asked, "key");
        assert_int_equal(f->err.code, cases[i].code);
        if (cases[i].answer == NULL)
            assert_null(f->answer);
        else
            assert_string_equal(f->answer, cases[i].answer);
    }
}

static void canceled_request_does_not_call_back(void **state)
{
    struct fixture *f = *state;
    struct ask *a = NULL;

    assert_int_equal(ask_secret(&a, FAKE_SESSION, "key", on_done, f, &f->err), 0);
    ask_end(a);
    fake_client_settle(&f->client);
    assert_false(f->done);
}

/* ---- an SSH agent ---------------------------------------------------------------------------- */

static int dial(const char *path)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    (void)snprintf(to.sun_path, sizeof(to.sun_path), "%s", path);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    return fd;
}

static void expect_reply(struct fixture *f, int fd, const char *expected)
{
    char said[64] = "";
    size_t n = 0;

    while (n < strlen(expected)) {
        ssize_t r = read(fd, said + n, sizeof(said) - 1 - n);

        n += r > 0 ? (size_t)r : 0;
        if (r < 0)
            assert_true(fake_client_step(&f->client));
    }
    assert_string_equal(said, expected);
}

static void ssh_agent_is_forwarded_to_a_socket(void **state)
{
    struct fixture *f = *state;
    struct ssh *s = NULL;
    char end;
    int fd;

    assert_int_equal(ssh_start(&s, f->kept, FAKE_SESSION, "default", on_done, f, &f->err), 0);
    fake_client_run(&f->client, &f->done);
    assert_non_null(f->answer);
    fd = dial(f->answer);
    assert_int_equal(write(fd, "a?", 2), 2);
    expect_reply(f, fd, "a?a?");
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    while (read(fd, &end, 1) < 0)
        assert_true(fake_client_step(&f->client));
    (void)close(fd);
    fd = dial(f->answer);
    assert_int_equal(write(fd, "b", 1), 1);
    expect_reply(f, fd, "bb");
    ssh_end(s);
    fake_client_settle(&f->client);
    assert_int_equal(read(fd, &end, 1), 0);
    assert_int_equal(access(f->answer, F_OK), -1);
    (void)close(fd);
}

static void missing_ssh_agent_is_not_an_error(void **state)
{
    struct fixture *f = *state;
    struct ssh *s = NULL;

    f->status = GRPC_UNKNOWN;
    assert_int_equal(ssh_start(&s, f->kept, FAKE_SESSION, "other", on_done, f, &f->err), 0);
    fake_client_run(&f->client, &f->done);
    assert_string_equal(f->asked, "other");
    assert_null(f->answer);
    assert_int_equal(f->err.code, 0);
    ssh_end(s);
}

/* Only a bare "allow" means that there is no policy. */
static void source_policy_is_detected_and_rejected(void **state)
{
    static const struct {
        const char *answer;
        size_t len;
        int status;
        bool fine;
    } cases[] = {
        { "\x0a\x00", 2, GRPC_OK, true },          /* allowed */
        { "\x0a\x02\x08\x01", 4, GRPC_OK, false }, /* denied */
        { "\x12\x00", 2, GRPC_OK, false },         /* asks for source metadata */
        { "", 0, GRPC_OK, false },                 /* neither */
        { "", 0, GRPC_UNKNOWN, false },            /* "no source info in request" */
        { "", 0, GRPC_UNIMPLEMENTED, false },
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct ask *a = NULL;

        f->status = cases[i].status;
        f->raw = cases[i].answer;
        f->raw_len = cases[i].len;
        f->done = false;
        assert_int_equal(ask_no_policy(&a, FAKE_SESSION, on_done, f, &f->err), 0);
        fake_client_settle(&f->client);
        assert_true(f->done);
        assert_int_equal(f->answer != NULL, cases[i].fine);
        assert_int_equal(f->err.code, cases[i].fine ? 0 : SW_E_UNSUPPORTED);
    }
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(credentials_are_requested_by_registry_host), T(a_secret_may_be_empty_or_missing),
        T(canceled_request_does_not_call_back),        T(ssh_agent_is_forwarded_to_a_socket),
        T(missing_ssh_agent_is_not_an_error),          T(source_policy_is_detected_and_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/upload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/image/unpackers.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"
#include "common/io/remove.h"
#include "fake_client.h"
#include "tests/unit/agent/image/archives.h"

struct fixture {
    char dir[64];
    struct fake_client client;
    struct files_kept *kept;
    struct unpackers *unpackers;
    struct bytes tar;
    int status; /* gRPC status with which the client ends the call */

    struct upload *upload;
    bool done;
    char folder[256];
    uint64_t bytes;
    struct sw_err err;
};

static void serve(void *arg, struct grpc_call *c)
{
    struct fixture *f = arg;

    assert_string_equal(grpc_path(c), "/moby.upload.v1.Upload/Pull");
    assert_string_equal(grpc_meta(c, "urlpath", 0, NULL), "/abc");
    assert_string_equal(grpc_meta(c, "urlhost", 0, NULL), "buildkit-session");
    for (size_t at = 0; at < f->tar.n; at += 4096) {
        struct sw_buf b = SW_BUF_INIT;

        field_put(&b, 1, f->tar.p + at, SW_MIN(f->tar.n - at, (size_t)4096));
        (void)grpc_send(c, b.data, b.len);
        sw_buf_fini(&b);
    }
    grpc_end(c, f->status, "stdin is closed", NULL, 0);
}

static void on_progress(void *arg, uint64_t bytes)
{
    ((struct fixture *)arg)->bytes = bytes;
}

static void on_done(void *arg, const char *dir, const struct sw_err *err)
{
    struct fixture *f = arg;

    f->done = true;
    (void)snprintf(f->folder, sizeof(f->folder), "%s", dir != NULL ? dir : "");
    f->err = err != NULL ? *err : (struct sw_err){ 0 };
}

static int setup(void **state)
{
    static const struct entry entries[] = {
        { .type = 'f', .path = "Dockerfile", .data = "FROM scratch\n" },
        { .type = 'f', .path = "src/main.c", .data = "int main;" }
    };
    struct fixture *f = test_calloc(1, sizeof(*f));

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_upload.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    fake_client_init(&f->client, serve, f);
    f->unpackers = unpackers_new(&f->client.loop, SWARM_UNPACK);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->dir, 0, &f->err), 0);
    f->tar = make_tar(entries, 2, GZIP);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;

    upload_end(f->upload);
    unpackers_free(f->unpackers); /* an idle swarm-unpack would keep the loop running */
    fake_client_settle(&f->client);
    assert_int_equal(access(f->folder, F_OK), -1);
    files_kept_free(f->kept);
    fake_client_fini(&f->client);
    assert_int_equal(sw_remove_tree(f->dir, &err), 0);
    free(f->tar.p);
    test_free(f);
    return 0;
}

static void run(struct fixture *f)
{
    static const struct upload_events events = { on_progress, on_done };
    const struct upload_options o = { .kept = f->kept,
                                      .unpackers = f->unpackers,
                                      .url = "http://buildkit-session/abc" };

    assert_int_equal(upload_start(&f->upload, FAKE_SESSION, &o, &events, f, &f->err), 0);
    fake_client_run(&f->client, &f->done);
}

static void tarball_is_extracted_into_a_directory(void **state)
{
    struct fixture *f = *state;
    char path[300];
    struct stat st;

    run(f);
    assert_string_equal(f->err.msg, "");
    assert_int_equal(f->bytes, f->tar.n);
    (void)snprintf(path, sizeof(path), "%s/src/main.c", f->folder);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_size, 9);
}

static void invalid_tarball_is_rejected(void **state)
{
    struct fixture *f = *state;

    memset(f->tar.p, 'x', f->tar.n);
    run(f);
    assert_int_equal(f->err.code, SW_E_INVALID);
}

static void client_error_is_reported(void **state)
{
    struct fixture *f = *state;

    f->status = GRPC_UNKNOWN;
    run(f);
    assert_string_equal(f->err.msg, "stdin is closed");
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(tarball_is_extracted_into_a_directory),
        T(invalid_tarball_is_rejected),
        T(client_error_is_reported),
    };

    if (geteuid() != 0) {
        puts("skipped: needs root to confine the archive readers");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/filesync/files.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"
#include "common/io/remove.h"
#include "common/project/chunks.h"
#include "tests/unit/agent/build/buildkit/fake_client.h"
#include "tests/unit/agent/build/buildkit/fake_folder.h"

#define PIECE ((size_t)32 << 10)

struct fixture;

/* One DiffCopy, on the client's side. */
struct sending {
    struct fixture *f;
    struct grpc_call *call;
};

struct fixture {
    char dir[64], kept_dir[80];
    struct fake_client client;
    struct files_kept *kept;
    struct fake_folder folder;
    struct sending sending[4];
    unsigned calls, asked;
    int unreadable; /* index of an entry that cannot be read, or -1 */
    bool fails;     /* fail in the middle of the file list */
    bool silent;    /* does not answer requests */
    char asked_for[256];
    const char *chunk; /* the content of one that is sent first, or NULL */
};

/* ---- the client ------------------------------------------------------------------------------ */

static void send_packet(struct grpc_call *c, enum packet_type type, uint32_t id, const void *p,
                        size_t len)
{
    struct sw_buf b = SW_BUF_INIT;

    packet_put(&b, type, id, p, len);
    (void)grpc_send(c, b.data, b.len);
    sw_buf_fini(&b);
}

static void send_stat(const struct fake_folder *folder, size_t i, struct grpc_call *c)
{
    struct sw_buf b = SW_BUF_INIT, s = SW_BUF_INIT;
    struct packet_stat stat;

    fake_stat(folder, i, &stat);
    packet_put_stat(&s, &stat);
    field_put(&b, 2, s.data, s.len);
    (void)grpc_send(c, b.data, b.len);
    sw_buf_fini(&b);
    sw_buf_fini(&s);
}

static void send_chunk(struct grpc_call *c, const char *content)
{
    struct sw_buf b = SW_BUF_INIT, stream = SW_BUF_INIT;

    sw_chunk_compress_fast(content, strlen(content), &stream);
    field_put(&b, PACKET_FIELD_CHUNK, stream.data, stream.len);
    (void)grpc_send(c, b.data, b.len);
    sw_buf_fini(&b);
    sw_buf_fini(&stream);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct sending *s = arg;
    struct packet packet;
    char *bytes;

    assert_true(packet_read(p, len, &packet));
    if (packet.type == PACKET_FIN) {
        send_packet(s->call, PACKET_FIN, 0, NULL, 0);
        grpc_end(s->call, GRPC_OK, NULL, NULL, 0);
        return;
    }
    assert_int_equal(packet.type, PACKET_REQ);
    s->f->asked++;
    if (s->f->silent)
        return;
    if (s->f->unreadable != (int)packet.id) {
        bytes = fake_bytes(&s->f->folder, packet.id);
        for (size_t at = 0; at < s->f->folder.v[packet.id].size; at += PIECE)
            send_packet(s->call, PACKET_DATA, packet.id, bytes + at,
                        SW_MIN(PIECE, s->f->folder.v[packet.id].size - at));
        free(bytes);
    }
    send_packet(s->call, PACKET_DATA, packet.id, NULL, 0);
}

static void on_end(void *arg, int status, const char *text)
{
    (void)arg;
    (void)status;
    (void)text;
}

static void serve(void *arg, struct grpc_call *c)
{
    static const struct grpc_events events = { .message = on_message, .end = on_end };
    static const char *const keys[] = { "dir-name", "followpaths", "exclude-patterns" };
    struct fixture *f = arg;
    struct sending *s = &f->sending[f->calls++ % SW_ARRAY_LEN(f->sending)];
    const char *value;

    assert_string_equal(grpc_path(c), "/moby.filesync.v1.FileSync/DiffCopy");
    f->asked_for[0] = '\0';
    for (size_t k = 0; k < SW_ARRAY_LEN(keys); k++) {
        for (size_t i = 0; (value = grpc_meta(c, keys[k], i, NULL)) != NULL; i++)
            (void)snprintf(f->asked_for + strlen(f->asked_for),
                           sizeof(f->asked_for) - strlen(f->asked_for), "%s ", value);
    }
    *s = (struct sending){ .f = f, .call = c };
    if (f->chunk != NULL)
        send_chunk(c, f->chunk);
    for (size_t i = 0; i < f->folder.n; i++) {
        if (f->fails && i == f->folder.n / 2) {
            grpc_end(c, GRPC_UNKNOWN, "open src/x: permission denied", NULL, 0);
            return;
        }
        send_stat(&f->folder, i, c);
    }
    send_packet(c, PACKET_STAT, 0, NULL, 0);
    grpc_serve(c, &events, s);
}

/* ---- the daemon ------------------------------------------------------------------------------ */

struct taken {
    struct files *files;
    char dir[256];
    struct sw_err err;
    bool done;
    uint64_t bytes;
};

static void on_progress(void *arg, uint64_t bytes)
{
    struct taken *t = arg;

    assert_true(bytes >= t->bytes);
    t->bytes = bytes;
}

static void on_done(void *arg, const char *dir, const struct sw_err *err)
{
    struct taken *t = arg;

    assert_false(t->done);
    t->done = true;
    (void)snprintf(t->dir, sizeof(t->dir), "%s", dir != NULL ? dir : "");
    if (err != NULL)
        t->err = *err;
}

static const struct files_events events = { on_progress, on_done };

static void start(struct fixture *f, struct taken *t, const struct files_options *o)
{
    *t = (struct taken){ 0 };
    assert_int_equal(files_start(&t->files, f->kept, FAKE_SESSION, o, &events, t, &t->err), 0);
}

static const struct files_options all_files = { .name = "context" };

static void take(struct fixture *f, struct taken *t, const struct files_options *o)
{
    f->asked = 0;
    start(f, t, o);
    fake_client_run(&f->client, &t->done);
}

static void take_all(struct fixture *f)
{
    struct taken t;

    take(f, &t, &all_files);
    if (t.err.code != 0)
        fail_msg("%s", t.err.msg);
    fake_check(&f->folder, t.dir);
    files_end(t.files);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct sw_err err;

    f->unreadable = -1;
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_files.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->kept_dir, sizeof(f->kept_dir), "%s/kept", f->dir);
    fake_client_init(&f->client, serve, f);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->kept_dir, 0, &err), 0);
    fake_add(&f->folder, "a", S_IFREG | 0644, 100);
    fake_add(&f->folder, "big", S_IFREG | 0644, 3000000);
    fake_add(&f->folder, "d", S_IFDIR | 0755, 0);
    fake_add(&f->folder, "d/x", S_IFREG | 0755, 7);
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
    test_free(f);
    return 0;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void cache_directory_that_cannot_be_created_is_an_error(void **state)
{
    struct fixture *f = *state;
    struct files_kept *kept = NULL;
    struct sw_err err;
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/boot/kept", f->kept_dir); /* below a file */
    assert_int_equal(files_kept_new(&kept, &f->client.loop, path, 0, &err), -ENOTDIR);
    assert_null(kept);
}

static void context_is_transferred_and_cached(void **state)
{
    struct fixture *f = *state;

    take_all(f);
    assert_int_equal(f->asked, 3);
    assert_true(files_kept_bytes(f->kept, true) > 3000000);
    take_all(f);
    assert_int_equal(f->asked, 0);
    for (unsigned i = 0; i < 50; i++) {
        f->folder.random = i;
        fake_change(&f->folder);
        take_all(f);
    }
}

static void filters_are_passed_to_the_client(void **state)
{
    struct fixture *f = *state;
    struct files_options o = { .name = "context" };
    struct taken t;

    sw_strs_add(&o.follow, "src");
    sw_strs_add(&o.follow, "\xc3\xbc b");
    sw_strs_add(&o.exclude, "*.log");
    take(f, &t, &o);
    assert_string_equal(f->asked_for, "context src \xc3\xbc b *.log ");
    files_end(t.files);
    sw_strs_fini(&o.follow);
    sw_strs_fini(&o.exclude);
    take_all(f); /* different filters get a new entry with hard links to the old one */
    assert_int_equal(f->asked, 0);
}

static void concurrent_builds_get_separate_directories(void **state)
{
    struct fixture *f = *state;
    struct taken one, two;

    take_all(f);
    take(f, &one, &all_files);
    fake_add(&f->folder, "a", S_IFREG | 0644, 50);
    take(f, &two, &all_files);
    assert_int_equal(f->asked, 1);
    assert_string_not_equal(one.dir, two.dir);
    fake_check(&f->folder, two.dir);
    files_end(two.files);
    files_end(one.files);
    take_all(f);
}

static void concurrent_builds_receive_a_file_once(void **state)
{
    struct fixture *f = *state;
    struct taken one, two;

    start(f, &one, &all_files);
    take(f, &two, &all_files);
    assert_int_equal(f->asked, 3);
    fake_check(&f->folder, two.dir);
    files_end(two.files);
    files_end(one.files);
}

static void waiting_transfer_continues_after_the_other_is_canceled(void **state)
{
    struct fixture *f = *state;
    struct taken one, two;

    start(f, &one, &all_files);
    start(f, &two, &all_files);
    files_end(one.files);
    fake_client_run(&f->client, &two.done);
    fake_check(&f->folder, two.dir);
    files_end(two.files);
}

static void unreadable_file_is_named_in_the_error(void **state)
{
    struct fixture *f = *state;
    struct taken t;

    f->unreadable = 0;
    take(f, &t, &all_files);
    assert_non_null(strstr(t.err.msg, "a: the client has sent 0 of 100 bytes"));
    files_end(t.files);
    f->unreadable = -1;
    take_all(f);
}

static void client_error_is_reported(void **state)
{
    struct fixture *f = *state;
    struct taken t;

    f->fails = true;
    take(f, &t, &all_files);
    assert_string_equal(t.err.msg, "open src/x: permission denied");
    files_end(t.files);
    f->fails = false;
    take_all(f);
}

static void chunk_must_hold_only_plain_packets(void **state)
{
    static const char malformed[] = "the client sent a malformed file transfer packet";
    static const char *const cases[][2] = {
        { "\x0a\x06\x08\x04\x22\x02no", "no" }, /* a packet of the type ERR */
        { "\x0a\x07\x08\x04", malformed },      /* truncated */
        { "\x08\x01", malformed },              /* a number */
        { "\x0a\x04\xa2\x06\x01x", malformed }, /* another chunk */
        { "", "a chunk must be a zlib stream of 1 to 131072 bytes" },
    };
    struct fixture *f = *state;
    struct taken t;

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        f->chunk = cases[i][0];
        take(f, &t, &all_files);
        assert_string_equal(t.err.msg, cases[i][1]);
        files_end(t.files);
    }
    f->chunk = NULL;
    take_all(f);
}

static void client_disconnect_fails_the_transfer(void **state)
{
    struct fixture *f = *state;
    struct taken t;

    f->silent = true;
    start(f, &t, &all_files);
    while (f->asked < 3)
        assert_true(fake_client_step(&f->client));
    fake_client_vanish(&f->client);
    fake_client_run(&f->client, &t.done);
    assert_int_equal(t.err.code, SW_E_UNAVAILABLE);
    files_end(t.files);
}

static void transfer_can_be_canceled_at_any_point(void **state)
{
    struct fixture *f = *state;
    struct taken t;

    for (size_t bytes = 0; bytes < 4000000; bytes += 400000) {
        const size_t before = f->client.moved;

        fake_add(&f->folder, "big", S_IFREG | 0644, 3000000);
        start(f, &t, &all_files);
        while (!t.done && f->client.moved - before < bytes)
            assert_true(fake_client_step(&f->client));
        files_end(t.files);
    }
    take_all(f);
}

static void cache_can_be_freed_during_a_transfer(void **state)
{
    struct fixture *f = *state;
    const size_t before = f->client.moved;
    struct taken t;

    start(f, &t, &all_files);
    while (f->client.moved - before < 1000000)
        assert_true(fake_client_step(&f->client));
    files_end(t.files);
    files_kept_free(f->kept); /* the worker thread is still writing */
    f->kept = NULL;
}

/* Simulates a restart of the daemon, then a reboot. */
static void cache_survives_a_restart_but_not_a_reboot(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;
    char path[128];

    take_all(f);
    files_kept_free(f->kept);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->kept_dir, 0, &err), 0);
    take_all(f);
    assert_int_equal(f->asked, 0);
    files_kept_free(f->kept);
    (void)snprintf(path, sizeof(path), "%s/boot", f->kept_dir); /* the saved boot ID */
    assert_int_equal(unlink(path), 0);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->kept_dir, 0, &err), 0);
    assert_int_equal(files_kept_bytes(f->kept, false), 0);
    take_all(f);
    assert_int_equal(f->asked, 3);
}

static void least_recently_used_entry_is_evicted_first(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;

    files_kept_free(f->kept);
    assert_int_equal(files_kept_new(&f->kept, &f->client.loop, f->kept_dir, 7000000, &err), 0);
    f->client.shared_key = "one";
    take_all(f);
    f->client.shared_key = "two";
    take_all(f);
    f->client.shared_key = "one";
    take_all(f);
    assert_int_equal(f->asked, 0);
    f->client.shared_key = "three";
    take_all(f);
    assert_true(files_kept_bytes(f->kept, false) < 7000000);
    f->client.shared_key = "one";
    take_all(f);
    assert_int_equal(f->asked, 0);
    f->client.shared_key = "two";
    take_all(f);
    assert_int_equal(f->asked, 3);
    assert_true(files_kept_prune(f->kept) > 3000000);
    assert_int_equal(files_kept_bytes(f->kept, false), 0);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(context_is_transferred_and_cached),
        T(filters_are_passed_to_the_client),
        T(concurrent_builds_get_separate_directories),
        T(concurrent_builds_receive_a_file_once),
        T(waiting_transfer_continues_after_the_other_is_canceled),
        T(unreadable_file_is_named_in_the_error),
        T(client_error_is_reported),
        T(chunk_must_hold_only_plain_packets),
        T(client_disconnect_fails_the_transfer),
        T(transfer_can_be_canceled_at_any_point),
        T(cache_can_be_freed_during_a_transfer),
        T(cache_survives_a_restart_but_not_a_reboot),
        T(cache_directory_that_cannot_be_created_is_an_error),
        T(least_recently_used_entry_is_evicted_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

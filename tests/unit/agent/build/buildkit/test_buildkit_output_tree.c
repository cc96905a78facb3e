/* SPDX-License-Identifier: Apache-2.0
 * Round trip: a directory that is received and then exported again must be unchanged. */
#include "agent/build/buildkit/output_tree.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/buildkit/filesync/files_tree.h"
#include "common/io/remove.h"
#include "fake_folder.h"

struct fixture {
    char dir[64];
    char here[80], there[80];
    struct fake_folder folder;
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_output.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->here, sizeof(f->here), "%s/here", f->dir);
    (void)snprintf(f->there, sizeof(f->there), "%s/there", f->dir);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    test_free(f);
    return 0;
}

static struct files_tree *open_tree(struct fixture *f, const char *dir)
{
    const struct files_tree_options o = { .dir = dir, .max_bytes = 100u << 20 };
    struct files_tree *t = NULL;

    assert_int_equal(files_tree_open(&t, &o, &f->err), 0);
    return t;
}

/* Transfers the model from the client to the daemon. */
static void bring(struct fixture *f)
{
    struct files_tree *t = open_tree(f, f->here);
    struct packet_stat s;
    bool ask;

    for (size_t i = 0; i < f->folder.n; i++) {
        char *bytes = fake_bytes(&f->folder, i);

        fake_stat(&f->folder, i, &s);
        assert_int_equal(files_tree_add(t, &s, &ask, &f->err), 0);
        if (ask) {
            assert_int_equal(files_tree_data(t, (uint32_t)i, bytes, s.size, &f->err), 0);
            assert_int_equal(files_tree_data(t, (uint32_t)i, NULL, 0, &f->err), 0);
        }
        free(bytes);
    }
    assert_int_equal(files_tree_end(t, &f->err), 0);
    assert_int_equal(files_tree_finish(t, &f->err), 0);
    files_tree_free(t);
}

static void take(struct fixture *f, struct files_tree *to, struct output_tree *from,
                 const struct packet *p, uint32_t *listed)
{
    struct packet_stat s;
    bool ask = false;

    if (p->type == PACKET_DATA) {
        assert_int_equal(files_tree_data(to, p->id, p->data, p->len, &f->err), 0);
    } else if (p->stat == NULL) {
        assert_int_equal(files_tree_end(to, &f->err), 0);
    } else {
        assert_null(packet_stat(p->stat, p->stat_len, &s));
        assert_int_equal(files_tree_add(to, &s, &ask, &f->err), 0);
        if (ask)
            output_tree_ask(from, *listed);
        (*listed)++;
    }
}

/* Exports it from the daemon back to the client. */
static void send_back(struct fixture *f)
{
    char path[96];
    struct files_tree *to = open_tree(f, f->there);
    struct output_tree *from = NULL;
    struct sw_buf b = SW_BUF_INIT;
    uint32_t listed = 0;
    int root;

    (void)snprintf(path, sizeof(path), "%s/files", f->here);
    /* O_PATH, like the descriptor of a mount */
    root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(output_tree_open(&from, root, &f->err), 0);
    while (files_tree_waits(to)) {
        const void *p = NULL;
        size_t at = 0;
        size_t len = 0;
        bool more = false;

        assert_int_equal(output_tree_fill(from, &b, &more, &f->err), 0);
        assert_true(b.len > 0);
        while (packet_next(&b, &at, &p, &len)) {
            struct packet packet;

            assert_true(packet_read(p, len, &packet));
            take(f, to, from, &packet, &listed);
        }
        sw_buf_clear(&b);
    }
    assert_int_equal(files_tree_finish(to, &f->err), 0);
    sw_buf_fini(&b);
    output_tree_free(from);
    files_tree_free(to);
    (void)close(root);
}

static void exported_tree_matches_the_original(void **state)
{
    struct fixture *f = *state;
    char path[96];

    (void)snprintf(path, sizeof(path), "%s/files", f->there);
    for (unsigned i = 0; i < 100; i++) {
        f->folder.random = i + 1;
        fake_change(&f->folder);
        bring(f);
        send_back(f);
        fake_check(&f->folder, path);
    }
}

static void large_files_are_sent_in_chunks(void **state)
{
    struct fixture *f = *state;
    char path[96];

    (void)snprintf(path, sizeof(path), "%s/files", f->there);
    fake_add(&f->folder, "a", S_IFREG | 0644, 3000000);
    fake_add(&f->folder, "b", S_IFREG | 0644, 1 << 20);
    bring(f);
    send_back(f);
    fake_check(&f->folder, path);
}

static void only_regular_files_can_be_requested(void **state)
{
    struct fixture *f = *state;
    struct sw_buf b = SW_BUF_INIT;

    fake_add(&f->folder, "a", S_IFDIR | 0755, 0);
    bring(f);
    for (uint32_t id = 0; id < 2; id++) {
        struct output_tree *t = NULL;
        bool more = false;
        char path[96];
        int root;

        (void)snprintf(path, sizeof(path), "%s/files", f->here);
        root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_int_equal(output_tree_open(&t, root, &f->err), 0);
        output_tree_ask(t, id);
        assert_int_equal(output_tree_fill(t, &b, &more, &f->err), SW_E_INVALID);
        output_tree_free(t);
        (void)close(root);
    }
    sw_buf_fini(&b);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(exported_tree_matches_the_original),
        T(large_files_are_sent_in_chunks),
        T(only_regular_files_can_be_requested),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

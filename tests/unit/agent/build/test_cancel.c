/* SPDX-License-Identifier: Apache-2.0
 * Tests interrupted builds: operations that complete afterwards, and leftover directories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/build/build.h"
#include "agent/image/image.h"
#include "common/io/file.h"
#include "common/io/remove.h"

struct fixture {
    uv_loop_t loop;
    char dir[64];
    struct image_store *images;
    struct builds *all;
    struct build *build;
    void (*fetched)(void *arg, const struct sw_err *err);
    void *fetched_arg;
    struct sw_err err;
};

static int fetch(void *arg, const char *reference, const char *auth, bool newest,
                 void (*done)(void *done_arg, const struct sw_err *err), void *done_arg,
                 struct sw_err *err)
{
    struct fixture *f = arg;

    (void)auth, (void)newest, (void)err;
    assert_string_equal(reference, "base:1");
    f->fetched = done;
    f->fetched_arg = done_arg;
    return 0;
}

static void start(struct fixture *f)
{
    const struct builds_options o = {
        .loop = &f->loop, .images = f->images, .dir = f->dir, .fetch_image = fetch, .arg = f
    };

    f->all = builds_new(&o);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    const struct image_store_options images = { .dir = f->dir, .unpack_path = "/none" };

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_cancel.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(image_store_open(&f->images, &f->loop, &images, &f->err), 0);
    start(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    builds_free(f->all);
    image_store_close(f->images, NULL, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    test_free(f);
    return 0;
}

static void on_step(void *arg, const struct build_step *s, enum build_step_state state)
{
    (void)arg, (void)s, (void)state;
}

static void on_warning(void *arg, const char *text, unsigned line)
{
    (void)arg, (void)text, (void)line;
}

static void on_done(void *arg, const char *image, const struct sw_err *err, int code)
{
    (void)arg, (void)image, (void)code;
    fail_msg("a canceled build ends with %s", err != NULL ? err->msg : "an image");
}

static void pull_may_complete_after_the_build_is_canceled(void **state)
{
    static const struct build_events events = { .step = on_step,
                                                .warning = on_warning,
                                                .done = on_done };
    static const char text[] = "FROM base:1\nENV A=1\n";
    const struct build_options o = { .text = text,
                                     .text_len = sizeof(text) - 1,
                                     .ask_for_files = true };
    const struct sw_err good = { 0 };
    struct fixture *f = *state;

    assert_int_equal(build_start(&f->build, f->all, &o, &events, f, &f->err), 0);
    for (int i = 0; i < 1000 && f->fetched == NULL; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    assert_non_null(f->fetched);
    build_cancel(f->build);
    f->fetched(f->fetched_arg, &good);
}

static void leftover_work_directories_are_removed_at_startup(void **state)
{
    struct fixture *f = *state;
    char left[128];

    (void)snprintf(left, sizeof(left), "%s/work/1/context/a", f->dir);
    assert_int_equal(sw_dir_make(left, 0755, &f->err), 0);
    builds_free(f->all);
    start(f);
    for (int i = 0; i < 100 && access(left, F_OK) == 0; i++)
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    assert_int_equal(access(left, F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pull_may_complete_after_the_build_is_canceled, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(leftover_work_directories_are_removed_at_startup, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

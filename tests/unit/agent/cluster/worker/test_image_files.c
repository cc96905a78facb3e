/* SPDX-License-Identifier: Apache-2.0
 * The checksum of an image's files changes only with what a container sees. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/image_files.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"

static char root[] = "/tmp/test-image-files-XXXXXX";

static void put(char layer, const char *dir, const char *name, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sw_asprintf("%s/%c%s", root, layer, dir);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", parent, name);
    struct sw_err err;

    assert_int_equal(sw_dir_make(parent, 0700, &err), 0);
    assert_int_equal(sw_file_write(path, text, strlen(text), 0600, &err), 0);
}

/* @layers: one letter for each, the lowest first */
static uint64_t checksum(const char *layers)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs dirs = { 0 };
    uint64_t sum;

    for (; *layers != '\0'; layers++)
        sw_strs_take(&dirs, sw_asprintf("%s/%c", root, *layers));
    assert_true(image_files_checksum(&dirs, "/www", &sum));
    return sum;
}

static void only_the_visible_files_below_the_path_count(void **state)
{
    (void)state;
    put('a', "/www/css", "main.css", "red");
    put('b', "/www", "index.html", "one");
    put('c', "/www", "index.html", "two");
    put('d', "/etc", "passwd", "root");
    put('e', "/www/css", "main.css", "red");
    put('e', "/www", "index.html", "two");
    put('f', "/www", "home.html", "one");
    assert_int_equal(checksum("d"), 0);
    assert_int_equal(checksum("abd"), checksum("ab"));
    assert_int_equal(checksum("abc"), checksum("e"));
    assert_int_not_equal(checksum("abc"), checksum("acb"));
    assert_int_not_equal(checksum("af"), checksum("ab"));
}

static void only_a_file_with_content_shows_that_a_build_has_filled_the_path(void **)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs dirs = { 0 };

    put('g', "/media/avatars", ".gitkeep", "");
    put('h', "/vendor/lib", "a.php", "code");
    sw_strs_take(&dirs, sw_asprintf("%s/h", root));
    sw_strs_take(&dirs, sw_asprintf("%s/g", root));
    assert_true(image_files_exist(&dirs, "/vendor"));
    assert_false(image_files_exist(&dirs, "/media"));
    assert_false(image_files_exist(&dirs, "/absent"));
}

static int setup(void **state)
{
    (void)state;
    return mkdtemp(root) == NULL;
}

static int teardown(void **state)
{
    (void)state;
    return sw_remove_tree(root, &(struct sw_err){ 0 });
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_visible_files_below_the_path_count),
        cmocka_unit_test(only_a_file_with_content_shows_that_a_build_has_filled_the_path),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}

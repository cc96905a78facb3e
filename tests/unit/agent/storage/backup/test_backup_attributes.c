/* SPDX-License-Identifier: Apache-2.0
 * The directory "volume" has a symbolic link to its neighbor "other". */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/files/attributes.h"
#include "agent/storage/backup/helper/jail.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define FIRST_LINE "swarm-attributes 1\n"
#define FILE_BYTES 65536

static char top[32];
static struct operation op = { .output_fd = -1, .timeout_ns = 60 * SW_NS_PER_S };
static struct sw_err err;

static void write_zeros(const char *path)
{
    static const char zeros[FILE_BYTES];

    assert_int_equal(sw_file_write(path, zeros, sizeof(zeros), 0600, &err), 0);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(top, sizeof(top), "/tmp/attributes-XXXXXX");
    if (mkdtemp(top) == NULL || chdir(top) < 0 || mkdir("volume", 0700) < 0 ||
        mkdir("other", 0700) < 0 || symlink("../other", "volume/link") < 0)
        return -1;
    write_zeros("volume/a b");
    write_zeros("other/file");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") < 0 ? -1 : sw_remove_tree(top, &err);
}

static void skip_without_mounts(void)
{
    SW_CLEANUP(sw_close_ptr)
    int tree = jail_clone_mount(&(struct jail_mount){ .source = "volume" }, false, &err);

    if (tree < 0) {
        print_message("skipped: it needs root: %s\n", err.msg);
        skip();
    }
}

static int apply(const char *text)
{
    assert_int_equal(sw_file_write("attributes", text, strlen(text), 0600, &err), 0);
    return attributes_apply(&op, "volume", "attributes", &err);
}

static bool has_data(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    return lseek(fd, 0, SEEK_DATA) == 0;
}

static void only_what_restic_loses_is_recorded(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct attributes_totals totals;

    (void)state;
    skip_without_mounts();
    assert_int_equal(link("volume/a b", "volume/c"), 0);
    assert_int_equal(mknod("volume/hole%", S_IFREG | 0600, 0), 0);
    assert_int_equal(truncate("volume/hole%", 1000000), 0);
    assert_int_equal(symlink("\xff\n", "volume/odd"), 0);
    assert_int_equal(mkfifo("volume/p", 0600), 0);
    assert_int_equal(link("volume/p", "volume/q"), 0);
    assert_int_equal(attributes_record(&op, &(struct jail_mount){ .source = "volume" },
                                       "attributes", &totals, &err),
                     0);
    assert_int_equal(sw_file_read("attributes", 4096, &text, &err), 0);
    assert_string_equal(sw_buf_str(&text),
                        FIRST_LINE "holes ./hole%25\nsymlink ./odd %FF%0A\nlink ./q ./p\n");
    assert_int_equal(totals.files, 3);
    assert_int_equal(totals.bytes, FILE_BYTES + 1000000);
    assert_int_equal(totals.hole_bytes, 1000000);
}

static void lines_affect_only_files_of_the_volume(void **state)
{
    (void)state;
    skip_without_mounts();
    assert_int_equal(apply(FIRST_LINE "holes ./link/file\nholes ../other/file\nholes ./absent\n"
                                      "symlink ./a%20b x\nholes ./a%20b\n"),
                     0);
    assert_true(has_data("other/file"));
    assert_false(has_data("volume/a b"));
}

static void malformed_file_is_refused(void **state)
{
    static const char *const texts[] = {
        "",
        "swarm-attributes 2\n",
        FIRST_LINE "\n",
        FIRST_LINE "holes\n",
        FIRST_LINE "holes ./a%2\n",
        FIRST_LINE "holes ./a b\n",
        FIRST_LINE "xattr . user.a b c\n",
        FIRST_LINE "flags . 1\n",
    };

    (void)state;
    skip_without_mounts();
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        assert_int_equal(apply(texts[i]), SW_E_CORRUPT);
}

static void link_in_a_resolved_path_is_refused(void **state)
{
    struct attributes_totals totals;

    (void)state;
    skip_without_mounts();
    assert_int_equal(symlink("volume", "link"), 0);
    assert_int_equal(
        attributes_record(&op, &(struct jail_mount){ .source = "link" }, NULL, &totals, &err), 0);
    assert_int_equal(attributes_record(&op,
                                       &(struct jail_mount){ .source = "volume", .no_links = true },
                                       NULL, &totals, &err),
                     0);
    assert_int_equal(attributes_record(&op,
                                       &(struct jail_mount){ .source = "link", .no_links = true },
                                       NULL, &totals, &err),
                     -ELOOP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_what_restic_loses_is_recorded, setup, teardown),
        cmocka_unit_test_setup_teardown(lines_affect_only_files_of_the_volume, setup, teardown),
        cmocka_unit_test_setup_teardown(link_in_a_resolved_path_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(malformed_file_is_refused, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

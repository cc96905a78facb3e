/* SPDX-License-Identifier: Apache-2.0
 * GNU tar writes the input and lists the output. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/backup/archive_check.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define TAR "tar c --owner=7 --group=8 --numeric-owner --mode=644 --no-recursion "

static char dir[] = "/tmp/swarm-tar-XXXXXX";
static struct sw_buf in, out, listing;
static struct sw_err err;

static void run(const char *command, struct sw_buf *output)
{
    FILE *p = popen(command, "r"); /* NOLINT(cert-env33-c) */

    sw_buf_clear(output);
    assert_non_null(p);
    assert_int_equal(sw_fd_read(fileno(p), 1 << 20, output), 0);
    assert_int_equal(pclose(p), 0);
}

static int setup(void **state)
{
    (void)state;
    assert_true(mkdtemp(dir) != NULL && chdir(dir) == 0);
    run("mkdir d && seq 1000 >d/f && ln d/f hard && ln -s d/f soft", &in);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_buf_fini(&in);
    sw_buf_fini(&out);
    sw_buf_fini(&listing);
    return chdir("/") < 0 ? -1 : sw_remove_tree(dir, &err);
}

/* Return: the error message, or a listing of the output. */
static const char *filter(const char *command, const char *prefix)
{
    struct tar_filter *f = tar_filter_new(prefix, (struct tar_root){ 3000000, 2, 040751, 1000 });
    int r = 0;

    run(command, &in);
    sw_buf_clear(&out);
    for (size_t at = 0; r == 0 && at < in.len; at += 333)
        r = tar_filter_feed(f, in.data + at, SW_MIN((size_t)333, in.len - at), &out, &err);
    if (r == 0)
        r = tar_filter_finish(f, &out, &err);
    tar_filter_free(f);
    if (r < 0)
        return err.msg;
    assert_int_equal(sw_file_write("out.tar", out.data, out.len, 0600, &err), 0);
    run("LC_ALL=C tar tvf out.tar --numeric-owner | awk '{ $4 = $5 = \"\"; print }' | tr -s ' '",
        &listing);
    return sw_buf_str(&listing);
}

static void archive_gains_the_root_directory(void **state)
{
    static const char expected[] = "drwxr-x--x 3000000/2 0 ./\n"
                                   "-rw-r--r-- 7/8 3893 d/f\n"
                                   "hrw-r--r-- 7/8 0 hard link to d/f\n";

    (void)state;
    assert_string_equal(filter(TAR "-H gnu d/f hard", ""), expected);
    assert_string_equal(filter(TAR "-H pax d/f hard", ""), expected);
}

static void archive_of_a_subdirectory_gains_its_path(void **state)
{
    (void)state;
    assert_string_equal(filter(TAR "-H gnu d/f hard soft", "18/docker"),
                        "drwxr-x--x 3000000/2 0 ./\n"
                        "drwxr-xr-x 7/8 0 18/\n"
                        "drwx------ 7/8 0 18/docker/\n"
                        "-rw-r--r-- 7/8 3893 18/docker/d/f\n"
                        "hrw-r--r-- 7/8 0 18/docker/hard link to 18/docker/d/f\n"
                        "lrw-r--r-- 7/8 0 18/docker/soft -> d/f\n");
    assert_non_null(strstr(filter(TAR "-H pax d/f", "pg"), "must have the ustar format"));
    assert_non_null(strstr(filter("truncate -s 1M holes; " TAR "-S -H gnu holes", "pg"),
                           "must have the ustar format"));
}

static void long_path_in_a_subdirectory_is_kept(void **state)
{
    SW_CLEANUP(sw_free_ptr)
    char *expected = sw_asprintf("drwxr-x--x 3000000/2 0 ./\n"
                                 "drwx------ 7/8 0 pg/\n"
                                 "-rw-r--r-- 7/8 3893 pg/%099d/f\n",
                                 1);

    (void)state;
    assert_string_equal(filter("d=$(printf %099d 1); cp -r d $d; " TAR "-H ustar $d/f", "pg"),
                        expected);
    assert_string_equal(filter(TAR "-H gnu $(printf %099d 1)/f", "pg"), expected);
}

static void attributes_and_sparse_files_pass_unchanged(void **state)
{
    static const char *const commands[] = {
        TAR "-b 1 -H pax --pax-option SCHILY.xattr.user.a:=b d/f",
        "truncate -s 1M sparse; seq 9 >>sparse; " TAR "-b 1 -S -H pax sparse d/f",
        TAR "-b 1 -S -H gnu sparse d/f",
    };
    const size_t root_len = 1536; /* with a pax header for its large UID */

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(commands); i++) {
        assert_non_null(strstr(filter(commands[i], ""), " 3893 d/f\n"));
        assert_int_equal(out.len, root_len + in.len);
        assert_memory_equal(out.data + root_len, in.data, in.len);
    }
}

static void anything_but_one_complete_archive_is_refused(void **state)
{
    static const char *const cases[][2] = {
        { "true", "its output is not a tar archive with files" },
        { TAR "-T /dev/null", "its output is not a tar archive with files" },
        { "cat d/f", "its output is not an uncompressed tar archive" },
        { TAR "d/f | gzip", "its output is not an uncompressed tar archive" },
        { TAR "d/f | head -c 2048", "its archive is incomplete" },
        { TAR "d/f | head -c 4608", "its archive is incomplete" },
        { TAR "d/f; echo done", "its archive is incomplete" },
        { TAR "d/f; " TAR "soft", "its output goes on after the end of the archive" },
        { TAR "-P d/../soft", "its archive has a path that is absolute or has \"..\"" },
        { TAR "-P --transform s,^,$(printf %0150d 1)/../, soft",
          "its archive has a path that is absolute or has \"..\"" },
        { TAR "-P $PWD/soft", "its archive has a path that is absolute or has \"..\"" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        assert_string_equal(filter(cases[i][0], ""), cases[i][1]);
}

/* If the size were taken for 0, the zeros would end the archive. */
static void size_of_a_file_beyond_8_gib_is_understood(void **state)
{
    static const char *const formats[] = { "gnu", "pax" };
    static const uint8_t zeros[1 << 16];

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(formats); i++) {
        struct tar_filter *f = tar_filter_new("", (struct tar_root){ 0 });
        SW_CLEANUP(sw_free_ptr)
        char *command =
            sw_asprintf("truncate -s 8G big; " TAR "-H %s big | head -c 4096", formats[i]);

        run(command, &in);
        assert_int_equal(tar_filter_feed(f, in.data, in.len, &out, &err), 0);
        assert_int_equal(tar_filter_feed(f, zeros, sizeof(zeros), &out, &err), 0);
        assert_int_equal(tar_filter_finish(f, &out, &err), SW_E_INVALID);
        assert_string_equal(tar_filter_sample(f)->v[0].path, "big");
        tar_filter_free(f);
    }
}

#define OLD                      "touch -d @1000 "
#define MATCHES(found, expected) "the archive matches " found ", but would be restored to " expected

static void archive_of_another_directory_is_refused(void **state)
{
    /* The command, which runs in a volume with the directories a and b; archive-dir; the error. */
    static const char *const cases[][3] = {
        { "touch a/f; tar c -C a .", "a", "" },
        { "touch a/f; tar c -C a .", "", MATCHES("/v/a", "/v") },
        { "touch a/f; tar c -C a .", "missing", MATCHES("/v/a", "/v/missing") },
        { "mkdir a/a; touch a/f; tar c a", "a", MATCHES("/v", "/v/a") },
        { "touch f a/f a/g a/h; tar c -C a .", "", MATCHES("/v/a", "/v") },
        { "tar c -C ../d .", "", "the files of the archive are not in /v" },
        { "touch a/f; tar c b", "", "the archive has none of the files in /v" },
        { "tar c .", "", "" },
        { "touch a/f; ln -s a l; tar c -C l .", "l",
          "/v/l has a symbolic link, which a restore would lose, so the program must use the real "
          "path" },
        /* An outdated copy, which differs only in the last of many files. */
        { "cd a; " OLD "$(seq 99); cp -p * ../b; touch -d @1500 99; tar c *", "b",
          MATCHES("/v/a", "/v/b") },
        { "cd a; " OLD "$(seq 99); cp -p * ../b; touch -d @1500 99; tar c *", "a", "" },
        /* Files change during the backup, or the command copies them first. */
        { OLD "a/f b/f a/g a/h; tar c -C a .; touch a/f; rm a/g a/h", "a", "" },
        { OLD "f; cp f b; tar c -C b .", "", "" },
        { "touch $(printf %0150d 1); tar c -H gnu .", "", "" },
        { "touch $(printf %0150d 1); tar c -H pax .", "", "" },
        { "truncate -s 1M f; tar c -S -H pax .", "", "" },
        { "truncate -s 1M f; tar c -S -H gnu .", "", "" },
        { "truncate -s 1M $(printf %0150d 1); tar c -S -H pax --sparse-version=0.1 .", "", "" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct tar_filter *f = tar_filter_new(cases[i][1], (struct tar_root){ 0 });
        SW_CLEANUP(sw_free_ptr)
        char *command = sw_asprintf("set -e; rm -rf v; mkdir v v/a v/b; cd v; %s", cases[i][0]);
        struct sw_work_ops job;

        run(command, &in);
        assert_int_equal(tar_filter_feed(f, in.data, in.len, &out, &err), 0);
        job = archive_check_job(&(struct archive_check){ .root = sw_strdup("v"),
                                                         .dir = sw_strdup(cases[i][1]),
                                                         .target = sw_strdup("/v"),
                                                         .began_s = 2000,
                                                         .sample = *tar_filter_sample(f) });
        assert_string_equal(job.work(job.data, &err) < 0 ? err.msg : "", cases[i][2]);
        job.free(job.data);
        tar_filter_free(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(archive_gains_the_root_directory),
        cmocka_unit_test(archive_of_a_subdirectory_gains_its_path),
        cmocka_unit_test(long_path_in_a_subdirectory_is_kept),
        cmocka_unit_test(attributes_and_sparse_files_pass_unchanged),
        cmocka_unit_test(anything_but_one_complete_archive_is_refused),
        cmocka_unit_test(archive_of_another_directory_is_refused),
        cmocka_unit_test(size_of_a_file_beyond_8_gib_is_understood),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}

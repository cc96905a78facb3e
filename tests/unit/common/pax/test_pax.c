/* SPDX-License-Identifier: Apache-2.0
 * The headers of a volume's archive, for the values that a lab test cannot afford or produce. */
#include <errno.h>
#include <linux/posix_acl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/pax/pax.h"
#include "common/pax/xattr.h"

#define SIZE_FIELD 124 /* its offset in a header */
#define USER_FIELD 265

static const struct sw_buf no_xattrs = SW_BUF_INIT;

/* The records are in the second block, and end with its padding. */
static const char *records(const struct sw_buf *out)
{
    assert_int_equal(out->data[156], 'x');
    return (const char *)out->data + PAX_BLOCK;
}

static void record_length_includes_its_own_digits(void **state)
{
    static const char value[1100] = "";

    (void)state;
    for (size_t len = 0; len < sizeof(value); len++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

        pax_add_xattr(&b, "user.a", value, len);
        assert_int_equal(strtoul(sw_buf_str(&b), NULL, 10), b.len);
    }
}

static void large_and_negative_numbers_become_records(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const struct stat st = { .st_mode = S_IFREG | 0644,
                             .st_size = 8589934592,
                             .st_uid = 2097152,
                             .st_gid = 2097151,
                             .st_mtim = { -2, 750000000 } };
    const struct pax_entry e = { .path = "./f", .st = &st, .xattrs = &no_xattrs };

    (void)state;
    assert_int_equal(pax_add_header(&out, &e), 0);
    assert_string_equal(records(&out),
                        "19 size=8589934592\n15 uid=2097152\n22 mtime=-1.250000000\n");
    assert_int_equal(out.len, 3 * PAX_BLOCK);
}

static void compact_entry_has_its_nanoseconds_in_one_block(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct stat st = { .st_mode = S_IFREG | 0644, .st_mtim = { 8, 999999999 } };
    const struct pax_entry e = { .path = "./f", .st = &st, .compact = true, .xattrs = &no_xattrs };

    (void)state;
    assert_int_equal(pax_add_header(&out, &e), 0);
    assert_int_equal(out.len, PAX_BLOCK);
    assert_string_equal((const char *)out.data + USER_FIELD, ":7346544777");
    assert_int_equal(pax_compact_nanoseconds(":7346544777"), 999999999);
    assert_int_equal(pax_compact_nanoseconds(":1"), 0);
    assert_int_equal(pax_compact_nanoseconds("u0000000001"), 0);
    assert_int_equal(pax_compact_nanoseconds(NULL), 0);
    sw_buf_clear(&out);
    st.st_mtim = (struct timespec){ -2, 750000000 };
    assert_int_equal(pax_add_header(&out, &e), 0);
    assert_string_equal(records(&out), "22 mtime=-1.250000000\n");
    assert_string_equal((const char *)out.data + 2 * PAX_BLOCK + USER_FIELD, "");
}

static void large_sparse_file_has_its_size_in_base_256(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const struct stat st = { .st_mode = S_IFREG | 0644, .st_size = 20000000000 };
    const struct pax_extent extent = { 4096, 0x200000000 };
    const struct pax_entry e = { .path = "./a/f",
                                 .st = &st,
                                 .sparse = true,
                                 .extents = &extent,
                                 .n_extents = 1,
                                 .xattrs = &no_xattrs };

    (void)state;
    assert_int_equal(pax_add_header(&out, &e), 0);
    assert_string_equal(records(&out), "22 GNU.sparse.major=1\n22 GNU.sparse.minor=0\n"
                                       "25 GNU.sparse.name=./a/f\n"
                                       "35 GNU.sparse.realsize=20000000000\n");
    assert_memory_equal(out.data + 2 * PAX_BLOCK + SIZE_FIELD, "\x80\0\0\0\0\0\0\2\0\0\2\0", 12);
    assert_string_equal((char *)out.data + 3 * PAX_BLOCK, "2\n4096\n8589934592\n20000000000\n0\n");
}

static void header_that_could_not_be_imported_is_refused(void **state)
{
    static const char value[65536] = "";
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf xattrs = SW_BUF_INIT;
    const struct stat st = { .st_mode = S_IFDIR };

    (void)state;
    for (int i = 0; i < 16; i++)
        pax_add_xattr(&xattrs, "user.a", value, sizeof(value));
    assert_int_equal(
        pax_add_header(&out, &(struct pax_entry){ .path = "./", .st = &st, .xattrs = &xattrs }),
        -E2BIG);
}

static void acl_entries_are_sorted_for_the_kernel(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf acl = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    xattr_acl_add(&acl, ACL_OTHER, 0, UINT32_MAX);
    xattr_acl_add(&acl, ACL_USER, ACL_READ, 900);
    xattr_acl_add(&acl, ACL_MASK, ACL_READ | ACL_EXECUTE, UINT32_MAX);
    xattr_acl_add(&acl, ACL_USER, ACL_WRITE, 80);
    xattr_acl_add(&acl, ACL_USER_OBJ, 7, UINT32_MAX);
    assert_true(xattr_acl_text(acl.data, acl.len, &text));
    assert_string_equal(sw_buf_str(&text),
                        "user::rwx\nuser:80:-w-\nuser:900:r--\nmask::r-x\nother::---\n");
    assert_false(xattr_acl_text(acl.data, acl.len - 1, &text));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(record_length_includes_its_own_digits),
        cmocka_unit_test(large_and_negative_numbers_become_records),
        cmocka_unit_test(compact_entry_has_its_nanoseconds_in_one_block),
        cmocka_unit_test(large_sparse_file_has_its_size_in_base_256),
        cmocka_unit_test(header_that_could_not_be_imported_is_refused),
        cmocka_unit_test(acl_entries_are_sorted_for_the_kernel),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

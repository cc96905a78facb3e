/* SPDX-License-Identifier: Apache-2.0
 * The names of mounts in a backup, the files of nodes, and servers inside the cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/inside.h"
#include "common/backup/node_files.h"
#include "common/base/macro.h"
#include "common/rules/service/backup_mount.h"

static void assert_name(char *name, const char *expected)
{
    assert_string_equal(name, expected);
    sw_free(name);
}

static void plain_paths_can_be_read_from_their_names(void **state)
{
    (void)state;
    assert_name(sw_backup_bind_name("/srv/shop-files"), "swarm-bind.srv.shop-files");
    assert_name(sw_backup_bind_name("//srv//shop-files/"), "swarm-bind.srv.shop-files");
    assert_name(sw_backup_anonymous_name("s_db", 2, "/var/lib/db/"),
                "swarm-anonymous.s_db.2.var.lib.db");
    assert_name(sw_backup_restored_name("swarm-bind.srv"), "restored-bind.srv");
    assert_false(sw_backup_is_mount("restored-bind.srv"));
    assert_false(sw_backup_is_mount("swarm-binding"));
}

static void other_paths_get_valid_names_of_their_own(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *long_a = sw_asprintf("/%0400d/a", 0);
    SW_CLEANUP(sw_free_ptr) char *long_b = sw_asprintf("/%0400d/b", 0);
    const char *const paths[] = { "/a/b", "/a.b", "/a_b", "/a b", "/a\xc3\xa4", long_a, long_b };
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_backup_bind_name(paths[i]);

        assert_true(sw_backup_is_bind(name) && strlen(name) <= 150);
        assert_int_equal(strspn(name, "abdimnrsw-._0123456789cef"), strlen(name));
        sw_strs_insert(&names, name);
    }
    assert_int_equal(names.n, SW_ARRAY_LEN(paths));
    assert_name(sw_backup_bind_name("/a.b"), "swarm-bind.a_b..85d1439d");
}

static bool add(Swarm__V1__Manifest *m, const char *name, size_t len, uint8_t fill,
                const char *node)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManifestFile *file = pb_new(&swarm__v1__manifest_file__descriptor);

    pb_set_string(&file->name, name);
    file->content = (ProtobufCBinaryData){ len, memset(sw_malloc(len), fill, len) };
    return node_files_add(m, file, node, node);
}

static void equal_files_are_stored_once_and_bad_ones_not_at_all(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = pb_new(&swarm__v1__manifest__descriptor);

    (void)state;
    assert_true(add(m, "hooks/a", 9, 1, "n1") && add(m, "hooks/a", 9, 1, "n2"));
    assert_true(add(m, "hooks/a", 9, 2, "n3"));
    assert_false(add(m, "hooks/../a", 9, 1, "n1") || add(m, "hooks/", 9, 1, "n1"));
    assert_false(add(m, "policy.conf", 9, 1, "n1") || add(m, "hooks/b", 65537, 1, "n1"));
    assert_int_equal(m->n_node_files, 2);
    assert_true(node_file_has_node(m->node_files[0], "n2"));
    assert_false(node_file_has_node(m->node_files[0], "n3"));
}

static void file_beyond_the_total_limit_gets_an_error(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = pb_new(&swarm__v1__manifest__descriptor);

    (void)state;
    for (uint8_t i = 0; i < 16; i++)
        assert_true(add(m, "hooks/a", 65536, i, "n1"));
    assert_int_equal(m->node_files[14]->content.len, 65536);
    assert_int_equal(m->node_files[15]->content.len, 0);
    assert_non_null(strstr(m->node_files[15]->error, "1 MiB"));
}

static void only_the_values_of_options_are_compared(void **state)
{
    static uint8_t a[] = "# mtu = 1\r\nInit=true # why\r\ndns = a\r\ndns = b\r\nlabel = 'x #y'\r\n"
                         "bip = 1\r\nlog-opt = token=a#b";
    static uint8_t b[] = "dns = b\ndns = \"a\"\ninit = true\nlabel = x #y\nip = 2\n"
                         "log-opt = token=a#c\n";
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    static const char *const expected[] = { "bip", "ip", "label", "log-opt" };

    (void)state;
    node_files_compare_options((ProtobufCBinaryData){ sizeof(a) - 1, a },
                               (ProtobufCBinaryData){ sizeof(b) - 1, b }, &names);
    assert_int_equal(names.n, SW_ARRAY_LEN(expected));
    for (size_t i = 0; i < names.n; i++)
        assert_string_equal(names.v[i], expected[i]);
}

/* No name here needs DNS. */
static void server_is_inside_if_it_has_a_name_or_an_address_of_the_cluster(void **state)
{
    SW_CLEANUP(inside_fini)
    struct inside in = { .hosts = json_pack("[s,s,s,s]", "node1", "198.51.100.1", "2001:db8::1",
                                            "*.shop.example") };

    (void)state;
    assert_true(inside_has(&in, "127.0.0.2:5000"));
    assert_true(inside_has(&in, "Node1:5000"));
    assert_true(inside_has(&in, "198.51.100.1"));
    assert_true(inside_has(&in, "[2001:db8:0::1]:5000"));
    assert_true(inside_has(&in, "registry.shop.example"));
    assert_false(inside_has(&in, "198.51.100.2:5000"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_paths_can_be_read_from_their_names),
        cmocka_unit_test(other_paths_get_valid_names_of_their_own),
        cmocka_unit_test(equal_files_are_stored_once_and_bad_ones_not_at_all),
        cmocka_unit_test(file_beyond_the_total_limit_gets_an_error),
        cmocka_unit_test(only_the_values_of_options_are_compared),
        cmocka_unit_test(server_is_inside_if_it_has_a_name_or_an_address_of_the_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/cmd/snapshot/call.h"
#include "common/backup/key.h"

#define HEADER     "# Recovery key\n# Use it with: swarm snapshot restore --key-file FILE"
#define REPOSITORY "export RESTIC_REPOSITORY='/a'"

static struct sw_err err;

static int read_key(const char *text, json_t **key)
{
    char path[] = "/tmp/test_key_file_XXXXXX";
    int fd = mkstemp(path);
    int r;

    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
    r = snapshot_key_read(path, key, &err);
    unlink(path);
    return r;
}

static void printed_key_is_read_also_with_a_bom_and_crlf(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf printed = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf saved = SW_BUF_INIT;
    json_auto_t *key = json_pack("{s:s,s:s}", BACKUP_KEY_REPOSITORY, "/a b='c\u00a0",
                                 BACKUP_KEY_PASSWORD, "\u00a0x #\"$y=");
    json_auto_t *first = NULL;
    json_auto_t *second = NULL;

    (void)state;
    backup_key_format(key, &printed);
    sw_buf_puts(&saved, "\ufeff");
    for (const char *c = sw_buf_str(&printed); *c != '\0'; c++)
        sw_buf_printf(&saved, "%s%c", *c == '\n' ? "\r" : "", *c);
    assert_int_equal(read_key(sw_buf_str(&printed), &first), 0);
    assert_int_equal(read_key(sw_buf_str(&saved), &second), 0);
    assert_true(json_equal(first, key));
    assert_true(json_equal(second, key));
}

static void wrapped_or_joined_key_is_refused_with_its_line(void **state)
{
    static const char *const rows[][2] = {
        { HEADER "\n" REPOSITORY "\nexport RESTIC_PASSWORD='ab\ncd'\n", ":4: the line is wrapped" },
        { "# Recovery key of\na swarm cluster.\n" REPOSITORY, ":2: the line is wrapped" },
        { HEADER " " REPOSITORY " export RESTIC_PASSWORD='ab'", ":2: the line is wrapped" },
    };
    json_t *key = NULL;

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        assert_int_equal(read_key(rows[i][0], &key), SW_E_INVALID);
        assert_non_null(strstr(err.msg, rows[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(printed_key_is_read_also_with_a_bom_and_crlf),
        cmocka_unit_test(wrapped_or_joined_key_is_refused_with_its_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

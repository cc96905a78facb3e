/* SPDX-License-Identifier: Apache-2.0
 * What a node reads from the files of a copy, with metadata that is written here, and who has a volume open. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/storage/replication/drbd/holders.h"
#include "agent/storage/replication/drbd/metadata.h"
#include "agent/storage/replication/files.h"
#include "agent/storage/replication/marked.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define BLOCKS        600000 /* their bitmap is read in two parts */
#define BITMAP_OFFSET (72 * 512)

static struct drbd_device device;
static char root[64];
static struct sw_err err;

static int open_file(const char *name, int flags)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", device.dir, name);

    return open(path, flags | O_CLOEXEC, 0600);
}

static void put(const char *name, off_t at, const void *bytes, size_t n)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_file(name, O_WRONLY | O_CREAT);

    assert_int_equal(pwrite(fd, bytes, n, at), n);
}

static void put_block(off_t number, const char *text)
{
    put("data.img", number * 4096, text, strlen(text));
    put("meta.img", BITMAP_OFFSET + number / 8, &(uint8_t){ 1 << number % 8 }, 1);
}

static int setup(void **state)
{
    const uint64_t numbers[] = { htobe64(BLOCKS * 8), htobe64(0x1235), htobe64(0x5678) };

    (void)state;
    strcpy(root, "/var/tmp/test-blocks-XXXXXX"); /* /tmp may not support direct I/O */
    assert_non_null(mkdtemp(root));
    replica_device_init(&device, root, root, "0123456789abcdef");
    device.minor = 1999;
    assert_int_equal(sw_dir_make(device.dir, 0700, &err), 0);
    put("meta.img", 0, numbers, sizeof(numbers));
    put("meta.img", 60, &(uint32_t){ htobe32(0x8374026c) }, 4);
    put("meta.img", 76, (uint32_t[]){ htobe32(72), htobe32(4096) }, 8);
    put("meta.img", (2 << 20) - 1, "", 1);
    put("data.img", (off_t)BLOCKS * 4096 - 1, "", 1);
    put_block(3, "three");
    put_block(BLOCKS - 1, "last");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return sw_remove_tree(root, &err);
}

static void generation_is_read_without_the_role(void **state)
{
    uint64_t generation, parent;

    (void)state;
    assert_int_equal(drbd_read_generation(device.dir, &generation, &parent, &err), 0);
    assert_int_equal(generation, 0x1234);
    assert_int_equal(parent, 0x5678);
    put("meta.img", 60, "junk", 4);
    assert_int_equal(drbd_read_generation(device.dir, &generation, &parent, &err), SW_E_CORRUPT);
}

static void digest_changes_only_with_its_block(void **state)
{
    struct marked_digests before, after;

    (void)state;
    assert_int_equal(marked_digest(device.dir, &before, &err), 0);
    put_block(3, "other");
    assert_int_equal(marked_digest(device.dir, &after, &err), 0);
    assert_int_equal(after.n, 2);
    assert_int_not_equal(after.v[0], before.v[0]);
    assert_int_equal(after.v[1], before.v[1]);
    for (off_t i = 1; i <= REPLICA_SAMPLES_MAX; i++)
        put_block(i * 8, "");
    assert_int_equal(marked_digest(device.dir, &after, &err), -E2BIG);
}

static void marked_blocks_are_kept_at_their_offsets_until_they_are_discarded(void **state)
{
    SW_CLEANUP(sw_close_ptr) int image = -1;
    SW_CLEANUP(sw_close_ptr) int list = -1;
    char text[32] = "";

    (void)state;
    assert_int_equal(marked_keep(device.dir, 7, &err), 0);
    image = open_file("kept/7.img", O_RDONLY);
    list = open_file("kept/7.blocks", O_RDONLY);
    assert_int_equal(read(list, text, sizeof(text)), 9);
    assert_string_equal(text, "3\n599999\n");
    assert_int_equal(pread(image, text, 8, (off_t)(BLOCKS - 1) * 4096), 8);
    assert_string_equal(text, "last");
    assert_int_equal(marked_discard(device.dir, &err), 0);
    assert_int_equal(open_file("kept", O_RDONLY), -1);
    assert_int_equal(marked_discard(device.dir, &err), 0);
}

static void bitmap_that_is_too_short_is_an_error(void **state)
{
    (void)state;
    put("meta.img", 0, &(uint64_t){ htobe64((uint64_t)1 << 60) }, 8);
    assert_int_equal(marked_keep(device.dir, 7, &err), -EIO);
}

static void position_survives_a_restart_and_the_wrap_of_the_counter(void **state)
{
    struct replica_position position = replica_position_load(&device);

    (void)state;
    assert_int_equal(position.pairing, 0);
    replica_position_advance(&position, 5, 0x7ffffff0);
    assert_int_equal(replica_position_store(&device, position, &err), 0);
    position = replica_position_load(&device);
    replica_position_advance(&position, 5, 0x10);
    replica_position_advance(&position, 5, 0x10);
    assert_int_equal(position.kib[0], 0x80000010);
    assert_int_equal(position.kib[1], 0x7ffffff0);
    replica_position_advance(&position, 6, 8);
    assert_int_equal(position.kib[0], 8);
    assert_int_equal(position.kib[1], 0);
}

static void other_process_with_a_file_of_the_volume_is_named(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/mnt/_data", device.run_dir);
    SW_CLEANUP(sw_free_ptr) char *expected = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    pid_t pid;
    int r;

    (void)state;
    assert_int_equal(sw_dir_make(dir, 0700, &err), 0);
    fd = open(dir, O_RDONLY);
    assert_int_equal(drbd_check_holders(&device, &err), 0);
    pid = fork();
    if (pid == 0)
        _exit((int)sleep(60));
    r = drbd_check_holders(&device, &err);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_int_equal(r, -EBUSY);
    expected = sw_asprintf("the process test_replica_bl (pid %d) has the volume open", pid);
    assert_string_equal(err.msg, expected);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(generation_is_read_without_the_role),
        TEST(digest_changes_only_with_its_block),
        TEST(marked_blocks_are_kept_at_their_offsets_until_they_are_discarded),
        TEST(bitmap_that_is_too_short_is_an_error),
        TEST(position_survives_a_restart_and_the_wrap_of_the_counter),
        TEST(other_process_with_a_file_of_the_volume_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

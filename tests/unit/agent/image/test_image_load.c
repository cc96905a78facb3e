/* SPDX-License-Identifier: Apache-2.0
 * Archives into the store, through the confined children. Needs root. */
#include <locale.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "tests/unit/agent/image/store_fixture.h"

static void check_layers(const struct image_config *c)
{
    struct stat st;
    struct stat other;
    char path[512];
    char value[8];

    assert_int_equal(c->n_lower, 3);
#define AT(layer, name) (snprintf(path, sizeof(path), "%s/%s", c->lower[layer], name), path)
    assert_int_equal(lstat(AT(0, "etc/conf"), &st), 0);
    assert_int_equal(st.st_mode, S_IFREG | 0600);
    assert_int_equal(st.st_uid, 7);
    assert_int_equal(st.st_mtime, 1700000000);
    assert_int_equal(lstat(AT(0, "dir"), &st), 0);
    assert_int_equal(st.st_mode, S_IFDIR | 01777);
    assert_int_equal(st.st_mtime, 1700000000);
    assert_int_equal(lstat(AT(0, "suid"), &st), 0);
    assert_int_equal(st.st_mode, S_IFREG | 04755);
    assert_int_equal(lstat(AT(0, "again"), &other), 0);
    assert_int_equal(st.st_ino, other.st_ino);
    assert_int_equal(lstat(AT(0, "link"), &st), 0);
    assert_true(S_ISLNK(st.st_mode));
    assert_int_equal(lstat(AT(0, "dev/null"), &st), 0);
    assert_int_equal(st.st_mode, S_IFCHR | 0666);
    assert_int_equal(st.st_rdev, makedev(1, 3));
    assert_int_equal(lstat(AT(1, "gone"), &st), 0);
    assert_true(S_ISCHR(st.st_mode));
    assert_int_equal(st.st_rdev, makedev(0, 0));
    assert_int_equal(lstat(AT(1, ".wh.gone"), &st), -1);
    assert_int_equal(getxattr(AT(1, "dir"), "trusted.overlay.opaque", value, sizeof(value)), 1);
    assert_int_equal(value[0], 'y');
    assert_int_equal(lstat(AT(1, "dir/.wh..wh..opq"), &st), -1);
    /* The top layer has no entry for "dir", so an attribute layer follows it. */
    assert_int_equal(lstat(AT(2, "dir"), &st), 0);
    assert_int_equal(st.st_mode, S_IFDIR | 01777);
    assert_int_equal(st.st_uid, 7);
}

static void archives_of_docker_are_loaded_in_every_packing(void **state)
{
    struct fixture *f = *state;
    static const enum packing packings[] = { PLAIN, GZIP, ZSTD, XZ };

    for (size_t i = 0; i < SW_ARRAY_LEN(packings); i++) {
        struct image_config *c;

        assert_int_equal(load(f, web_archive(packings[i])), 0);
        assert_string_equal(f->lines, "Loaded image: web:1\nLoaded image: shop/web:stable\n");
        assert_int_equal(image_count(f->store), 1);
        assert_int_equal(image_resolve(f->store, "web:1", &c, &f->err), 0);
        check_layers(c);
        assert_string_equal(c->entrypoint[0], "/run");
        assert_int_equal(c->n_cmd, 2);
        assert_string_equal(c->cmd[1], "b");
        assert_string_equal(c->env[0], "A=1");
        assert_string_equal(c->user, "www");
        assert_string_equal(c->workdir, "/srv");
        assert_string_equal(c->stop_signal, "SIGINT");
        assert_string_equal(c->labels[0], "k=v");
        assert_string_equal(c->ports[0], "80/tcp");
        assert_string_equal(c->volumes[0], "/data");
        assert_int_equal(c->health.interval_ns, 5000000000);
        assert_int_equal(c->health.retries, 3);
        assert_string_equal(c->health.test[1], "true");
        image_config_free(c);
    }
}

/* Each port of a range would get a copy of the protocol, which can be as long as the config. */
static void port_range_with_a_long_protocol_is_not_expanded(void **state)
{
    struct fixture *f = *state;
    struct bytes layers[2];
    struct bytes config;
    struct image_config *c;

    make_layers(layers, PLAIN);
    config = image_json(layers, 2, "{\"ExposedPorts\":{\"7-8/sctp\":{},\"1-60000/unknown\":{}}}");
    assert_int_equal(load(f, docker_archive(layers, 2, config.p, "[\"ports:1\"]", PLAIN)), 0);
    assert_int_equal(image_resolve(f->store, "ports:1", &c, &f->err), 0);
    assert_int_equal(c->n_ports, 3);
    assert_string_equal(c->ports[1], "8/sctp");
    assert_string_equal(c->ports[2], "1-60000/unknown");
    image_config_free(c);
    free(config.p);
    free(layers[0].p);
    free(layers[1].p);
}

static void an_oci_layout_is_loaded_with_its_own_manifest(void **state)
{
    struct fixture *f = *state;
    struct bytes plain[2];
    struct bytes packed[2];
    struct image_config *c;

    make_layers(plain, PLAIN);
    make_layers(packed, GZIP);
    assert_int_equal(load(f, oci_archive(plain, packed, 2, "docker.io/library/oci:2")), 0);
    assert_string_equal(f->lines, "Loaded image: oci:2\n");
    assert_int_equal(image_resolve(f->store, "oci:2", &c, &f->err), 0);
    check_layers(c);
    image_config_free(c);
    assert_int_equal(load(f, oci_archive(plain, packed, 2, NULL)), 0);
    assert_non_null(strstr(f->lines, "Loaded image ID: sha256:"));
    /* A blob that is not what its name says. */
    packed[1].p[packed[1].n - 9] ^= 1;
    {
        struct bytes broken = oci_archive(plain, packed, 2, "x:1");
        char was[IMAGE_DIGEST_LEN + 1];
        char *at;

        digest_of(packed[1].p, packed[1].n, was);
        at = memmem(broken.p, broken.n, packed[1].p, packed[1].n);
        assert_non_null(at);
        at[20] ^= 1;
        assert_int_equal(load(f, broken), SW_E_INVALID);
        assert_non_null(strstr(f->err.msg, "layer 2: digest mismatch: expected sha256:"));
        assert_non_null(strstr(f->err.msg, was));
    }
    for (int i = 0; i < 2; i++) {
        free(plain[i].p);
        free(packed[i].p);
    }
}

static void entries_that_lead_out_are_refused_by_name(void **state)
{
    struct fixture *f = *state;
    static const struct {
        struct entry entry;
        const char *text;
    } cases[] = {
        { { 'f', "../../evil", "x", 0, 0 }, "layer 1: ../../evil: the path is outside" },
        { { 'h', "x", "../../etc/passwd", 0, 0 }, "layer 1: x: the hard link's target" },
        { { 'h', "x", "nothing", 0, 0 }, "layer 1: x: create hard link: No such file" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(load(f, one_layer(&cases[i].entry, 1)), SW_E_INVALID);
        assert_non_null(strstr(f->err.msg, cases[i].text));
        assert_int_equal(image_count(f->store), 0);
    }
}

static void links_cannot_be_written_through(void **state)
{
    struct fixture *f = *state;
    char marker[128];
    static char link_target[160];
    struct entry entries[2] = { { 'l', "out", link_target, 0, 0 },
                                { 'f', "out/escaped", "x", 0, 0 } };
    struct image_config *c;
    char path[512];
    struct stat st;

    snprintf(marker, sizeof(marker), "%s/escaped", f->dir);
    snprintf(link_target, sizeof(link_target), "../../../../../../../../..%s", f->dir);
    assert_int_equal(load(f, one_layer(entries, 2)), 0); /* the link is replaced by a folder */
    assert_int_equal(access(marker, F_OK), -1);
    assert_int_equal(image_resolve(f->store, "evil:1", &c, &f->err), 0);
    snprintf(path, sizeof(path), "%s/out", c->lower[0]);
    assert_int_equal(lstat(path, &st), 0);
    image_config_free(c);
}

static void a_wrong_diff_id_is_told(void **state)
{
    struct fixture *f = *state;
    struct entry e = { 'f', "a", "x", 0, 0 };
    struct bytes layer = make_tar(&e, 1, PLAIN);
    struct bytes other = { strdup("other"), 5 };
    struct bytes config = image_json(&other, 1, "{}");

    assert_int_equal(load(f, docker_archive(&layer, 1, config.p, "[\"x:1\"]", PLAIN)),
                     SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "layer 1: digest mismatch: expected sha256:"));
    assert_int_equal(image_count(f->store), 0);
    free(layer.p);
    free(other.p);
    free(config.p);
}

/* The layers are large enough to be unpacked in parallel. In the second load, one has a wrong
 * digest. */
static void large_layers_are_unpacked_in_parallel_and_verified(void **state)
{
    enum { LAYERS = 3, BYTES = 2 << 20 };
    static const char *const names[LAYERS] = { "a", "b", "c" };
    struct fixture *f = *state;
    char *data = test_malloc(BYTES);
    struct bytes layers[LAYERS];
    struct bytes config;
    struct image_config *c;

    memset(data, 'x', BYTES);
    for (int i = 0; i < LAYERS; i++) {
        struct entry e = { 'f', names[i], data, BYTES, 0 };

        layers[i] = make_tar(&e, 1, PLAIN);
    }
    config = image_json(layers, LAYERS, "{}");
    assert_int_equal(load(f, docker_archive(layers, LAYERS, config.p, "[\"big:1\"]", PLAIN)), 0);
    assert_int_equal(image_resolve(f->store, "big:1", &c, &f->err), 0);
    assert_int_equal(c->n_lower, LAYERS);
    for (int i = 0; i < LAYERS; i++) {
        char path[PATH_MAX];
        struct stat st;

        assert_int_equal(lstat(AT(i, names[i]), &st), 0);
        assert_int_equal(st.st_size, BYTES);
    }
    image_config_free(c);
    free(config.p);
    layers[2].p[600] ^= 1;
    config = image_json(layers, LAYERS, "{}");
    layers[2].p[600] ^= 1;
    for (int i = 0; i < 2; i++)
        layers[i].p[600] ^= 1; /* new layers that match their digests */
    assert_int_equal(load(f, docker_archive(layers, LAYERS, config.p, "[\"big:2\"]", PLAIN)),
                     SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, ": digest mismatch: expected sha256:"));
    assert_int_equal(image_count(f->store), 1);
    free(config.p);
    for (int i = 0; i < LAYERS; i++)
        free(layers[i].p);
    test_free(data);
}

static void what_is_no_image_is_refused(void **state)
{
    struct fixture *f = *state;
    struct entry e = { 'f', "readme", "x", 0, 0 };
    struct entry m[] = { { 'f', "manifest.json", "[{\"Config\":\"c\",\"Layers\":[]}]", 0, 0 } };
    struct bytes cut = web_archive(PLAIN);

    assert_int_equal(load(f, (struct bytes){ strdup("hello"), 5 }), SW_E_INVALID);
    assert_int_equal(load(f, (struct bytes){ NULL, 0 }), SW_E_INVALID);
    assert_int_equal(load(f, make_tar(&e, 1, PLAIN)), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "not an image archive"));
    assert_int_equal(load(f, make_tar(m, 1, PLAIN)), SW_E_INVALID);
    assert_string_equal(f->err.msg, "the archive lacks 'c'");
    cut.n /= 2;
    assert_true(load(f, cut) < 0);
}

static void limits_hold(void **state)
{
    struct fixture *f = *state;

    close_store(f);
    f->limits = (struct image_limits){ .entries = 3 };
    open_store(f);
    assert_int_equal(load(f, web_archive(PLAIN)), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "more than 3 files"));
    close_store(f);
    f->limits = (struct image_limits){ .archive_bytes = 5000 };
    open_store(f);
    assert_int_equal(load(f, web_archive(PLAIN)), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "larger than 5000 bytes"));
    close_store(f);
    f->limits = (struct image_limits){ .layers = 1 };
    open_store(f);
    assert_int_equal(load(f, web_archive(PLAIN)), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "more than 1 layers"));
}

/* On a disk of 8 MB of its own, in the mount namespace of this program. */
static void the_last_of_a_disk_is_not_for_images(void **state)
{
    struct fixture *f = *state;
    const size_t n = (size_t)12 << 20;
    char *zeros = calloc(1, n);
    struct entry e = { 'f', "large", zeros, n, 0 };
    struct bytes plain = make_tar(&e, 1, PLAIN);
    struct bytes packed = make_tar(&e, 1, GZIP);

    close_store(f);
    assert_int_equal(mount("swarm-test", f->dir, "tmpfs", 0, "size=8m"), 0);
    open_store(f);
    assert_true(packed.n < ((size_t)1 << 20));
    assert_true(load(f, oci_archive(&plain, &packed, 1, "bomb:1")) < 0);
    assert_string_equal(f->err.msg, "layer 1: the disk is too full for the image");
    assert_true(load(f, oci_archive(&plain, &plain, 1, "large:1")) < 0);
    assert_string_equal(f->err.msg, "the disk is too full for the image");
    assert_int_equal(load(f, web_archive(PLAIN)), 0); /* what they took is free again */
    close_store(f);
    assert_int_equal(umount(f->dir), 0);
    open_store(f);
    free(plain.p);
    free(packed.p);
    free(zeros);
}

static int load_packed(struct fixture *f, struct bytes plain, struct bytes packed)
{
    int r = load(f, oci_archive(&plain, &packed, 1, "zeros:1"));

    free(plain.p);
    free(packed.p);
    return r;
}

static struct bytes joined(struct bytes a, struct bytes b)
{
    struct bytes both = { realloc(a.p, a.n + b.n), a.n + b.n };

    memcpy(both.p + a.n, b.p, b.n);
    free(b.p);
    return both;
}

static void decompression_bomb_is_rejected(void **state)
{
    static char zeros[12 << 20];
    const struct entry small = { 'f', "small", "x", 0, 0 };
    const struct entry large = { 'f', "large", zeros, sizeof(zeros), 0 };
    struct fixture *f = *state;

    close_store(f);
    f->limits = (struct image_limits){ .archive_bytes = 16 << 20 };
    open_store(f);
    assert_int_equal(load_packed(f, make_tar(&large, 1, PLAIN), make_tar(&large, 1, ZSTD)),
                     SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "unpacks to more than 1100 times its size"));
    assert_int_equal(load(f, make_tar(&large, 1, ZSTD)), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "unpacks to more than 1100 times its size"));
    /* data after the end of the tar counts too */
    assert_int_equal(load_packed(f, joined(make_tar(&small, 1, PLAIN), make_tar(&large, 1, PLAIN)),
                                 joined(make_tar(&small, 1, ZSTD), make_tar(&large, 1, ZSTD))),
                     SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "unpacks to more than 1100 times its size"));
    assert_int_equal(image_count(f->store), 0);
    assert_int_equal(load_packed(f, make_tar(&large, 1, PLAIN), make_tar(&large, 1, GZIP)), 0);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        T(archives_of_docker_are_loaded_in_every_packing),
        T(port_range_with_a_long_protocol_is_not_expanded),
        T(an_oci_layout_is_loaded_with_its_own_manifest),
        T(entries_that_lead_out_are_refused_by_name),
        T(links_cannot_be_written_through),
        T(a_wrong_diff_id_is_told),
        T(large_layers_are_unpacked_in_parallel_and_verified),
        T(what_is_no_image_is_refused),
        T(limits_hold),
        T(the_last_of_a_disk_is_not_for_images),
        T(decompression_bomb_is_rejected),
    };

    if (geteuid() != 0) {
        puts("skipped: needs root to confine the archive readers");
        return 0;
    }
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0) {
        perror("a mount namespace");
        return 1;
    }
    signal(SIGPIPE, SIG_IGN);
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* for names in the archives we make */
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * What a program sees: names, users, files, namespaces. */
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/agent/sandbox/box.h"

static void environment_has_dockers_order_and_home(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "env", NULL };
    const char *const env[] = { "A=1", "PATH=/bin", "A=2", "HOME=", NULL };
    struct container_spec spec;

    box_spec(b, &spec, argv);
    spec.hostname = "h1";
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out),
                        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
                        "HOSTNAME=h1\nHOME=/root\n");
    box_forget(b);
    box_spec(b, &spec, argv);
    spec.hostname = "h1";
    spec.env = env;
    spec.user = "nobody";
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "PATH=/bin\nHOSTNAME=h1\nA=2\nHOME=/home\n");
}

static void user_and_groups_are_those_of_the_image(void **state)
{
    static const struct {
        const char *user;
        const char *out;
    } cases[] = {
        { "", "uid=0(root) gid=0(root) groups=0(root),10(wheel)" },
        { "app", "uid=1000(app) gid=1000(app) groups=10(wheel),44(video),1000(app)" },
        { "1000", "uid=1000(app) gid=1000(app) groups=10(wheel),44(video),1000(app)" },
        { "nobody", "uid=65534(nobody) gid=65534(nogroup) groups=65534(nogroup)" },
        { "app:video", "uid=1000(app) gid=44(video) groups=44(video)" },
        { "4321:8765", "uid=4321 gid=8765 groups=8765" },
        { "4321", "uid=4321 gid=0(root) groups=0(root)" },
    };
    struct box *b = box_needed(state);
    const char *const argv[] = { "id", NULL };
    const char *const groups[] = { "44", "7777", NULL };
    struct container_spec spec;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        box_spec(b, &spec, argv);
        spec.user = cases[i].user;
        assert_int_equal(box_run(b, &spec), 0);
        assert_string_equal(box_out(b), cases[i].out);
        box_forget(b);
    }
    box_spec(b, &spec, argv);
    spec.user = "nobody";
    spec.groups = groups;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(
        box_out(b), "uid=65534(nobody) gid=65534(nogroup) groups=44(video),7777,65534(nogroup)");
    box_forget(b);
    box_spec(b, &spec, argv);
    spec.user = "nosuch";
    assert_int_equal(box_run(b, &spec), 128);
    assert_string_equal(b->err.msg,
                        "unable to find user nosuch: no matching entries in passwd file");
}

static void a_user_may_open_its_standard_output_again(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, "echo again > /dev/stdout");
    spec.user = "nobody";
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "again");
}

static void working_directory_is_made_when_missing(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "pwd", NULL };
    struct container_spec spec;

    box_spec(b, &spec, argv);
    spec.cwd = "/srv/a/b";
    spec.read_only = true;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "/srv/a/b");
}

static void hostname_and_injected_files_are_seen(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, "hostname; cat /etc/hostname /etc/hosts /etc/resolv.conf");
    spec.hostname = "web-1";
    spec.hosts = "127.0.0.1 localhost\n";
    spec.resolv_conf = "nameserver 127.0.0.11\n";
    assert_int_equal(box_create(b, &spec), 0);
    assert_true(box_until(b, &b->created));
    assert_int_equal(container_set_hosts(b->c, "10.0.0.2 web-1\n", &b->err), 0);
    assert_int_equal(container_start(b->c, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    box_read_log(b);
    assert_string_equal(sw_buf_str(&b->out),
                        "web-1\nweb-1\n10.0.0.2 web-1\nnameserver 127.0.0.11\n");
}

/* Mount points that an image lacks come from a layer below it; what it has there wins. */
static void an_image_hides_the_skeleton_below_it(void **state)
{
    struct box *b = box_needed(state);
    const char *lower[3] = { b->image, NULL, NULL };
    struct container_spec spec;
    const char *argv[4];
    char path[256];
    char top[128];

    (void)snprintf(top, sizeof(top), "%s/top", b->dir);
    lower[1] = top;
    (void)snprintf(path, sizeof(path), "%s/etc", top);
    assert_int_equal(mkdir(top, 0755), 0);
    assert_int_equal(mkdir(path, 0750), 0);
    (void)snprintf(path, sizeof(path), "%s/etc/resolv.conf", top); /* a link to nowhere yet */
    assert_int_equal(symlink("../run/dns/resolv.conf", path), 0);
    (void)snprintf(path, sizeof(path), "%s/etc/hosts", top); /* a whiteout */
    assert_int_equal(mknod(path, S_IFCHR, 0), 0);
    (void)snprintf(path, sizeof(path), "%s/proc", b->image);
    assert_int_equal(rmdir(path), 0);
    for (int i = 0; i < 2; i++) { /* the second finds the first one's skeleton as it was */
        box_sh(b, &spec, argv,
               "cat /etc/hostname /etc/hosts /run/dns/resolv.conf; readlink /etc/resolv.conf; "
               "stat -c %a /etc; test -e /proc/self && echo proc; "
               "test -f /.dockerenv && echo marked; readlink /etc/mtab");
        spec.lower = lower;
        spec.hostname = "h";
        spec.hosts = "127.0.0.1 localhost\n";
        spec.resolv_conf = "nameserver 127.0.0.11\n";
        assert_int_equal(box_run(b, &spec), 0);
        assert_string_equal(sw_buf_str(&b->out),
                            "h\n127.0.0.1 localhost\nnameserver 127.0.0.11\n"
                            "../run/dns/resolv.conf\n750\nproc\nmarked\n/proc/mounts\n");
        (void)snprintf(path, sizeof(path), "%s/proc", b->upper);
        assert_int_equal(access(path, F_OK), -1); /* nothing had to be made */
        box_forget(b);
    }
    /* what is not put over the image's is not made either */
    box_sh(b, &spec, argv, "test -e /etc/hosts || echo none");
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "none\n");
    box_forget(b);
    /* and a container writes to its own layer */
    box_sh(b, &spec, argv, "umount /etc/hosts; echo mine > /etc/hosts; mkdir /etc/x");
    spec.hosts = spec.resolv_conf = "x\n";
    spec.privileged = true;
    assert_int_equal(box_run(b, &spec), 0);
    box_forget(b);
    box_sh(b, &spec, argv, "umount /etc/hosts && cat /etc/hosts; ls -d /etc/x");
    spec.hosts = spec.resolv_conf = "x\n";
    spec.privileged = true;
    assert_int_not_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "");
}

static void root_honours_fsync_by_default_even_after_a_volatile_mount(void **state)
{
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    char path[PATH_MAX];

    /* This is the work directory that a volatile mount leaves behind. */
    box_sh(b, &spec, argv, "grep '^overlay / ' /proc/mounts");
    (void)snprintf(path, sizeof(path),
                   "mkdir -p %s/work/incompat/volatile && touch %s/work/incompat/volatile/dirty",
                   b->work, b->work);
    assert_int_equal(system(path), 0);
    assert_int_equal(box_run(b, &spec), 0);
    assert_non_null(strstr(box_out(b), "upperdir="));
    assert_null(strstr(box_out(b), "volatile"));
}

static void the_default_hostname_is_the_short_id(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "hostname", NULL };
    struct container_spec spec;

    box_spec(b, &spec, argv);
    assert_int_equal(box_run(b, &spec), 0);
    assert_int_equal(strlen(box_out(b)), 12);
    assert_memory_equal(box_out(b), b->id, 12);
}

static void binds_and_tmpfs_are_mounted(void **state)
{
    struct box *b = box_needed(state);
    struct container_mount mounts[4] = { { 0 } };
    struct container_spec spec;
    const char *argv[4];
    char src[128];
    char file[160];

    (void)snprintf(src, sizeof(src), "%s/src", b->dir);
    (void)snprintf(file, sizeof(file), "%s/made/here", b->dir);
    assert_int_equal(mkdir(src, 0755), 0);
    box_sh(b, &spec, argv,
           "echo x > /data/sub/f && echo y > /ro/f; cat /deep/link/nested/f; "
           "echo z > /scratch/f; df -k /scratch | tail -1 | tr -s ' ' | cut -d' ' -f2; "
           "stat -c %a /scratch; test -d /made && echo made");
    mounts[0] = (struct container_mount){ .source = src, .target = "/ro", .read_only = true };
    mounts[1] = (struct container_mount){ .type = CONTAINER_MOUNT_TMPFS,
                                          .target = "/scratch",
                                          .tmpfs_bytes = 1 << 20,
                                          .tmpfs_mode = 0700 };
    mounts[2] = (struct container_mount){ .type = CONTAINER_MOUNT_TMPFS, .target = "/data/sub" };
    mounts[3] =
        (struct container_mount){ .source = file, .target = "/made", .create_source = true };
    spec.mounts = mounts;
    spec.mounts_len = 4;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "1024\n700\nmade\n");
    assert_non_null(strstr(sw_buf_str(&b->errout), "Read-only file system"));
    assert_int_equal(access(file, F_OK), 0);
}

/* The node's /etc is an empty tmpfs, in a mount namespace of this process. */
static void missing_timezone_file_of_the_node_is_not_created(void **state)
{
    struct box *b = box_needed(state);
    struct container_mount m = { .source = "/etc/timezone",
                                 .target = "/etc/group",
                                 .create_source = true };
    struct container_spec spec;
    const char *argv[4];
    bool is_created;
    int status;

    box_sh(b, &spec, argv, "head -c 4 /etc/group");
    spec.mounts = &m;
    spec.mounts_len = 1;
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("none", "/etc", "tmpfs", 0, NULL), 0);
    status = box_run(b, &spec);
    is_created = access("/etc/timezone", F_OK) == 0;
    assert_int_equal(umount2("/etc", MNT_DETACH), 0);
    assert_int_equal(status, 0);
    assert_false(is_created);
    assert_string_equal(box_out(b), "root");
}

static void a_fresh_volume_starts_with_the_images_files(void **state)
{
    struct box *b = box_needed(state);
    struct container_mount m = { 0 };
    struct container_spec spec;
    const char *argv[4];
    char path[512];
    struct stat st;

    (void)snprintf(path, sizeof(path),
                   "mkdir -p %s/data/sub && echo 1 > %s/data/sub/f && ln -s sub/f %s/data/l",
                   b->image, b->image, b->image);
    assert_int_equal(system(path), 0);
    (void)snprintf(path, sizeof(path), "%s/data/sub/f", b->image);
    assert_int_equal(chown(path, 1000, 44), 0);
    (void)snprintf(path, sizeof(path), "%s/data", b->image);
    assert_int_equal(chown(path, 1000, 1000), 0);
    assert_int_equal(chmod(path, 0750), 0);
    (void)snprintf(path, sizeof(path), "%s/volume", b->dir);
    assert_int_equal(mkdir(path, 0755), 0);
    m = (struct container_mount){ .source = path, .target = "/data", .copy_up = true };
    box_sh(b, &spec, argv, "cat /data/l; stat -c '%u:%g %a' /data /data/sub/f; rm /data/l");
    spec.mounts = &m;
    spec.mounts_len = 1;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "1\n1000:1000 750\n1000:44 644\n");
    box_forget(b);
    /* no longer empty: left as it is */
    box_sh(b, &spec, argv, "ls /data");
    spec.mounts = &m;
    spec.mounts_len = 1;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "sub");
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_uid, 1000);
}

static void a_fresh_volume_keeps_file_capabilities(void **state)
{
    static const uint8_t net_raw[20] = { 1, 0, 0, 2, 0, 0x20 }; /* struct vfs_cap_data */
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    char path[512];
    struct container_mount m = { .source = path, .target = "/etc", .copy_up = true };

    (void)snprintf(path, sizeof(path), "%s/etc/group", b->image);
    assert_int_equal(setxattr(path, "security.capability", net_raw, sizeof(net_raw), 0), 0);
    (void)snprintf(path, sizeof(path), "%s/volume", b->dir);
    assert_int_equal(mkdir(path, 0755), 0);
    box_sh(b, &spec, argv, "true");
    spec.mounts = &m;
    spec.mounts_len = 1;
    assert_int_equal(box_run(b, &spec), 0);
    (void)snprintf(path, sizeof(path), "%s/volume/group", b->dir);
    assert_int_equal(getxattr(path, "security.capability", NULL, 0), sizeof(net_raw));
}

static void read_only_volume_is_populated_from_the_image(void **state)
{
    struct box *b = box_needed(state);
    struct container_mount m[2] = { 0 };
    struct container_spec spec;
    const char *argv[4];
    char path[2][512];

    (void)snprintf(path[0], sizeof(path[0]), "mkdir -p %s/data && echo 1 > %s/data/f", b->image,
                   b->image);
    assert_int_equal(system(path[0]), 0);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(path[i], sizeof(path[i]), "%s/volume%d", b->dir, i);
        assert_int_equal(mkdir(path[i], 0755), 0);
        m[i] = (struct container_mount){ .source = path[i], .target = "/data", .read_only = true };
    }
    m[0].copy_up = true;
    m[1].target = "/nocopy";
    box_sh(b, &spec, argv, "cat /data/f; ls /nocopy; echo 2 > /data/f || echo no");
    spec.mounts = m;
    spec.mounts_len = 2;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "1\nno\n");
    assert_non_null(strstr(sw_buf_str(&b->errout), "Read-only file system"));
}

/* Like "-v ./pg:/var/lib/pg" for an image with a volume at /var/lib/pg/data, plus a volume at a
 * path that the image does not have. */
static void volume_is_populated_from_the_image_below_another_mount(void **state)
{
    struct box *b = box_needed(state);
    struct container_mount m[3] = { 0 };
    struct container_spec spec;
    const char *argv[4];
    char path[3][512];

    (void)snprintf(path[0], sizeof(path[0]),
                   "mkdir -p %s/pg/data && chown 999:998 %s/pg/data && chmod 700 %s/pg/data",
                   b->image, b->image, b->image);
    assert_int_equal(system(path[0]), 0);
    for (int i = 0; i < 3; i++) {
        (void)snprintf(path[i], sizeof(path[i]), "%s/volume%d", b->dir, i);
        assert_int_equal(mkdir(path[i], 0755), 0);
        m[i].source = path[i];
        m[i].copy_up = i > 0;
    }
    assert_int_equal(chmod(path[2], 01777), 0);
    m[0].target = "/pg";
    m[1].target = "/pg/data";
    m[2].target = "/run/new";
    box_sh(b, &spec, argv, "stat -c '%u:%g %a' /pg/data /run/new");
    spec.mounts = m;
    spec.mounts_len = 3;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(sw_buf_str(&b->out), "999:998 700\n0:0 1777\n");
}

/* "-v /:/host:ro -v /proc:/host/proc:ro", as monitoring agents use it. */
static void nodes_proc_can_be_bind_mounted(void **state)
{
    const struct container_mount m[] = {
        { .source = "/", .target = "/host", .read_only = true },
        { .source = "/proc", .target = "/host/proc", .read_only = true },
    };
    struct box *b = box_needed(state);
    struct container_spec spec;
    const char *argv[4];
    char script[64];

    (void)snprintf(script, sizeof(script), "test -d /host/proc/%d && ! test -d /proc/%d", getpid(),
                   getpid());
    box_sh(b, &spec, argv, script);
    spec.mounts = m;
    spec.mounts_len = 2;
    assert_int_equal(box_run(b, &spec), 0);
}

static void injected_files_lie_over_a_volume_at_etc(void **state)
{
    struct box *b = box_needed(state);
    const struct container_mount m = { .type = CONTAINER_MOUNT_TMPFS, .target = "/etc" };
    struct container_spec spec;
    const char *argv[4];

    box_sh(b, &spec, argv, "cat /etc/hosts");
    spec.hosts = "10.0.0.9 mine\n";
    spec.mounts = &m;
    spec.mounts_len = 1;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "10.0.0.9 mine");
}

static void namespaces_can_be_joined_or_left_out(void **state)
{
    struct box *a = box_needed(state);
    struct box *b = box_new();
    const char *const sleeper[] = { "sleep", "1000", NULL };
    struct container_spec spec;
    const char *argv[4];
    char host[256] = "";
    char want[512];
    pid_t pid;

    box_spec(a, &spec, sleeper);
    spec.hostname = "first";
    box_start(a, &spec);
    pid = a->pid;
    box_sh(b, &spec, argv,
           "for n in net pid ipc uts; do test $(readlink /proc/1/ns/$n) = $(readlink "
           "/proc/self/ns/$n) && echo $n; done; hostname; cat /proc/1/cmdline | tr "
           "'\\0' ' '");
    spec.net_ns = spec.pid_ns = spec.ipc_ns = spec.uts_ns = CONTAINER_NS_JOIN;
    spec.net_pid = spec.pid_pid = spec.ipc_pid = pid;
    if (box_run(b, &spec) != 0)
        fail_msg("%s", b->failed ? b->err.msg : sw_buf_str(&b->errout));
    assert_string_equal(box_out(b), "net\npid\nipc\nuts\nfirst\nsleep 1000 ");
    box_forget(b);
    assert_int_equal(kill(pid, 0), 0); /* it is not ours to end */
    box_sh(b, &spec, argv, "readlink /proc/self/ns/net; readlink /proc/self/ns/pid; sleep 1000 &");
    spec.net_ns = spec.pid_ns = spec.ipc_ns = spec.uts_ns = spec.cgroup_ns = CONTAINER_NS_HOST;
    assert_int_equal(box_run(b, &spec), 0);
    assert_true(readlink("/proc/self/ns/net", host, sizeof(host) - 1) > 0);
    (void)snprintf(want, sizeof(want), "%s\n", host);
    memset(host, 0, sizeof(host));
    assert_true(readlink("/proc/self/ns/pid", host, sizeof(host) - 1) > 0);
    (void)strcat(want, host);
    assert_string_equal(box_out(b), want);
    box_forget(b); /* asserts that the background process is gone too */
    box_forget(a);
    box_free(b);
}

static void dev_shm_follows_the_ipc_namespace(void **state)
{
    struct box *a = box_needed(state);
    struct box *b = box_new();
    struct container_spec spec;
    const char *argv[4];

    box_sh(a, &spec, argv, "echo mine >/dev/shm/x; echo ready; sleep 1000");
    box_start(a, &spec);
    for (int i = 0; i < 1000 && a->out.len == 0; i++) {
        (void)usleep(10000);
        box_read_log(a);
    }
    box_sh(b, &spec, argv, "cat /dev/shm/x; ls / | grep -c dev");
    spec.ipc_ns = CONTAINER_NS_JOIN;
    spec.ipc_pid = a->pid;
    if (box_run(b, &spec) != 0)
        fail_msg("%s", b->failed ? b->err.msg : sw_buf_str(&b->errout));
    assert_string_equal(box_out(b), "mine\n1");
    box_forget(b);
    box_sh(b, &spec, argv, "ls /dev/shm 2>/dev/null || echo none");
    spec.no_shm = true;
    assert_int_equal(box_run(b, &spec), 0);
    assert_string_equal(box_out(b), "none");
    box_forget(b);
    box_forget(a);
    box_free(b);
}

static void nothing_is_mounted_on_the_host(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_spec spec;
    char line[1024];
    FILE *f;

    box_spec(b, &spec, argv);
    box_start(b, &spec);
    f = fopen("/proc/self/mountinfo", "r");
    assert_non_null(f);
    while (fgets(line, sizeof(line), f) != NULL)
        assert_null(strstr(line, b->dir));
    (void)fclose(f);
}

static void init_forwards_signals_and_reaps(void **state)
{
    struct box *b = box_needed(state);
    const char *const argv[] = { "sleep", "1000", NULL };
    struct container_spec spec;

    box_spec(b, &spec, argv);
    spec.init = true;
    box_start(b, &spec);
    assert_int_equal(container_stop(b->c, 0, 10000, &b->err), 0);
    assert_true(box_until(b, &b->exited));
    assert_int_equal(b->exit.code, 143); /* not 137: it was delivered */
    box_forget(b);
    box_spec(b, &spec, (const char *const[]){ "nosuch", NULL });
    spec.init = true;
    assert_int_equal(box_run(b, &spec), 127);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOX_CASE(environment_has_dockers_order_and_home),
        BOX_CASE(user_and_groups_are_those_of_the_image),
        BOX_CASE(a_user_may_open_its_standard_output_again),
        BOX_CASE(working_directory_is_made_when_missing),
        BOX_CASE(hostname_and_injected_files_are_seen),
        BOX_CASE(an_image_hides_the_skeleton_below_it),
        BOX_CASE(root_honours_fsync_by_default_even_after_a_volatile_mount),
        BOX_CASE(the_default_hostname_is_the_short_id),
        BOX_CASE(binds_and_tmpfs_are_mounted),
        BOX_CASE(a_fresh_volume_starts_with_the_images_files),
        BOX_CASE(a_fresh_volume_keeps_file_capabilities),
        BOX_CASE(read_only_volume_is_populated_from_the_image),
        BOX_CASE(volume_is_populated_from_the_image_below_another_mount),
        BOX_CASE(nodes_proc_can_be_bind_mounted),
        BOX_CASE(injected_files_lie_over_a_volume_at_etc),
        BOX_CASE(namespaces_can_be_joined_or_left_out),
        BOX_CASE(dev_shm_follows_the_ipc_namespace),
        BOX_CASE(nothing_is_mounted_on_the_host),
        BOX_CASE(init_forwards_signals_and_reaps),
        /* Last, because the process stays in its new mount namespace. */
        BOX_CASE(missing_timezone_file_of_the_node_is_not_created),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

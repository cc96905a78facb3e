/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/jail.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/openat2.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/image/unpack/copies.h"
#include "common/backup/key.h"
#include "common/base/base64.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/base/text.h"
#include "common/confine/confine.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define MEMORY_MIN_BYTES ((rlim_t)1 << 30)
#define NICE             5

#define READ_CAPS (1u << CAP_DAC_READ_SEARCH)
#define WRITE_CAPS                                                                                 \
    (1u << CAP_CHOWN | 1u << CAP_DAC_OVERRIDE | 1u << CAP_FOWNER | 1u << CAP_FSETID |              \
     1u << CAP_MKNOD)

/* What the loader, the resolver, TLS and ssh read. Paths that do not exist are skipped. */
static const char *const system_paths[] = {
    "/usr",
    "/bin",
    "/lib",
    "/lib64",
    "/etc/ld.so.cache",
    "/etc/hosts",
    "/etc/resolv.conf",
    "/etc/ssl/certs",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/certs",
    "/etc/pki/ca-trust",
    "/etc/ca-certificates",
    "/dev/null",
    "/dev/urandom",
};

static const char ssh_config[] = "BatchMode yes\n"
                                 "IdentityFile /etc/ssh/identity\n"
                                 "StrictHostKeyChecking yes\n"
                                 "UpdateHostKeys no\n"
                                 "ConnectTimeout 20\n"
                                 "ServerAliveInterval 30\n";

/* restic loses what ssh has written to standard error if ssh exits before restic reads it, and with it
 * the reason for a failed login. So ssh writes to a copy of restic's own standard error. */
#define SSH_STDERR_FD 3
#define SSH_WRAPPER   "wrappers/ssh"
static const char ssh_wrapper[] = "#!/bin/sh\n"
                                  "PATH=/usr/bin:/bin exec ssh \"$@\" 2>&3\n";

/* In addition to sw_calls_network_client. restic signals a lock's process to see whether it exists. */
static const struct sw_calls restic_calls[] = {
    { .names = "open openat access stat lstat readlink statfs pwrite64 fsync fdatasync ftruncate "
               "fallocate "
               "fadvise64 flock mkdir mkdirat unlink unlinkat rmdir rename renameat renameat2 "
               "fchmod fchmodat "
               "utimensat umask chdir sendfile splice copy_file_range" },
    { .names = "execve wait4 waitid kill tgkill pidfd_open pidfd_send_signal dup dup2 dup3 "
               "close_range pipe "
               "setpgid getpgid getpgrp setsid getgroups getresuid getresgid" },
    { .names = "arch_prctl set_tid_address getrlimit setrlimit prlimit64 sigaltstack mincore "
               "select pselect6 "
               "getrusage time alarm" },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_DUPFD) } }, /* the shell of ssh_wrapper */
    { .names = "clone", .when = { { 0, CLONE_NEWUSER, 0 } } },
    { 0 },
};

static const struct sw_calls read_calls[] = {
    { .names = "listxattr llistxattr flistxattr getxattr lgetxattr fgetxattr" },
    { 0 },
};

/* restic goes on if a file system has no extended attributes. See attributes.h. */
static const struct sw_calls write_calls[] = {
    { .names = "lchown fchown fchownat chmod mknod mknodat symlink symlinkat link linkat" },
    { .names = "listxattr llistxattr flistxattr getxattr lgetxattr fgetxattr setxattr lsetxattr "
               "fsetxattr removexattr lremovexattr fremovexattr",
      .fail_with = ENOTSUP },
    { 0 },
};

/* Creates the relative @path, to mount something of the type @mode there. */
static int make_mount_point(const char *path, mode_t mode, struct sw_err *err)
{
    if (sw_dir_make_for(path, 0755, err) < 0)
        return err->code;
    if ((S_ISDIR(mode) ? mkdir(path, 0755) : mknod(path, S_IFREG | 0644, 0)) < 0)
        return sw_err_errno(err, errno, "create the mount point %s", path + 1);
    return 0;
}

/* Mounts @source at the relative path @target. */
static int bind_path(const char *source, const char *target, bool read_only, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("./%s", target);
    struct statvfs fs;
    struct stat st;

    if (stat(source, &st) < 0 || statvfs(source, &fs) < 0)
        return sw_err_errno(err, errno, "%s", source);
    if (make_mount_point(path, st.st_mode, err) < 0)
        return err->code;
    if (mount(source, path, NULL, MS_BIND | MS_REC, NULL) < 0)
        return sw_err_errno(err, errno, "mount %s", source);
    /* In a user namespace, a remount must keep the restrictions that the mount already has. */
    if (read_only &&
        mount(NULL, path, NULL,
              MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | (fs.f_flag & (ST_NODEV | ST_NOEXEC)),
              NULL) < 0)
        return sw_err_errno(err, errno, "make %s read-only", source);
    return 0;
}

static int bind_work_dir(const struct operation *op, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", op->work_dir, name);

    return sw_dir_make(path, 01777, err) < 0 ? err->code : bind_path(path, name, false, err);
}

/* A container that replaces a directory by a symbolic link could otherwise make restic save the SSH key
 * or another volume. */
int jail_clone_mount(const struct jail_mount *m, bool writable, struct sw_err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                           MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NOSYMFOLLOW |
                                           (writable ? 0 : MOUNT_ATTR_RDONLY),
                               .propagation = MS_PRIVATE };
    struct open_how how = { .flags = O_PATH | O_CLOEXEC,
                            .resolve = m->no_links ? RESOLVE_NO_SYMLINKS : 0 };
    SW_CLEANUP(sw_close_ptr)
    int source = (int)syscall(SYS_openat2, AT_FDCWD, m->source, &how, sizeof(how));
    SW_CLEANUP(sw_close_ptr) int tree = -1;

    if (source >= 0)
        tree = open_tree(source, "", AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0 || mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return sw_err_errno(err, errno, "mount %s", m->source);
    return sw_steal_fd(&tree);
}

static int restrict_mounts(const char *path, uint64_t flags, struct sw_err *err)
{
    struct mount_attr attr = { .attr_set = flags };

    if (mount_setattr(AT_FDCWD, path, AT_RECURSIVE, &attr, sizeof(attr)) < 0 && errno != ENOENT)
        return sw_err_errno(err, errno, "restrict the mount %s", path);
    return 0;
}

/* With its capabilities, restic could change a file system below /usr, or create and open a device. */
static int restrict_other_mounts(struct sw_err *err)
{
    static const char *const writable[] = { "tmp", "cache", "repository" };

    for (size_t i = 0; i < SW_ARRAY_LEN(system_paths); i++) {
        if (restrict_mounts(system_paths[i] + 1, MOUNT_ATTR_RDONLY, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(writable); i++) {
        if (restrict_mounts(writable[i], MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID, err) < 0)
            return err->code;
    }
    return 0;
}

static int mount_files(const struct jail_files *files, struct sw_err *err)
{
    for (const struct jail_mount *m = files->mounts; m < files->mounts + files->n; m++) {
        SW_CLEANUP(sw_close_ptr) int tree = jail_clone_mount(m, files->writable, err);
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(".%s", m->target);
        struct stat st;

        if (tree < 0)
            return tree;
        if (fstat(tree, &st) < 0)
            return sw_err_errno(err, errno, "%s", m->source);
        if (make_mount_point(path, st.st_mode, err) < 0)
            return err->code;
        if (move_mount(tree, "", AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH) < 0)
            return sw_err_errno(err, errno, "mount %s", m->source);
        if (copies_mount(tree, m->copies, err) < 0)
            return err->code;
    }
    return files->writable ? restrict_other_mounts(err) : 0;
}

static int write_file(const char *path, const char *text, uid_t owner, struct sw_err *err)
{
    if (sw_dir_make_for(path, 0755, err) < 0 ||
        sw_file_write(path, text, strlen(text), 0400, err) < 0)
        return err->code;
    return chown(path, owner, (gid_t)-1) < 0 ? sw_err_errno(err, errno, "chown %s", path) : 0;
}

static int write_configuration(const json_t *key, const struct sw_privileges *user,
                               struct sw_err *err)
{
    static const char *const files[][2] = {
        { BACKUP_KEY_CA_CERT, "etc/cacert.pem" },
        { BACKUP_KEY_SSH_KEY, "etc/ssh/identity" },
        { BACKUP_KEY_KNOWN_HOSTS, "etc/ssh/ssh_known_hosts" },
    };
    SW_CLEANUP(sw_free_ptr)
    char *passwd = sw_asprintf("swarm:x:%u:%u::/:/bin/false\n", user->uid, user->gid);

    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        (void)sw_base64_scan(sw_json_text(key, files[i][0]), &text);
        if (write_file(files[i][1], sw_buf_str(&text), user->uid, err) < 0)
            return err->code;
    }
    if (write_file("etc/passwd", passwd, user->uid, err) < 0 ||
        write_file("etc/nsswitch.conf", "passwd: files\nhosts: files dns\n", user->uid, err) < 0 ||
        write_file(SSH_WRAPPER, ssh_wrapper, user->uid, err) < 0)
        return err->code;
    if (chmod(SSH_WRAPPER, 0500) < 0)
        return sw_err_errno(err, errno, "chmod " SSH_WRAPPER);
    return write_file("etc/ssh/ssh_config", ssh_config, user->uid, err);
}

/* @directory: the repository, or NULL if it is remote. */
static int enter_root(const struct operation *op, const char *directory,
                      const struct jail_files *files, const struct sw_privileges *user,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *root = sw_asprintf("%s/root", op->work_dir);

    if (sw_dir_make(root, 0700, err) < 0)
        return err->code;
    /* As a slave, the namespace does not keep the file systems of removed containers mounted. */
    if (unshare(CLONE_NEWNS | CLONE_NEWIPC | (directory != NULL ? CLONE_NEWNET : 0)) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
        mount("tmpfs", root, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755,size=1m") < 0 ||
        chdir(root) < 0)
        return sw_err_errno(err, errno, "create a mount namespace");
    for (size_t i = 0; i < SW_ARRAY_LEN(system_paths); i++) {
        if (access(system_paths[i], F_OK) == 0 &&
            bind_path(system_paths[i], system_paths[i] + 1, true, err) < 0)
            return err->code;
    }
    if (bind_path(op->restic, "restic", true, err) < 0 || bind_work_dir(op, "tmp", err) < 0 ||
        (directory != NULL ? bind_path(directory, "repository", !op->writes, err)
                           : bind_work_dir(op, "cache", err)) < 0 ||
        write_configuration(op->key, user, err) < 0 ||
        (files != NULL && mount_files(files, err) < 0))
        return err->code;
    return chroot(".") < 0 ? sw_err_errno(err, errno, "chroot") : 0;
}

/* Before 0.16.1, restic takes the credentials of a REST server only from the URL. */
static char *repository_variable(const json_t *key)
{
    const char *rest = sw_json_text(key, BACKUP_KEY_REPOSITORY);
    const char *user = sw_json_text(key, BACKUP_KEY_REST_USER);
    const char *slashes = strstr(rest, "//");
    struct sw_buf out = SW_BUF_INIT;

    sw_buf_puts(&out, BACKUP_KEY_REPOSITORY "=");
    if (*user != '\0' && slashes != NULL && !backup_key_has_userinfo(key)) {
        sw_buf_add(&out, rest, (size_t)(slashes + 2 - rest));
        sw_text_percent_encode(&out, user, strlen(user), "");
        sw_buf_putc(&out, ':');
        sw_text_percent_encode(&out, sw_json_text(key, BACKUP_KEY_REST_PASSWORD),
                               strlen(sw_json_text(key, BACKUP_KEY_REST_PASSWORD)), "");
        sw_buf_putc(&out, '@');
        rest = slashes + 2;
    }
    sw_buf_puts(&out, backup_key_backend(key) == BACKUP_DIRECTORY ? "/repository" : rest);
    return sw_buf_steal(&out);
}

static void build_environment(const json_t *key, rlim_t memory_bytes, struct sw_strs *env)
{
    const json_t *value;
    const char *name;

    sw_strs_add(env, "PATH=/wrappers:/usr/bin:/bin");
    sw_strs_add(env, "HOME=/");
    sw_strs_take(env, sw_asprintf("GOMEMLIMIT=%llu", (unsigned long long)memory_bytes / 2));
    sw_strs_take(env, repository_variable(key));
    json_object_foreach((json_t *)(uintptr_t)key, name, value)
    {
        if (strcmp(name, BACKUP_KEY_REPOSITORY) != 0 &&
            strncmp(name, "SWARM_", strlen("SWARM_")) != 0)
            sw_strs_take(env, sw_asprintf("%s=%s", name, json_string_value(value)));
    }
}

/* restic runs beside a manager, which must not lose its memory or its processor to a backup. */
static void limit_resources(rlim_t memory_bytes)
{
    SW_CLEANUP(sw_close_ptr) int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd >= 0)
        (void)sw_write_all(fd, "1000", 4);
    (void)setpriority(PRIO_PROCESS, 0, NICE);
    if (!SW_SANITIZED)
        (void)setrlimit(RLIMIT_DATA, &(struct rlimit){ memory_bytes, memory_bytes });
}

/* restic takes a lock for stale if it has this hostname and its process cannot be signalled. That must
 * not apply to a restic of root on this machine, nor to another manager with the same hostname. */
static int set_hostname(const struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("swarm-%.32s", op->request->node_id);

    if (unshare(CLONE_NEWUTS) < 0 || sethostname(name, strlen(name)) < 0)
        return sw_err_errno(err, errno, "set restic's hostname");
    return 0;
}

static rlim_t memory_limit_bytes(void)
{
    return SW_MAX((rlim_t)sysconf(_SC_PHYS_PAGES) * (rlim_t)sysconf(_SC_PAGESIZE) / 2,
                  MEMORY_MIN_BYTES);
}

int jail_enter(const struct operation *op, const struct jail_files *files, pid_t parent,
               struct sw_err *err)
{
    const struct sw_calls *tables[] = { restic_calls, sw_calls_network_client, NULL, NULL };
    const char *directory = backup_key_backend(op->key) == BACKUP_DIRECTORY
                                ? sw_json_text(op->key, BACKUP_KEY_REPOSITORY)
                                : NULL;
    struct stat owner = { .st_uid = JAIL_UID, .st_gid = JAIL_UID };
    struct sw_privileges user;

    /* A directory may have been copied here, or lie on a server that maps users. */
    if (directory != NULL && stat(directory, &owner) < 0)
        return sw_err_errno(err, errno, "%s", directory);
    /* Only a process with the same user and group may read restic's environment and memory, which have
     * the password (ptrace(2), "Ptrace access mode checking"). PR_SET_DUMPABLE would not survive
     * execve(). root can read them anyway, and needs the group on a server that squashes root. */
    if (owner.st_uid != 0)
        owner.st_gid = JAIL_UID;
    user = (struct sw_privileges){
        .change_user = true, .uid = owner.st_uid, .gid = owner.st_gid, .parent = parent
    };
    if (files != NULL) {
        user.keep_caps = files->writable ? WRITE_CAPS : READ_CAPS;
        user.ambient = true;
        tables[2] = files->writable ? write_calls : read_calls;
    }
    limit_resources(memory_limit_bytes());
    (void)umask(0);
    if (set_hostname(op, err) < 0 || enter_root(op, directory, files, &user, err) < 0 ||
        sw_confine_privileges(&user, err) < 0 || sw_confine_calls(tables, EPERM, err) < 0)
        return err->code;
    (void)umask(027);
    return 0;
}

int jail_exec(const struct operation *op, const struct jail_files *files, const char *const *args,
              pid_t parent, struct sw_err *err)
{
    const char *command = args[0];
    const bool is_local = backup_key_backend(op->key) == BACKUP_DIRECTORY;
    SW_CLEANUP(sw_strs_fini) struct sw_strs argv = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };

    assert(command != NULL);
    sw_strs_add(&argv, "restic");
    sw_strs_add(&argv, is_local || op->bypass_cache ? "--no-cache" : "--cache-dir=/cache/restic");
    sw_strs_add(&argv, "--cleanup-cache");
    if (*sw_json_text(op->key, BACKUP_KEY_CA_CERT) != '\0')
        sw_strs_add(&argv, "--cacert=/etc/cacert.pem");
    if (*sw_json_text(op->key, BACKUP_KEY_BUCKET_LOOKUP) != '\0')
        sw_strs_take(&argv, sw_asprintf("--option=s3.bucket-lookup=%s",
                                        sw_json_text(op->key, BACKUP_KEY_BUCKET_LOOKUP)));
    for (; *args != NULL; args++)
        sw_strs_add(&argv, *args);
    build_environment(op->key, memory_limit_bytes(), &env);
    if (jail_enter(op, files, parent, err) < 0)
        return err->code;
    /* "repair packs" saves a copy of each in its working directory. */
    if (strcmp(command, "repair") == 0 && chdir("/tmp") < 0)
        return sw_err_errno(err, errno, "chdir");
    (void)dup2(STDERR_FILENO, SSH_STDERR_FD);
    (void)execve("/restic", argv.v, env.v);
    return sw_err_errno(err, errno, "execute %s", op->restic);
}

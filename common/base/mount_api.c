/* SPDX-License-Identifier: Apache-2.0
 * mount_api.c - the system calls of <sys/mount.h> for which glibc has wrappers only since 2.36.
 *
 * The linker finds these definitions before glibc's, so the programs also start with glibc 2.34. */
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsopen(const char *fs_name, unsigned flags)
{
    return (int)syscall(SYS_fsopen, fs_name, flags);
}

int fsconfig(int fd, unsigned cmd, const char *key, const void *value, int aux)
{
    return (int)syscall(SYS_fsconfig, fd, cmd, key, value, aux);
}

int fsmount(int fd, unsigned flags, unsigned ms_flags)
{
    return (int)syscall(SYS_fsmount, fd, flags, ms_flags);
}

int open_tree(int dfd, const char *filename, unsigned flags)
{
    return (int)syscall(SYS_open_tree, dfd, filename, flags);
}

int move_mount(int from_dfd, const char *from_pathname, int to_dfd, const char *to_pathname,
               unsigned flags)
{
    return (int)syscall(SYS_move_mount, from_dfd, from_pathname, to_dfd, to_pathname, flags);
}

int mount_setattr(int dfd, const char *path, unsigned flags, struct mount_attr *uattr, size_t usize)
{
    return (int)syscall(SYS_mount_setattr, dfd, path, flags, uattr, usize);
}

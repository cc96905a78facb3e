/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/crypto/seal.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define NODE_FILE_MAX  (1u << 20)
#define SEALED_VERSION 100
#define SEALED_PURPOSE "swarm/v1 node identity"

static void path_of(const char *dir, const char *name, char out[512])
{
    (void)snprintf(out, 512, "%s/%s", dir, name);
}

/* Return: the message, to be released with pb_free(); NULL if @path is not a sealed identity. */
static Swarm__V1__SealedIdentity *read_sealed(const char *path)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SealedIdentity *s = NULL;
    struct sw_err ignored;

    if (sw_file_read(path, NODE_FILE_MAX, &b, &ignored) != 0 ||
        pb_unpack(&swarm__v1__sealed_identity__descriptor, b.data, b.len, &s, &ignored) < 0)
        return NULL;
    return s->version == SEALED_VERSION && s->node_id.len == SW_ID_BYTES ? sw_steal(s) : NULL;
}

static int write_sealed(const struct member_files *f, const struct sw_identity *id,
                        const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf sealed = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    Swarm__V1__SealedIdentity s = SWARM__V1__SEALED_IDENTITY__INIT;
    struct sw_id node_id = id->cert.node_id;

    if (sw_identity_encode(id, &plain, err) < 0 ||
        sw_key_wrap(f->key, SEALED_PURPOSE, plain.data, plain.len, &sealed, err) < 0)
        return err->code;
    s.version = SEALED_VERSION;
    s.made_under = f->made_under;
    s.node_id = (ProtobufCBinaryData){ SW_ID_BYTES, node_id.b };
    s.sealed = (ProtobufCBinaryData){ sealed.len, sealed.data };
    if (pb_pack(&s, &b) < 0)
        return sw_err_set(err, -ENOMEM, "save %s", path);
    return sw_file_write(path, b.data, b.len, 0600, err);
}

int member_files_unseal(const struct member_files *f, struct sw_identity **id, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SealedIdentity *s = NULL;
    char path[512];

    path_of(f->dir, "identity.pb", path);
    s = read_sealed(path);
    if (s == NULL ||
        sw_key_unwrap(f->key, SEALED_PURPOSE, s->sealed.data, s->sealed.len, &plain, err) < 0)
        return sw_err_set(err, SW_E_CORRUPT, "%s is damaged or belongs to another manager", path);
    return sw_identity_decode(id, plain.data, plain.len, err);
}

int member_files_load(struct member_files *f, struct sw_identity **id, Swarm__V1__NodeFile **node,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_identity_unref_ptr) struct sw_identity *found = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SealedIdentity *sealed = NULL;
    char path[512];
    int r;

    path_of(f->dir, "identity.pb", path);
    r = sw_identity_load(&found, path, err);
    if (r == SW_IDENTITY_ABSENT)
        return MEMBER_FILES_ABSENT;
    sealed = r == SW_E_CORRUPT || r == SW_E_UNSUPPORTED ? read_sealed(path) : NULL;
    f->sealed = sealed != NULL;
    if (f->sealed) {
        memcpy(f->node_id.b, sealed->node_id.data, SW_ID_BYTES);
        f->made_under = sealed->made_under;
    } else if (r < 0) {
        return r;
    }
    path_of(f->dir, "node.pb", path);
    r = sw_file_read(path, NODE_FILE_MAX, &b, err);
    if (r == SW_FILE_ABSENT)
        r = sw_err_set(err, SW_E_CORRUPT, "%s is missing: leave the swarm and join again", path);
    if (r == 0)
        r = pb_unpack(&swarm__v1__node_file__descriptor, b.data, b.len, node, err);
    if (r == 0)
        *id = sw_steal(found);
    return r;
}

int member_files_save(const struct member_files *f, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    char path[512];
    int r;

    if (pb_pack(node, &b) < 0)
        return sw_err_set(err, -ENOMEM, "save node.pb");
    path_of(f->dir, "node.pb", path);
    r = sw_file_write(path, b.data, b.len, 0600, err);
    if (r < 0 || id == NULL)
        return r;
    path_of(f->dir, "identity.pb", path);
    return f->sealed ? write_sealed(f, id, path, err) : sw_identity_save(id, path, err);
}

void member_files_remove(const struct member_files *f)
{
    struct sw_err err;
    char path[512];

    path_of(f->dir, "identity.pb", path);
    if (sw_file_remove(path, &err) < 0)
        log_error("%s", err.msg);
    path_of(f->dir, "node.pb", path);
    if (sw_file_remove(path, &err) < 0)
        log_error("%s", err.msg);
}

static int remove_at(int dirfd, const char *name, unsigned depth)
{
    int fd = openat(dirfd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const struct dirent *e;
    DIR *d;

    if (fd < 0)
        return unlinkat(dirfd, name, 0) == 0 || errno == ENOENT ? 0 : -errno;
    d = fdopendir(fd);
    if (d == NULL || depth == 0) {
        if (d != NULL)
            (void)closedir(d);
        else
            (void)close(fd);
        return -ELOOP;
    }
    while ((e = readdir(d)) != NULL) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            (void)remove_at(fd, e->d_name, depth - 1);
    }
    (void)closedir(d);
    return unlinkat(dirfd, name, AT_REMOVEDIR) == 0 ? 0 : -errno;
}

int member_remove_tree(const char *path)
{
    return remove_at(AT_FDCWD, path, 16);
}

/* SPDX-License-Identifier: Apache-2.0
 * key.h - the recovery key: everything that is needed to open a restic repository.
 *
 * A key is a JSON object of strings, whose names are those of restic's environment variables. Only the
 * variables in the table of key.c are allowed, because others make restic run a command, read a local
 * file or ask a cloud's metadata service. */
#ifndef SWARM_COMMON_BACKUP_KEY_H
#define SWARM_COMMON_BACKUP_KEY_H

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define BACKUP_KEY_REPOSITORY    "RESTIC_REPOSITORY"
#define BACKUP_KEY_PASSWORD      "RESTIC_PASSWORD"
#define BACKUP_KEY_REST_USER     "RESTIC_REST_USERNAME"
#define BACKUP_KEY_REST_PASSWORD "RESTIC_REST_PASSWORD"
#define BACKUP_KEY_BUCKET_LOOKUP "SWARM_S3_BUCKET_LOOKUP" /* restic's option s3.bucket-lookup */
/* These three are the contents of files, in base64. */
#define BACKUP_KEY_CA_CERT     "SWARM_CA_CERT"
#define BACKUP_KEY_SSH_KEY     "SWARM_SSH_KEY"
#define BACKUP_KEY_KNOWN_HOSTS "SWARM_SSH_KNOWN_HOSTS"

#define BACKUP_KEY_VALUE_MAX 65536 /* bytes */

enum backup_backend {
    BACKUP_UNSUPPORTED,
    BACKUP_DIRECTORY,
    BACKUP_S3,
    BACKUP_SFTP,
    BACKUP_REST,
};

/** backup_key_backend() - the kind of the key's repository. */
enum backup_backend backup_key_backend(const json_t *key);
/** backup_key_allows() - true if the variable @name can be used with @backend. */
bool backup_key_allows(enum backup_backend backend, const char *name);
/** backup_key_check() - check that @key is complete and has only allowed variables.
 * Return: 0; SW_E_INVALID, with a message that contains no value. */
[[nodiscard]] int backup_key_check(const json_t *key, struct sw_err *err);
/** backup_key_location() - the repository without credentials. Release with sw_free(). */
char *backup_key_location(const json_t *key);
/** backup_key_format() - append a checked key as text that is both a shell script and an env file. */
void backup_key_format(const json_t *key, struct sw_buf *out);

/** backup_key_has_userinfo() - true if the address of the repository has a user name. */
bool backup_key_has_userinfo(const json_t *key);
/** backup_url_userinfo_len() - the length of "USER:PASSWORD@" at the start of the @len bytes at @s, which
 * are a URL without its scheme and part of a string; 0 if there is none. Source: RFC 3986, section 3.2. */
size_t backup_url_userinfo_len(const char *s, size_t len);

#endif

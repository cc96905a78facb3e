/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/advice.h"

#include <string.h>

#include "common/backup/key.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/json/member.h"

#define OPENSSH_BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----\n"

/* Source: OpenSSH's PROTOCOL.key; RFC 1421, section 4.6.1.1; RFC 7468, section 11. */
static bool has_passphrase(const char *pem)
{
    static const char plain[] = "openssh-key-v1\0\0\0\0\4none";
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    const char *begin = strstr(pem, OPENSSH_BEGIN);

    if (begin == NULL)
        return strstr(pem, "Proc-Type: 4,ENCRYPTED") != NULL ||
               strstr(pem, "BEGIN ENCRYPTED PRIVATE KEY") != NULL;
    (void)sw_base64_scan(begin + strlen(OPENSSH_BEGIN), &bytes);
    return bytes.len >= sizeof(plain) && memcmp(bytes.data, plain, sizeof(plain) - 1) != 0;
}

static void advise_on_ssh_key(const char *base64, struct sw_strs *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf pem = SW_BUF_INIT;

    (void)sw_base64_scan(base64, &pem);
    if (has_passphrase(sw_buf_str(&pem)))
        sw_strs_add(out, "the SSH key has a passphrase, which a scheduled backup cannot enter: "
                         "create a key for the backups with \"ssh-keygen -t ed25519 -N ''\"");
    else if (pem.len > 0 && strstr(sw_buf_str(&pem), "PRIVATE KEY-----") == NULL)
        sw_strs_add(out, "the SSH key is not a private key in OpenSSH's format: --ssh-key needs "
                         "neither the .pub file nor a key of PuTTY");
}

/* In "sftp:USER@HOST:PATH", restic takes everything after the colon for the path. */
static void advise_on_port(const char *repository, struct sw_strs *out)
{
    const char *login = repository + strlen("sftp:");
    const char *path = strchr(login, ':');
    const size_t digits = path != NULL ? strspn(++path, "0123456789") : 0;

    if (*login == '/' || digits == 0 || digits > 5 ||
        (path[digits] != '\0' && strchr("/:", path[digits]) == NULL))
        return;
    sw_strs_take(out, sw_asprintf("%.*s is taken for a directory, and the port is 22; for that "
                                  "port, write sftp://%.*s/%s",
                                  (int)digits, path, (int)(path + digits - login), login,
                                  path + digits + (path[digits] != '\0')));
}

/* Return: what follows the host in @location if its name ends with @domain; otherwise NULL. */
static const char *after_domain(const char *location, const char *domain)
{
    const char *slashes = strstr(location, "://");
    const char *host = slashes != NULL ? slashes + 3 : location + strcspn(location, ":");
    size_t len;

    host += *host == ':';
    len = strcspn(host, ":/");
    return len > strlen(domain) && memcmp(host + len - strlen(domain), domain, strlen(domain)) == 0
               ? host + len
               : NULL;
}

void backup_advice(const json_t *key, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(key);
    const char *box = after_domain(location, ".your-storagebox.de");

    advise_on_ssh_key(sw_json_text(key, BACKUP_KEY_SSH_KEY), out);
    if (backup_key_backend(key) == BACKUP_SFTP)
        advise_on_port(sw_json_text(key, BACKUP_KEY_REPOSITORY), out);
    if (box != NULL && strncmp(box, ":23/", strlen(":23/")) != 0)
        sw_strs_add(out, "a Storage Box accepts public keys in OpenSSH's format only on port 23: "
                         "use sftp://USER@HOST:23/PATH and \"ssh-keyscan -p 23 HOST\"");
    if (after_domain(location, ".backblazeb2.com") != NULL)
        sw_strs_add(out, "Backblaze B2 keeps the files of expired backups, and charges for them, "
                         "unless the bucket has a lifecycle rule that deletes hidden files");
}

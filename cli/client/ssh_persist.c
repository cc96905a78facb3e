/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_persist.h"

#include <dirent.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/base/mem.h"
#include "cli/base/text.h"
#include "cli/client/digest.h"
#include "cli/client/os.h"
#include "common/base/id.h"
#include "common/base/macro.h"

/* The home directory may be read-only or on NFS. It and $TMPDIR may be too long for a socket's path. */
#define DIRECTORY "/tmp/.swarm-ssh-%u"
/* A login does not notice an expired certificate or a changed DNS record, so constant use must not keep it
 * forever. The wall clock includes the time that the computer was suspended. */
#define AGE_MAX_S      (15 * 60)
#define ACCOUNT_PREFIX "swarm-account "
#define DIGEST_LEN     (sizeof(struct ssh_account) - 1)

/* Another user may have created @path first. */
static bool make_private_directory(const char *path)
{
    struct stat st;

    (void)mkdir(path, 0700);
    return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
           (st.st_mode & 0777) == 0700;
}

static void remove_outdated_links(const char *path)
{
    DIR *dir = opendir(path);
    struct stat st;

    if (dir == NULL)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        SW_CLEANUP(sw_free_ptr) char *link = cli_printf("%s/%s", path, e->d_name);
        SW_CLEANUP(sw_free_ptr) char *socket = ssh_persist_find(link);

        if (socket != NULL && lstat(link, &st) == 0 &&
            (llabs(time(NULL) - st.st_mtime) > AGE_MAX_S || access(socket, F_OK) < 0))
            (void)unlink(link);
    }
    (void)closedir(dir);
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

/* The same address may be another machine in another network namespace. */
static unsigned long long network_namespace(void)
{
    struct stat st;

    return stat("/proc/self/ns/net", &st) == 0 ? st.st_ino : 0;
}

const char *ssh_persist_home(void)
{
    const struct passwd *user = getpwuid(getuid());

    return user != NULL ? user->pw_dir : variable("HOME");
}

static void describe_file(const char *name, struct sw_buf *key)
{
    const bool in_home = text_prefix(name, "~/");
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("%s%s", in_home ? ssh_persist_home() : "", name + in_home);
    struct stat st;

    if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
        sw_buf_printf(key, "%s %lld %lld.%ld\n", name, (long long)st.st_size,
                      (long long)OS_CTIME(&st).tv_sec, (long)OS_CTIME(&st).tv_nsec);
}

/* A removed host key or a replaced identity takes effect at once. */
static void describe_key_files(const char *config, struct sw_buf *key)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    text_split(config, '\n', &lines);
    for (size_t i = 0; i < lines.n; i++) {
        SW_CLEANUP(strv_fini) struct strv words = { 0 };

        if (text_prefix(lines.v[i], "identityfile ") || text_prefix(lines.v[i], "certificatefile "))
            describe_file(strchr(lines.v[i], ' ') + 1, key);
        else if (strstr(lines.v[i], "knownhostsfile ") != NULL)
            text_split(lines.v[i], ' ', &words);
        for (size_t k = 1; k < words.n; k++)
            describe_file(words.v[k], key);
    }
}

char *ssh_persist_link(const char *config, const char *command)
{
    SW_CLEANUP(sw_free_ptr) char *dir = cli_printf(DIRECTORY, (unsigned)geteuid());
    SW_CLEANUP(sw_buf_fini) struct sw_buf key = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *hash = NULL;

    if (!make_private_directory(dir))
        return NULL;
    remove_outdated_links(dir);
    sw_buf_printf(&key, "%s\n%s\n%s\n%s\n%llu\n", config, command, variable("HOME"),
                  variable("SSH_AUTH_SOCK"), network_namespace());
    describe_key_files(config, &key);
    describe_file("~/.ssh/config", &key); /* @config lacks the settings for a jump host */
    describe_file("/etc/hosts", &key);
    hash = digest_hex(sw_buf_str(&key));
    return cli_printf("%s/%.24s", dir, hash);
}

/* Return: "SOCKET DIGEST", or NULL. Release with sw_free(). */
static char *read_link(const char *link)
{
    char target[256];
    const ssize_t n = readlink(link, target, sizeof(target));

    return n > 0 ? cli_strndup(target, (size_t)n) : NULL;
}

char *ssh_persist_find(const char *link)
{
    char *target = read_link(link);

    if (target != NULL)
        target[strcspn(target, " ")] = '\0';
    return target;
}

char *ssh_persist_new_socket(const char *link)
{
    uint32_t number;

    sw_random(&number, sizeof(number));
    return cli_printf("%s.%08x", link, number);
}

bool ssh_persist_add(const char *link, const char *socket, const struct ssh_account *account)
{
    SW_CLEANUP(sw_free_ptr) char *target = cli_printf("%s %s", socket, account->digest);

    return *account->digest != '\0' && symlink(target, link) == 0;
}

bool ssh_persist_is_current(const char *link, const char *socket, const struct ssh_account *account)
{
    SW_CLEANUP(sw_free_ptr) char *expected = cli_printf("%s %s", socket, account->digest);
    SW_CLEANUP(sw_free_ptr) char *target = read_link(link);

    return target != NULL && strcmp(target, expected) == 0;
}

void ssh_persist_remove(const char *link, const char *socket)
{
    SW_CLEANUP(sw_free_ptr) char *current = ssh_persist_find(link);

    if (current != NULL && strcmp(current, socket) == 0)
        (void)unlink(link);
}

/* ---- the account on the server ---------------------------------------------------------------- */

/* These are the groups that a new login would get. */
static void describe_groups(struct sw_buf *key)
{
    const struct passwd *user = getpwuid(getuid());
    OS_GROUP_ID groups[1024] = { 0 };
    int n = SW_ARRAY_LEN(groups);

    if (user == NULL)
        return;
    (void)getgrouplist(user->pw_name, (OS_GROUP_ID)user->pw_gid, groups, &n);
    for (int i = 0; i < n && (size_t)i < SW_ARRAY_LEN(groups); i++)
        sw_buf_printf(key, "%u ", (unsigned)groups[i]);
}

void ssh_persist_print_account(struct sw_buf *out)
{
    static const char *const files[] = { "/etc/passwd", "/etc/shadow", "~/.ssh/authorized_keys",
                                         "~/.ssh/authorized_keys2" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf key = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *hash = NULL;

    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++)
        describe_file(files[i], &key);
    describe_groups(&key);
    hash = digest_hex(sw_buf_str(&key));
    sw_buf_printf(out, ACCOUNT_PREFIX "%.*s\n", (int)DIGEST_LEN, hash);
}

struct ssh_account ssh_persist_parse_account(const char *text, size_t len)
{
    const size_t prefix = strlen(ACCOUNT_PREFIX), line = prefix + DIGEST_LEN + 1;
    struct ssh_account account = { 0 };

    if (len >= line && memcmp(text + len - line, ACCOUNT_PREFIX, prefix) == 0)
        memcpy(account.digest, text + len - line + prefix, DIGEST_LEN);
    return account;
}

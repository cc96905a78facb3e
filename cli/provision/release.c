/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/release.h"

#include <errno.h>
#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "common/io/file.h"

#define RECORD_PATH "/etc/swarm/release"
#define KEY_MAX     (64u << 10)
#define RECORD_MAX  (128u << 10)

/* deploy/release overwrites this in the linked program with "URL\nKEY\n", the format of RECORD_PATH.
 * It is volatile so that the compiler does not use the initial value. */
static const volatile char built_in[16384] = "@SWARM_RELEASE@";

static void read_defaults(struct release *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    struct sw_err ignored;

    if (built_in[0] != '@') {
        for (size_t i = 0; i < sizeof(built_in) && built_in[i] != '\0'; i++)
            sw_buf_putc(&text, built_in[i]);
    } else if (sw_file_read(RECORD_PATH, RECORD_MAX, &text, &ignored) != 0) {
        return;
    }
    text_split(sw_buf_str(&text), '\n', &lines);
    if (lines.n < 2 || *lines.v[0] == '\0' || *lines.v[1] == '\0')
        return;
    r->url = cli_strdup(lines.v[0]);
    r->key = cli_strdup(lines.v[1]);
}

static int set_url(struct release *r, const char *url, struct sw_err *err)
{
    if ((!text_prefix(url, "http://") && !text_prefix(url, "https://")) ||
        strpbrk(url, " \t\r\n?#@") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "--release needs the http:// or https:// URL of a directory, "
                          "without credentials");
    sw_free(r->url);
    r->url = cli_strndup(url, strlen(url) - (text_suffix(url, "/") ? 1 : 0));
    return 0;
}

/* Keeps a secret key, or any other file that was named by mistake, from being sent to the machines.
 * Source: RFC 9580, sections 4.2 and 6.2.1; a public key begins with a packet of type 6. */
static bool is_public_key(struct sw_buf *key)
{
    return key->len > 0 && (key->data[0] == 0xc6 || (key->data[0] & 0xfc) == 0x98 ||
                            text_prefix(sw_buf_str(key), "-----BEGIN PGP PUBLIC KEY BLOCK-----"));
}

static int set_key(struct release *r, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf key = SW_BUF_INIT;
    int result = sw_file_read(path, KEY_MAX, &key, err);

    if (result == SW_FILE_ABSENT)
        return sw_err_errno(err, ENOENT, "release key '%s'", path);
    if (result < 0)
        return result;
    if (!is_public_key(&key))
        return sw_err_set(err, SW_E_INVALID, "'%s' is not an OpenPGP public key", path);
    sw_free(r->key);
    r->key = base64_encode(key.data, key.len, false);
    return 0;
}

int release_init(struct release *r, const char *url, const char *key_file, struct sw_err *err)
{
    read_defaults(r);
    r->named = *url != '\0' || *key_file != '\0';
    if ((*url != '\0' && set_url(r, url, err) < 0) ||
        (*key_file != '\0' && set_key(r, key_file, err) < 0))
        return err->code;
    if ((r->url == NULL) != (r->key == NULL))
        return sw_err_set(err, SW_E_INVALID,
                          "this client was not installed from a release directory, so it needs "
                          "both --release and --release-key");
    return 0;
}

void release_fini(struct release *r)
{
    sw_free(sw_steal(r->url));
    sw_free(sw_steal(r->key));
}

int release_check(const struct release *r, struct machine *m, char version[FACT_MAX],
                  struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;

    machine_say(m, "verifying the release at %s", r->url);
    if (machine_step(m, MACHINE_WORDS("release-check", r->url, r->key), NULL, &output, err) < 0)
        return err->code;
    return facts_parse_release(sw_buf_str(&output), version, err);
}

int release_install(const struct release *r, struct machine *m, const char *version,
                    bool allow_downgrade, struct sw_err *err)
{
    const char *option = allow_downgrade ? "--allow-downgrades" : NULL;

    machine_say(m, "installing swarmd %s", version);
    if (machine_step(m, MACHINE_WORDS("release-install", r->url, r->key, version, option), NULL,
                     NULL, err) < 0)
        return err->code;
    return machine_step(m, MACHINE_WORDS("start"), NULL, NULL, err);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/https/password_hash.h"

#include <stdint.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/text.h"

#define DIGITS  "0123456789"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define CRYPT64 "./" DIGITS LETTERS /* in the order of their values */
#define BASE64  LETTERS DIGITS "+/"

#define BCRYPT_COST_MAX   14
#define SHA_ROUNDS_MAX    1000000
#define DIGEST_CHARS_MIN  22 /* MD5 in Base64 */
#define MD5_HEX_CHARS     32
#define SCHEME_CHARS_MAX  24
#define DES_CHARS         13
#define SHA1_BYTES        20
#define CADDY_HASH_CHARS  80 /* bcrypt, encoded again with Base64 */
#define YESCRYPT_SALT_MAX 86

enum finding { VALID, DAMAGED, TOO_COSTLY };

/* ---- methods; each function gets the text after the prefix ----------------------------------- */

static enum finding check_digest(const char *text, size_t chars)
{
    return strspn(text, CRYPT64) == chars && text[chars] == '\0' ? VALID : DAMAGED;
}

static enum finding check_salted(const char *text, size_t salt_max, size_t digest_chars)
{
    const size_t salt = strspn(text, CRYPT64);

    return salt <= salt_max && text[salt] == '$' ? check_digest(text + salt + 1, digest_chars)
                                                 : DAMAGED;
}

static enum finding check_md5(const char *text)
{
    return check_salted(text, 8, 22);
}

static enum finding check_bcrypt(const char *text)
{
    uint64_t cost;

    if (strspn(text, DIGITS) != 2 || sw_uint_scan(&text, 10, &cost) < 0 || cost < 4 || *text != '$')
        return DAMAGED;
    return cost > BCRYPT_COST_MAX ? TOO_COSTLY : check_digest(text + 1, 53);
}

static enum finding check_sha_crypt(const char *text, size_t digest_chars)
{
    uint64_t rounds = 0;

    if (sw_text_starts(text, "rounds=")) {
        text += strlen("rounds=");
        if (*text < '1' || *text > '9' || sw_uint_scan(&text, 10, &rounds) < 0 || rounds < 1000 ||
            *text != '$')
            return DAMAGED;
        text++;
    }
    return rounds > SHA_ROUNDS_MAX ? TOO_COSTLY : check_salted(text, 16, digest_chars);
}

static enum finding check_sha256(const char *text)
{
    return check_sha_crypt(text, 43);
}

static enum finding check_sha512(const char *text)
{
    return check_sha_crypt(text, 86);
}

static enum finding check_yescrypt(const char *text)
{
    /* What crypt_gensalt(3) writes for the costs 1 to 7, which need 1 to 64 MiB. */
    static const char *const costs[] = { "j75$", "j85$", "j7T$", "j8T$", "j9T$", "jAT$", "jBT$" };
    size_t i = 0;
    size_t salt;

    while (i < SW_ARRAY_LEN(costs) && !sw_text_starts(text, costs[i]))
        i++;
    if (i == SW_ARRAY_LEN(costs))
        return TOO_COSTLY;
    text += strlen(costs[i]);
    salt = strspn(text, CRYPT64);
    /* The salt is decoded, so its last character may have no bits beyond the last byte. */
    if (salt % 4 == 1 ||
        (salt % 4 != 0 && memchr(CRYPT64, text[salt - 1], salt % 4 == 2 ? 4 : 16) == NULL))
        return DAMAGED;
    return check_salted(text, YESCRYPT_SALT_MAX, 43);
}

/* Return: the number of bytes that @text encodes; 0 if it is not Base64 with padding. */
static size_t base64_bytes(const char *text)
{
    const size_t chars = strspn(text, BASE64);
    const size_t padding = strspn(text + chars, "=");

    return text[chars + padding] == '\0' && padding <= 2 && (chars + padding) % 4 == 0
               ? chars * 3 / 4
               : 0;
}

static enum finding check_sha1(const char *text)
{
    return base64_bytes(text) == SHA1_BYTES ? VALID : DAMAGED;
}

static enum finding check_salted_sha1(const char *text)
{
    return base64_bytes(text) >= SHA1_BYTES ? VALID : DAMAGED;
}

static const struct method {
    const char *prefix;
    const char *name;
    enum finding (*check)(const char *text);
    const char *limit;
} methods[] = {
    { "$2y$", "bcrypt", check_bcrypt, "a cost of 14" },
    { "$2b$", "bcrypt", check_bcrypt, "a cost of 14" },
    { "$2a$", "bcrypt", check_bcrypt, "a cost of 14" },
    { "$apr1$", "apr1", check_md5, NULL },
    { "$1$", "MD5-crypt", check_md5, NULL },
    { "$5$", "SHA-crypt", check_sha256, "1000000 rounds" },
    { "$6$", "SHA-crypt", check_sha512, "1000000 rounds" },
    { "$y$", "yescrypt", check_yescrypt, "the standard parameters for a cost of 7" },
    { "{SHA}", "SHA-1", check_sha1, NULL },
    { "{SSHA}", "salted SHA-1", check_salted_sha1, NULL },
};

static const struct method *method_of(const char *hash)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(methods); i++) {
        if (sw_text_starts(hash, methods[i].prefix))
            return &methods[i];
    }
    return NULL;
}

int sw_password_hash_check(const char *hash, struct sw_err *err)
{
    const struct method *m;
    enum finding found;

    hash += hash[0] == SW_PASSWORD_HASH_LOCK;
    m = method_of(hash);
    if (m == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "the method of the hash is not supported: make a bcrypt hash with "
                          "\"htpasswd -nB USER\"");
    found = strlen(hash) < SW_PASSWORD_HASH_MAX ? m->check(hash + strlen(m->prefix)) : DAMAGED;
    if (found == TOO_COSTLY)
        return sw_err_set(err, SW_E_INVALID, "the %s hash is too costly: the limit is %s", m->name,
                          m->limit);
    if (found == DAMAGED)
        return sw_err_set(err, SW_E_INVALID,
                          "the %s hash is damaged: give each user a line, and let no shell expand "
                          "\"$\"",
                          m->name);
    return 0;
}

/* ---- other methods --------------------------------------------------------------------------- */

/* Return: what follows "$NAME$" or "{NAME}", for which @ends has the two characters; or NULL. */
static const char *after_scheme(const char *text, const char *ends)
{
    const size_t n = text[0] == ends[0] ? strspn(text + 1, LETTERS DIGITS "._,=-") : 0;

    return n > 0 && n <= SCHEME_CHARS_MAX && text[n + 1] == ends[1] ? text + n + 2 : NULL;
}

static bool has_digest(const char *text)
{
    for (; text != NULL; text = strchr(text, '$')) {
        text += *text == '$';
        if (strspn(text, BASE64 "._-=") >= DIGEST_CHARS_MIN)
            return true;
    }
    return false;
}

/* The rest of a line of htdigest(1): "REALM:DIGEST". */
static bool is_htdigest(const char *text)
{
    const char *digest = strrchr(text, ':');

    return digest != NULL && strlen(digest + 1) == MD5_HEX_CHARS &&
           strspn(digest + 1, DIGITS "abcdef") == MD5_HEX_CHARS;
}

bool sw_password_is_hash(const char *text)
{
    /* Django and Werkzeug */
    static const char *const prefixes[] = { "argon2$", "bcrypt$", "bcrypt_sha256$", "pbkdf2_",
                                            "pbkdf2:", "scrypt$", "scrypt:" };
    const char *rest;

    text += strspn(text, "!");
    /* "$y$tem" is a plausible password, so yescrypt needs a digest like the other methods below. */
    if (method_of(text) != NULL && !sw_text_starts(text, "$y$"))
        return true;
    rest = after_scheme(text, "{}"); /* RFC 2307, section 5.3 */
    if (rest != NULL)
        return strlen(rest) >= DES_CHARS && !sw_text_starts(text, "{PLAIN}");
    for (size_t i = 0; i < SW_ARRAY_LEN(prefixes); i++) {
        if (sw_text_starts(text, prefixes[i]))
            return has_digest(text + strlen(prefixes[i]));
    }
    return has_digest(after_scheme(text, "$$")) || is_htdigest(text) ||
           (sw_text_starts(text, "JDJ") && strlen(text) == CADDY_HASH_CHARS);
}

bool sw_password_contains_hash(const char *text)
{
    for (const char *c = text; (c = strpbrk(c, "${")) != NULL; c++) {
        const char *rest = after_scheme(c, *c == '$' ? "$$" : "{}");

        if (rest != NULL && *c == '$')
            return has_digest(rest); /* which covers all later "$" */
        if (rest != NULL && strspn(rest, BASE64 "._-=") >= DIGEST_CHARS_MIN &&
            !sw_text_starts(c, "{PLAIN}"))
            return true;
    }
    return false;
}

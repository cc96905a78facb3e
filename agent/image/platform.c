/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/platform.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "common/base/macro.h"

static const struct {
    const char *machine; /* as in uname(2), or another common alias */
    const char *arch;
    const char *variant;
} names[] = {
    { "x86_64", "amd64", "" },   { "x86-64", "amd64", "" }, { "aarch64", "arm64", "" },
    { "armv8l", "arm", "v7" },   { "armv7l", "arm", "v7" }, { "armv6l", "arm", "v6" },
    { "armv5tel", "arm", "v5" }, { "armhf", "arm", "v7" },  { "armel", "arm", "v6" },
    { "arm", "arm", "v7" },      { "i386", "386", "" },     { "i486", "386", "" },
    { "i586", "386", "" },       { "i686", "386", "" },     { "loongarch64", "loong64", "" },
};

static void set(char *out, size_t size, const char *text, size_t n)
{
    (void)snprintf(out, size, "%.*s", (int)n, text);
}

void platform_of_machine(struct platform *out, const char *machine)
{
    *out = (struct platform){ .os = "linux" };
    set(out->arch, sizeof(out->arch), machine, strlen(machine));
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (strcmp(names[i].machine, machine) != 0)
            continue;
        strcpy(out->arch, names[i].arch);
        strcpy(out->variant, names[i].variant);
    }
}

void platform_here(struct platform *out)
{
    struct utsname u;

    platform_of_machine(out, uname(&u) == 0 ? u.machine : "x86_64");
}

int platform_parse(struct platform *out, const char *text, struct sw_err *err)
{
    size_t first = strcspn(text, "/");
    size_t second = text[first] == '\0' ? 0 : strcspn(text + first + 1, "/");
    const char *arch = text[first] == '\0' ? text : text + first + 1;
    const char *rest = text[first] == '\0' ? "" : arch + second;
    char machine[32];

    if (first == 0 || strlen(text) > 64 || (text[first] != '\0' && second == 0) ||
        strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/") !=
            strlen(text) ||
        (*rest != '\0' && strchr(rest + 1, '/') != NULL))
        return sw_err_set(err, SW_E_INVALID, "\"%.80s\" is an invalid platform: os/arch/variant",
                          text);
    if (text[first] == '\0' && (strcmp(text, "linux") == 0 || strcmp(text, "windows") == 0)) {
        platform_here(out);
        strcpy(out->os, text);
        return 0;
    }
    set(machine, sizeof(machine), arch, text[first] == '\0' ? first : second);
    platform_of_machine(out, machine);
    if (text[first] != '\0')
        set(out->os, sizeof(out->os), text, first);
    if (*rest != '\0')
        set(out->variant, sizeof(out->variant), rest + 1, strlen(rest + 1));
    if (strcmp(out->arch, "arm64") == 0 && strcmp(out->variant, "v8") == 0)
        out->variant[0] = '\0';
    return 0;
}

/* The number in a variant such as "v7", or -1. No variant means the architecture's usual
 * baseline. */
static int level(const char *arch, const char *variant)
{
    if (variant == NULL || *variant == '\0')
        return strcmp(arch, "arm64") == 0 ? 8 : strcmp(arch, "arm") == 0 ? 7 : 1;
    return variant[0] == 'v' && variant[1] >= '0' && variant[1] <= '9' ? variant[1] - '0' : -1;
}

int platform_fit(const struct platform *want, const char *os, const char *arch, const char *variant)
{
    int have;
    int most;

    if (strcmp(want->os, os) != 0 || strcmp(want->arch, arch) != 0)
        return -1;
    have = level(arch, variant);
    most = level(arch, want->variant);
    if (have < 0 || most < 0) /* variants without a number must match exactly */
        return variant != NULL && strcmp(want->variant, variant) == 0 ? 0 : -1;
    return have <= most ? most - have : -1;
}

void platform_text(const struct platform *p, char out[96])
{
    (void)snprintf(out, 96, "%s/%s%s%s", p->os, p->arch, p->variant[0] != '\0' ? "/" : "",
                   p->variant);
}

/* SPDX-License-Identifier: Apache-2.0
 * Prints the tables of deploy/docs/reference/labels.md, for test_settings_page.py. */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/time.h"
#include "common/rules/settings/settings.h"

static void print_type(const struct sw_setting *s)
{
    static const char *const names[] = { [SW_SETTING_BOOL] = "`true`, `false`",
                                         [SW_SETTING_SIZE] = "size",
                                         [SW_SETTING_TEXT] = "text",
                                         [SW_SETTING_LIST] = "list" };

    if (s->type == SW_SETTING_NUMBER) {
        printf("%" PRId64 " to %" PRId64, s->min, s->max);
    } else if (s->type == SW_SETTING_DURATION) {
        char min[SW_DURATION_MAX], max[SW_DURATION_MAX];

        sw_duration_format(s->min, min);
        sw_duration_format(s->max, max);
        printf("%s to %s", min, max);
    } else if (s->choices != NULL) {
        for (size_t i = 0; s->choices[i] != NULL; i++)
            printf("%s`%s`", i > 0 ? ", " : "", s->choices[i]);
        if (s->type == SW_SETTING_BOOL)
            printf(" (or `false`, `true`)");
    } else {
        printf("%s", names[s->type]);
    }
}

static void print_details(const struct sw_setting *s)
{
    print_type(s);
    printf(" |");
    if (s->default_value != NULL || s->type == SW_SETTING_BOOL)
        printf(" `%s`", s->default_value != NULL ? s->default_value : "false");
    printf(" |");
    if (s->flag != NULL)
        printf(" `--%s`", s->flag);
    if (s->stack_key != NULL)
        printf(" `%s:`", s->stack_key);
    printf(" | ");
}

static void print_rows(bool internal)
{
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        if (s->internal != internal)
            continue;
        printf("| `%s` | ", s->key);
        for (unsigned left = s->places; left != 0; left &= left - 1)
            printf("%s%s", left != s->places ? ", " : "", sw_setting_place_name(left));
        printf(" | ");
        if (!internal)
            print_details(s);
        for (const char *c = s->help; *c != '\0'; c++)
            printf("%s%c", *c == '|' || *c == '*' ? "\\" : "", *c);
        printf(". |\n");
    }
}

int main(void)
{
    printf("\n| Label | On | Value | Default | Option, stack key | Meaning |\n"
           "|---|---|---|---|---|---|\n");
    print_rows(false);
    printf("\nThese are internal. The programs set them, and you should not:\n\n"
           "| Label | On | Meaning |\n|---|---|---|\n");
    print_rows(true);
    printf("\n");
    return 0;
}

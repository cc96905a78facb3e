/* SPDX-License-Identifier: Apache-2.0
 * Prints the table of the kinds of problems, for test_problem_kinds.py: one row in each line, with tabs
 * between its members. */
#include <stdio.h>

#include "common/rules/problem_kinds.h"

int main(void)
{
    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++)
        printf("%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", k->name, sw_problem_code(k),
               sw_problem_severity_name(k->severity), sw_problem_object_name(k->object), k->subject,
               k->predicate, k->meaning, k->remedy, k->command, k->page != NULL ? k->page : "");
    return 0;
}

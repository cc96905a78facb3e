/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/loaded.h"

#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* With text relocations the loader has modified pages that are now read-only. They cannot be
 * restored from the file, so they must not be dropped. */
static bool has_text_relocations(const struct dl_phdr_info *lib)
{
    for (const ElfW(Phdr) *p = lib->dlpi_phdr; p < lib->dlpi_phdr + lib->dlpi_phnum; p++) {
        const ElfW(Dyn) *d = (const void *)(lib->dlpi_addr + p->p_vaddr);

        for (; p->p_type == PT_DYNAMIC && d->d_tag != DT_NULL; d++) {
            if (d->d_tag == DT_TEXTREL || (d->d_tag == DT_FLAGS && (d->d_un.d_val & DF_TEXTREL)))
                return true;
        }
    }
    return false;
}

static int release(struct dl_phdr_info *lib, size_t size, void *arg)
{
    const uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

    (void)size;
    (void)arg;
    /* The main program and the vDSO have no path. */
    if (lib->dlpi_name[0] != '/' || has_text_relocations(lib))
        return 0;
    /* Go backwards and stop at the first segment, which holds the program headers. Reading them
     * again would map the pages around them too, and on arm64 those are the library's code. */
    for (size_t i = lib->dlpi_phnum; i-- > 0;) {
        const ElfW(Phdr) *p = &lib->dlpi_phdr[i];
        const bool first = p->p_type == PT_LOAD && p->p_offset == 0;
        /* Drop whole pages only: a page at either end may be shared with a writable segment. */
        const uintptr_t from = (lib->dlpi_addr + p->p_vaddr + page - 1) / page * page;
        const uintptr_t to = (lib->dlpi_addr + p->p_vaddr + p->p_filesz) / page * page;

        if (p->p_type == PT_LOAD && !(p->p_flags & PF_W) && from < to)
            (void)madvise((void *)from, to - from, MADV_DONTNEED);
        if (first)
            break;
    }
    return 0;
}

void sw_loaded_release(void)
{
    (void)dl_iterate_phdr(release, NULL);
}

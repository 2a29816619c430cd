/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AddressSanitizer knows only the bounds of a malloc() block. A container poisons the unused parts
 * of its block, so that an access to them is reported too. Other builds are unaffected.
 */
#ifndef METALLB_ASAN_H
#define METALLB_ASAN_H

#define ASAN_ENABLED __has_feature(address_sanitizer)

#if ASAN_ENABLED
#include <sanitizer/asan_interface.h>
#define ASAN_POISON(p, size)   __asan_poison_memory_region(p, size)
#define ASAN_UNPOISON(p, size) __asan_unpoison_memory_region(p, size)
#else
#define ASAN_POISON(p, size)   ((void)(p), (void)(size))
#define ASAN_UNPOISON(p, size) ((void)(p), (void)(size))
#endif

#endif

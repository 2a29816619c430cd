# SPDX-License-Identifier: Apache-2.0
# "base" has the shared utilities that do no I/O. "base_shell" has those that use clocks, stdout
# or process state. State machines link only "base".
add_library(base STATIC arena.c base64.c buf.c clock_text.c deadlines.c duration.c err.c flags.c
  hash.c ip.c json.c multimap.c name.c sockaddr.c strs.c table.c typo.c utf8.c xalloc.c)
target_link_libraries(base PUBLIC warnings PkgConfig::JSONC PRIVATE PkgConfig::CRYPTO)
add_library(base_shell STATIC clock.c file.c log.c metrics.c sandbox.c seccomp.c)
target_link_libraries(base_shell PUBLIC base m)

# Packets of connections that entered by another node: the rules for the kernel. Pure.
add_library(stray_core STATIC gather.c mark.c nft.c program.c rules.c tunnel.c)
target_link_libraries(stray_core PUBLIC base plan_core PRIVATE PkgConfig::MNL)

add_library(stray_io STATIC io.c selftest.c)
target_link_libraries(stray_io PUBLIC stray_core PRIVATE base_shell nftable nfnetlink ev)

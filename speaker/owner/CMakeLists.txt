add_library(owner_core STATIC elect.c fsm.c owner.c)
target_link_libraries(owner_core PUBLIC health_core)

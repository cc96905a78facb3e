# The simulator of the whole system. It defines the functions of libuv, libraft's disk and agent/container that it
# replaces; the others are redirected with --wrap.
file(GLOB sources CONFIGURE_DEPENDS *.c combination/*.c volume/*.c ${CMAKE_SOURCE_DIR}/agent/session/*.c)
add_executable(sim_system ${sources} ${CMAKE_SOURCE_DIR}/tests/unit/manager/consensus/memdisk.c
               ${CMAKE_SOURCE_DIR}/agent/member/join.c ${CMAKE_SOURCE_DIR}/agent/member/role.c)
target_link_libraries(sim_system PRIVATE sim_oracle sim_history manager_daemon agent_worker agent_net agent_volume swarm_version)
# The manager has a function of the same name, so agent/session is compiled again here.
target_compile_definitions(sim_system PRIVATE session_free=agent_session_free)
set_target_properties(sim_system PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS wrap.h)
file(READ wrap.h wrapped)
string(REGEX MATCHALL "[\n ]WRAP\\([_A-Za-z]+\\);" wrapped "${wrapped}")
list(FILTER wrapped INCLUDE REGEX WRAP)
list(TRANSFORM wrapped REPLACE ".*\\((.*)\\)" "-Wl,--wrap=\\1")
target_link_options(sim_system PRIVATE ${wrapped})

# One seed takes about a second, or ten with sanitizers. The layer "soak" of tests/run has many more.
function(sim_system_test name)
    add_test(NAME ${name} COMMAND sim_system --keep-going ${ARGN})
    set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS sim COST 30)
endfunction()
if(SWARM_SANITIZE)
    sim_system_test(sim_system --seed 101 --seeds 2)
else()
    sim_system_test(sim_system --seed 1 --seeds 10)
    sim_system_test(sim_system_replaced_leader --replaced-leader --seeds 3)
    sim_system_test(sim_system_cron --cron --seeds 6)
    sim_system_test(sim_system_exclusive --exclusive --seeds 4)
    sim_system_test(sim_system_volumes --volumes --seeds 9)
    sim_system_test(sim_system_replay --seed 31 --seeds 1 --replay)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS seeds.txt)
    file(STRINGS seeds.txt lines REGEX "^[0-9]")
    foreach(line ${lines})
        string(REGEX MATCH "^[0-9]+" seed "${line}")
        string(REGEX MATCH "--[a-z]+" option "${line}")
        sim_system_test(sim_system_seed_${seed} --seed ${seed} ${option})
    endforeach()
endif()

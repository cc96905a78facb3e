swarm_test(test_agent_api SOURCES test_agent_api.c USES agent_api)
target_compile_definitions(test_agent_api PRIVATE SWARM_UNPACK="$<TARGET_FILE:swarm-unpack>")
add_dependencies(test_agent_api swarm-unpack)
target_link_options(test_agent_api PRIVATE
    -Wl,--wrap=member_facts,--wrap=member_manager_is_expected,--wrap=member_init,--wrap=member_join,--wrap=member_leave
    -Wl,--wrap=container_view_each,--wrap=ctr_table_log_driver,--wrap=container_host_cgroup_version
    -Wl,--wrap=container_host_has,--wrap=worker_resources
    -Wl,--wrap=container_host_has_apparmor,--wrap=container_host_remaps
    -Wl,--wrap=image_locate,--wrap=image_locate_digest,--wrap=image_names_given
    -Wl,--wrap=api_overlay_list,--wrap=api_overlay_add_members)
swarm_test(test_agent_containers SOURCES container/test_agent_containers.c ../../manager/api/answer.c USES agent_api)
target_link_options(test_agent_containers PRIVATE -Wl,--wrap=inspect_summary,--wrap=container_view_each,--wrap=container_view_standalone)
swarm_test(test_agent_events SOURCES test_events.c USES agent_api agent_event)
target_link_options(test_agent_events PRIVATE -Wl,--wrap=sw_now_ns)
swarm_test(test_agent_exec SOURCES container/test_agent_exec.c ../../manager/api/answer.c USES agent_api)
target_link_options(test_agent_exec PRIVATE -Wl,--wrap=api_container_find)
swarm_test(test_ps SOURCES container/test_ps.c USES agent_api)
swarm_test(test_archive_path SOURCES container/test_archive_path.c USES agent_api)
swarm_test(test_agent_volumes SOURCES volume/test_agent_volumes.c ../../manager/api/answer.c USES agent_api)
target_link_options(test_agent_volumes PRIVATE -Wl,--wrap=api_container_list,--wrap=api_build_cache_list,--wrap=container_view_each)
swarm_test(test_volume_drivers SOURCES volume/test_drivers.c ../volume/mock_plugin.c ../../manager/api/answer.c USES agent_api)
target_link_options(test_volume_drivers PRIVATE
                    -Wl,--wrap=api_container_list,--wrap=writers_find,--wrap=http_call_start,--wrap=http_call_write,--wrap=http_call_cancel)
target_compile_definitions(test_volume_drivers PRIVATE SWARM_UNPACK="$<TARGET_FILE:swarm-unpack>")
add_dependencies(test_volume_drivers swarm-unpack)
swarm_test(test_restore_commit  SOURCES volume/test_restore_commit.c ../../manager/api/answer.c USES agent_api)
target_link_options(test_restore_commit PRIVATE -Wl,--wrap=volume_stage,--wrap=local_copy_room,--wrap=stop_users_new,--wrap=stop_users_free,--wrap=fdatasync)
swarm_test(test_backup_way SOURCES volume/test_backup_way.c USES agent_api)
swarm_test(test_install_files SOURCES volume/test_install_files.c USES agent_api)
target_link_options(test_install_files PRIVATE -Wl,--wrap=local_copy_room)
swarm_test(test_tar_filter SOURCES volume/test_tar_filter.c USES agent_api)
swarm_test(test_create_codec SOURCES create/test_create_codec.c USES agent_api)
swarm_test(test_inspect_defaults SOURCES container/test_inspect_defaults.c USES agent_api)
swarm_test(test_engine_id SOURCES test_engine_id.c USES agent_api)
swarm_test(test_container_inspect SOURCES container/test_inspect.c USES agent_api test_lib)
target_link_options(test_container_inspect PRIVATE
                    -Wl,--wrap=image_find,--wrap=net_result_of,--wrap=net_table_of,--wrap=net_table_find)
swarm_test_clock(test_container_inspect)

swarm_library(cli_cmd SUBDIRS builder cert compose container https image plugin resource service snapshot stack swarm system verdict
              USES cli_adopt cli_doctor cli_status cli_client cli_project cli_provision cli_render cli_stackfile cli_composefile cli_buildkit cli_spec swarm_crypto swarm_io swarm_json swarm_pax swarm_project swarm_snapshot swarm_version)

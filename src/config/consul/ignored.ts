/**
 * Consul settings that have no effect, by block. They belong to features that Konsul lacks, or tune parts that it does
 * not have. None is a security setting: those are in `unenforceable.ts`. `*` matches any name.
 */
const BY_GROUP: Readonly<Record<string, string>> = {
  "": `acl_agent_master_token acl_agent_token acl_disabled_ttl acl_down_policy acl_enforce_version_8 acl_replication_token acl_ttl
    advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
    advertise_reconnect_timeout ae_interval auto_reload_config build_date check_deregister_interval_min
    check_output_max_size check_reap_interval check_update_interval default_intention_policy default_query_time
    disable_anonymous_signature disable_coordinates disable_host_node_id disable_http_unprintable_char_filter
    disable_keyring_file disable_kv_key_validation disable_remote_exec disable_update_check discard_check_output
    discovery_max_stale enable_acl_replication enable_central_service_config enable_debug
    enable_syslog enable_xds_load_balancing encrypt_verify_incoming encrypt_verify_outgoing experiments
    license_path license_poll_base_time license_poll_max_time license_update_base_time license_update_max_time partition
    primary_datacenter primary_gateways primary_gateways_interval protocol raft_prevote_disabled raft_protocol reap
    reconnect_timeout_wan rejoin_after_leave retry_interval retry_interval_wan retry_join_wan retry_max
    retry_max_wan revision segment segment_id_limit segment_limit segment_name_limit serf_wan serf_wan_allowed_cidrs
    server_name server_rejoin_age_max session_ttl_min start_join_wan sync_coordinate_interval_min
    sync_coordinate_rate_target syslog_facility tls_prefer_server_cipher_suites translate_wan_addrs ui_content_path ui_dir
    use_streaming_backend version version_metadata version_prerelease`,
  acl: "disabled_ttl down_policy enable_token_persistence enable_token_replication policy_ttl role_ttl token_ttl",
  "acl.tokens": "agent agent_master agent_recovery dns replication",
  "acl.tokens.managed_service_provider": "accessor_id secret_id",
  addresses: "grpc grpc_tls",
  // Consul's community edition accepts these too. Konsul logs denials and operator actions anyway.
  audit: "enabled sink.*",
  auto_config: "dns_sans enabled intro_token intro_token_file ip_sans server_addresses",
  "auto_config.authorization": "enabled",
  "auto_config.authorization.static": `allow_reuse bound_audiences bound_issuer claim_assertions claim_mappings.*
    clock_skew_leeway expiration_leeway jwks_ca_cert jwks_url jwt_supported_algs jwt_validation_pub_keys list_claim_mappings.*
    not_before_leeway oidc_discovery_ca_cert oidc_discovery_url`,
  auto_encrypt: "dns_san ip_san",
  autopilot: "disable_upgrade_migration redundancy_zone_tag upgrade_version_tag",
  cache: "entry_fetch_max_burst entry_fetch_rate entry_fetch_rate_limit",
  cloud: "auth_url client_id client_secret hostname management_token node_id node_name resource_id scada_address",
  config_entries: "bootstrap.*",
  connect: "ca_config.* ca_provider enable_mesh_gateway_wan_federation enabled test_ca_leaf_root_change_spread",
  "consul.coordinate": "update_batch_size update_max_batches update_period",
  "consul.raft": "election_timeout heartbeat_timeout leader_lease_timeout",
  "consul.server": "health_interval",
  dns_config: `cache_max_age disable_compression enable_additional_node_meta_txt enable_truncate
    node_ttl prefer_namespace recursor_strategy recursor_timeout udp_answer_limit use_cache`,
  "dns_config.soa": "expire min_ttl refresh retry",
  gossip_lan: "gossip_interval gossip_nodes probe_interval probe_timeout retransmit_mult suspicion_mult",
  gossip_wan: "gossip_interval gossip_nodes probe_interval probe_timeout retransmit_mult suspicion_mult",
  http_config: "use_cache",
  limits: "rpc_client_timeout rpc_max_burst rpc_rate",
  "limits.request_limits": "read_rate write_rate",
  locality: "region zone",
  log_sublevels: "*",
  peering: "enabled test_allow_peer_registrations",
  performance: `enable_xds_load_balancing grpc_keepalive_interval grpc_keepalive_timeout leave_drain_time
    rpc_hold_timeout`,
  ports: `expose_max_port expose_min_port grpc grpc_tls proxy_max_port proxy_min_port serf_wan sidecar_max_port
    sidecar_min_port`,
  raft_boltdb: "nofreelistsync no_freelist_sync",
  raft_logstore: "backend disable_log_cache",
  "raft_logstore.boltdb": "no_freelist_sync",
  "raft_logstore.verification": "enabled interval",
  "raft_logstore.wal": "segment_size_mb",
  reporting: "snapshot_retention_time",
  "reporting.license": "enabled",
  rpc: "enable_streaming",
  segments: "advertise bind name port rpc_listener",
  snapshot_agent: "*",
  tagged_addresses: "*",
  telemetry: `circonus_api_app circonus_api_token circonus_api_url circonus_broker_id circonus_broker_select_tag
    circonus_check_display_name circonus_check_force_metric_activation circonus_check_id circonus_check_instance_id
    circonus_check_search_tag circonus_check_tags circonus_submission_interval circonus_submission_url disable_hostname
    disable_per_tenancy_usage_metrics dogstatsd_addr dogstatsd_tags enable_host_metrics filter_default metrics_prefix
    prefix_filter prometheus_retention_time retry_failed_connection statsd_address statsite_address`,
  "tls.defaults": "use_auto_cert",
  "tls.grpc": `ca_file ca_path cert_file key_file tls_cipher_suites tls_min_version use_auto_cert verify_incoming
    verify_outgoing verify_server_hostname`,
  "tls.https": "use_auto_cert verify_outgoing verify_server_hostname",
  "tls.internal_rpc": "use_auto_cert",
  ui_config: `content_path dashboard_url_templates.* dir metrics_provider metrics_provider_files
    metrics_provider_options_json`,
  "ui_config.metrics_proxy": "base_url path_allowlist",
  "ui_config.metrics_proxy.add_headers": "name value",
  unix_sockets: "group mode user",
  xds: "update_max_per_second",
};

export const IGNORED: readonly string[] = Object.entries(BY_GROUP).flatMap(([group, names]) =>
  names.split(/\s+/).map((name) => (group === "" ? name : `${group}.${name}`)),
);

# Every resource type outside the mesh and Enterprise, with the fields that Consul 1.7 has: once set, and once unset.
terraform {
  required_providers {
    consul = { source = "hashicorp/consul" }
  }
}

variable "ca_cert" {}
variable "jwt" {}
# A time without a zone. Consul accepts an expiry within the next 24 hours.
variable "soon" {}

resource "consul_acl_policy" "shop" {
  name        = "shop"
  description = "Für den Shop <&>"
  datacenters = ["west", "dc1"]
  rules       = <<-RULES
    # Comments and spacing stay.
    key_prefix   "shop/" { policy = "write" }
  RULES
}

resource "consul_acl_policy" "bare" {
  name  = "bare"
  rules = jsonencode({ node_prefix = { "" = { policy = "read" } } })
}

resource "consul_acl_policy" "elsewhere" {
  name        = "elsewhere"
  datacenters = ["west"]
  rules       = "operator = \"read\""
}

resource "consul_acl_role" "shop" {
  name        = "shop"
  description = "The team"
  policies    = [consul_acl_policy.shop.id, consul_acl_policy.bare.id]
  service_identities {
    service_name = "web"
    datacenters  = ["west", "dc1"]
  }
  service_identities {
    service_name = "api"
  }
}

resource "consul_acl_role" "bare" {
  name = "bare"
  lifecycle { ignore_changes = [policies] }
}

resource "consul_acl_role_policy_attachment" "bare" {
  role_id = consul_acl_role.bare.id
  policy  = consul_acl_policy.bare.name
}

resource "consul_acl_token" "shop" {
  for_each        = toset(["+02:00", "-09:30", "Z"])
  expiration_time = "${var.soon}${each.key}"
  description     = "Expires"
  local           = true
  policies        = [consul_acl_policy.shop.name, consul_acl_policy.bare.name]
  roles           = [consul_acl_role.shop.name]
  service_identities {
    service_name = "api"
  }
}

resource "consul_acl_token" "bare" {
  accessor_id     = "5e0c1f0e-7b1d-4c59-9a53-0d5f4f3a7c11"
  expiration_time = "${var.soon}+05:45"
  lifecycle { ignore_changes = [policies, roles] }
}

resource "consul_acl_token_policy_attachment" "bare" {
  token_id = consul_acl_token.bare.id
  policy   = consul_acl_policy.bare.name
}

resource "consul_acl_token_role_attachment" "bare" {
  token_id = consul_acl_token.bare.id
  role     = consul_acl_role.bare.name
  # Both attachments rewrite the whole token.
  depends_on = [consul_acl_token_policy_attachment.bare]
}

resource "consul_acl_auth_method" "kubernetes" {
  name        = "kubernetes"
  type        = "kubernetes"
  config_json = jsonencode({ Host = "https://127.0.0.1:1", CACert = var.ca_cert, ServiceAccountJWT = var.jwt })
}

resource "consul_acl_binding_rule" "service" {
  auth_method = consul_acl_auth_method.kubernetes.name
  description = "One identity for each account"
  selector    = "serviceaccount.namespace==default"
  bind_type   = "service"
  bind_name   = "$${serviceaccount.name}"
}

resource "consul_acl_binding_rule" "role" {
  auth_method = consul_acl_auth_method.kubernetes.name
  bind_type   = "role"
  bind_name   = consul_acl_role.shop.name
}

resource "consul_node" "database" {
  name    = "Database-1"
  address = "127.0.0.50"
  meta    = { rack = "b", external-node = "true", empty = "" }
}

resource "consul_node" "bare" {
  name    = "bare"
  address = "db.example.test"
}

resource "consul_service" "database" {
  name                = "Database"
  service_id          = "database-1"
  node                = consul_node.database.name
  address             = "127.0.0.51"
  port                = 5432
  tags                = ["z", "a", "z", "A"]
  meta                = { version = "15" }
  weights             = { passing = 3, warning = 2 }
  enable_tag_override = true
  check {
    check_id                          = "database:http"
    name                              = "HTTP"
    notes                             = "Asks the proxy"
    status                            = "passing"
    http                              = "https://127.0.0.1:1/health"
    method                            = "PUT"
    tls_skip_verify                   = true
    interval                          = "1m30s"
    timeout                           = "1.5s"
    deregister_critical_service_after = "1h0m0s"
    header {
      name  = "x-team"
      value = ["shop", "billing"]
    }
  }
  check {
    check_id = "database:tcp"
    name     = "TCP"
    tcp      = "127.0.0.1:1"
    interval = "5s"
    timeout  = "500ms"
  }
}

resource "consul_service" "bare" {
  name = "bare"
  node = consul_node.bare.name
}

resource "consul_catalog_entry" "cache" {
  node    = "cache"
  address = "127.0.0.52"
  service {
    id      = "cache-1"
    name    = "cache"
    address = "127.0.0.53"
    port    = 6379
    tags    = ["b", "a"]
  }
}

resource "consul_agent_service" "web" {
  name    = "web"
  address = "127.0.0.54"
  port    = 80
  tags    = ["z", "a"]
}

resource "consul_agent_service" "bare" {
  name = "worker"
}

resource "consul_keys" "shop" {
  key {
    path   = "shop/greeting with spaces"
    value  = "Grüße\n"
    flags  = 42
    delete = true
  }
}

resource "consul_key_prefix" "billing" {
  path_prefix = "billing/"
  subkeys     = { "db/host" = "db1", empty = "" }
  subkey {
    path  = "flagged"
    value = "1"
    flags = 7
  }
}

data "consul_acl_token_secret_id" "bare" {
  accessor_id = consul_acl_token.bare.id
}

resource "consul_prepared_query" "database" {
  name             = "database"
  service          = "Database"
  stored_token     = data.consul_acl_token_secret_id.bare.secret_id
  tags             = ["z", "!a"]
  near             = "_agent"
  only_passing     = true
  ignore_check_ids = ["z", "a"]
  node_meta        = { rack = "b" }
  service_meta     = { version = "15" }
  dns { ttl = "90s" }
  failover {
    nearest_n   = 2
    datacenters = ["west", "east"]
  }
}

resource "consul_prepared_query" "template" {
  name    = "any-"
  service = "$${match(1)}"
  template {
    type              = "name_prefix_match"
    regexp            = "^any-(.*)$"
    remove_empty_tags = true
  }
}

resource "consul_autopilot_config" "servers" {
  cleanup_dead_servers      = false
  last_contact_threshold    = "1.5s"
  max_trailing_logs         = 500
  server_stabilization_time = "0s"
  redundancy_zone_tag       = "az"
  upgrade_version_tag       = "build"
}
